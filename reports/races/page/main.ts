/** The script of the page of races. The page is static, so only its buttons and printing need one. */
import { watchCopyButtons, watchPrinting, watchTheme } from '../../html/page/buttons.ts';

const redrawNothing = (): void => undefined;

watchCopyButtons();
watchTheme(redrawNothing);
watchPrinting(redrawNothing);
document.documentElement.dataset.ready = 'true';
