/**
 * Shows one part of the page at a time. The navigation consists of ordinary links, and the address says which part is
 * open. So a link to any id opens the part that has it, and Back works. Without the script, and on paper, all parts
 * follow each other.
 */
import type { Address } from './address.ts';

/** The anchor whose part is open. */
let opened: string | undefined;

export function watchTabs(address: Address): void {
  const { dataset } = document.documentElement;
  dataset.tabs = '';
  address.follow(() => {
    if (address.anchor !== opened) open(address.anchor);
  });
  // The browser would replace the whole fragment, and with it the filters.
  document.addEventListener('click', (event) => {
    const { target, ctrlKey, metaKey, shiftKey } = event;
    const link = target instanceof Element ? target.closest<HTMLAnchorElement>('a[href^="#"]') : null;
    if (link === null || ctrlKey || metaKey || shiftKey) return;
    event.preventDefault();
    goTo(address, link.hash.slice(1));
  });
  window.addEventListener('beforeprint', () => delete dataset.tabs);
  window.addEventListener('afterprint', () => (dataset.tabs = ''));
}

/** Opens the element with this id and scrolls to it. `focused` gets the keyboard, or else the element's tab does. */
export function goTo(address: Address, id: string, focused?: HTMLElement): void {
  address.go(id);
  const tab = open(id);
  (focused ?? tab).focus({ preventScroll: true });
}

/** Opens the folds around the element with this id, and its tab or else the first one. Returns that tab. */
function open(id: string): HTMLElement {
  opened = id;
  const target = document.getElementById(id);
  for (let fold = target?.closest('details'); fold; fold = fold.parentElement?.closest('details'))
    fold.open = true;
  const tabs = [...document.querySelectorAll<HTMLElement>('.tab')];
  const current = target?.closest<HTMLElement>('.tab') ?? tabs[0];
  const links = document.querySelectorAll('#tabs a');
  tabs.forEach((tab, index) => {
    tab.classList.toggle('current', tab === current);
    links[index].ariaCurrent = tab === current ? 'true' : null;
  });
  target?.scrollIntoView();
  return current;
}
