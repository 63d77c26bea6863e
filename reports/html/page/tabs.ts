/**
 * Shows one part of the page at a time. The navigation consists of ordinary links, and the address says which part is
 * open. So a link to any id opens the part that has it, and Back works. Without the script, and on paper, all parts
 * follow each other.
 */

export function watchTabs(): void {
  const { dataset } = document.documentElement;
  const follow = (): void => reveal(location.hash)?.scrollIntoView();
  dataset.tabs = '';
  reveal('');
  follow();
  window.addEventListener('hashchange', follow);
  // A link to the current address causes no `hashchange`.
  document.addEventListener('click', ({ target }) => {
    const link = target instanceof Element ? target.closest<HTMLAnchorElement>('a[href^="#"]') : null;
    if (link !== null) reveal(link.hash);
  });
  window.addEventListener('beforeprint', () => delete dataset.tabs);
  window.addEventListener('afterprint', () => (dataset.tabs = ''));
}

/** Opens a section and scrolls to it. `focused` gets the keyboard. */
export function goTo(section: HTMLElement, focused: HTMLElement): void {
  reveal(`#${section.id}`);
  if (location.hash !== `#${section.id}`) history.pushState(null, '', `#${section.id}`);
  section.scrollIntoView();
  focused.focus({ preventScroll: true });
}

/** Opens the tab and the folds around the element with this `#id`, and returns it. No id means the first tab. */
function reveal(hash: string): HTMLElement | undefined {
  const target = document.getElementById(hash.slice(1)) ?? undefined;
  for (let fold = target?.closest('details'); fold; fold = fold.parentElement?.closest('details'))
    fold.open = true;
  const tabs = [...document.querySelectorAll('.tab')];
  const current = hash === '' ? tabs[0] : target?.closest('.tab');
  if (!current) return target;
  const links = document.querySelectorAll('#tabs a');
  tabs.forEach((tab, place) => {
    tab.classList.toggle('current', tab === current);
    links[place].ariaCurrent = tab === current ? 'true' : null;
  });
  return target;
}
