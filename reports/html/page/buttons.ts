/**
 * The buttons of every page: theme, printing and copying. The chosen theme is not saved, because a file that is opened
 * from disk has no storage of its own.
 */
import { element } from './dom.ts';

export function watchTheme(changed: () => void): void {
  const button = element('theme', HTMLButtonElement);
  const system = window.matchMedia('(prefers-color-scheme: dark)');
  const isDark = (): boolean =>
    (document.documentElement.dataset.theme ?? (system.matches ? 'dark' : 'light')) === 'dark';
  const label = (): string => (isDark() ? 'Light colours' : 'Dark colours');
  const update = (): void => {
    button.textContent = label();
    changed();
  };
  button.textContent = label();
  button.addEventListener('click', () => {
    document.documentElement.dataset.theme = isDark() ? 'light' : 'dark';
    update();
  });
  system.addEventListener('change', update);
}

/**
 * Prints in light colours and unfolded, except for raw data. Calls `changed` when the page has the colours or the width
 * of the paper, and again when it has those of the screen.
 */
export function watchPrinting(changed: () => void): void {
  const { dataset } = document.documentElement;
  window.addEventListener('beforeprint', () => {
    const { theme } = dataset;
    const folded = document.querySelectorAll<HTMLDetailsElement>(
      'details:not([open], #trace-list, .options, :not(.problem):has(> pre))',
    );
    const restore = (): void => {
      for (const details of folded) details.open = false;
      if (theme === undefined) delete dataset.theme;
      else dataset.theme = theme;
      changed();
    };
    for (const details of folded) details.open = true;
    dataset.theme = 'light';
    changed();
    window.addEventListener('afterprint', restore, { once: true });
  });
  window.matchMedia('print').addEventListener('change', changed);
}

/** A page from disk may not use the clipboard. Then the button selects the text, and the reader copies it. */
export function watchCopyButtons(): void {
  for (const button of document.querySelectorAll<HTMLButtonElement>('button[data-copy]')) {
    const source = element(button.dataset.copy ?? '', HTMLElement);
    button.addEventListener('click', () => {
      navigator.clipboard.writeText(source.textContent).then(
        () => (button.textContent = 'Copied'),
        () => {
          window.getSelection()?.selectAllChildren(source);
          button.textContent = 'Press Ctrl+C to copy';
        },
      );
    });
  }
}
