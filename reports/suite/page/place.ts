/**
 * Keeps the reader's place while the server replaces parts of the page: the focus, the open folds, and how far tables
 * are scrolled. An element is recognised by its name without numbers, because an update mostly changes counts.
 */
export function keepPlace(update: () => void): void {
  const focused = document.activeElement;
  const before = [...nameElements()].map(([name, old]) => {
    const isOpen = old.parentElement instanceof HTMLDetailsElement && old.parentElement.open;
    return { name, old, isOpen, left: old.scrollLeft, top: old.scrollTop };
  });
  update();
  const after = nameElements();
  for (const { name, old, isOpen, left, top } of before) {
    const made = after.get(name);
    if (old.isConnected || made === undefined) continue;
    if (made.parentElement instanceof HTMLDetailsElement) made.parentElement.open = isOpen;
    if (left + top > 0) made.scrollTo(left, top);
    if (old === focused) made.focus({ preventScroll: true });
  }
}

function nameElements(): Map<string, HTMLElement> {
  const elements = document.querySelectorAll<HTMLElement>(
    '#view :is(a[href], button, input, summary, .scroll)',
  );
  const alike = Map.groupBy(elements, (one) => {
    const name = one.getAttribute('href') ?? one.ariaLabel ?? one.textContent.replaceAll(/\d|s\b/g, '');
    return `${one.closest('section')?.id} ${name}`;
  });
  return new Map(
    [...alike].flatMap(([name, same]) => same.map((one, place) => [`${name} ${place}`, one] as const)),
  );
}
