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
    const replacement = after.get(name);
    if (old.isConnected || replacement === undefined) continue;
    if (replacement.parentElement instanceof HTMLDetailsElement) replacement.parentElement.open = isOpen;
    if (left + top > 0) replacement.scrollTo(left, top);
    if (old === focused) replacement.focus({ preventScroll: true });
  }
}

function nameElements(): Map<string, HTMLElement> {
  const elements = document.querySelectorAll<HTMLElement>(
    '#view :is(a[href], button, input, summary, .scroll)',
  );
  const byName = Map.groupBy(elements, (element) => {
    const name =
      element.getAttribute('href') ?? element.ariaLabel ?? element.textContent.replaceAll(/\d|s\b/g, '');
    return `${element.closest('section')?.id} ${name}`;
  });
  return new Map(
    [...byName].flatMap(([name, namesakes]) =>
      namesakes.map((element, index) => [`${name} ${index}`, element] as const),
    ),
  );
}
