/** The script of a static page, such as that of a search's findings. Only its buttons and printing need one. */
import { watchCopyButtons, watchPrinting, watchTheme } from '../page/buttons.ts';

const redrawNothing = (): void => undefined;

watchCopyButtons();
watchTheme(redrawNothing);
watchPrinting(redrawNothing);
document.documentElement.dataset.ready = 'true';
