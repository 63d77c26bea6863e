/// <reference lib="dom" />
/// <reference lib="dom.iterable" />
/** Finds and creates elements. All text becomes text nodes, so the browser never reads a target's text as HTML. */

/** Throws if the page has no such element, because page and script then do not match. */
export function element<E extends HTMLElement>(id: string, kind: new () => E): E {
  const found = document.getElementById(id);
  if (!(found instanceof kind)) throw new TypeError(`the page has no ${kind.name} with id ${id}`);
  return found;
}

export function onClick(buttonId: string, action: () => void): void {
  element(buttonId, HTMLButtonElement).addEventListener('click', action);
}

export function make<Name extends keyof HTMLElementTagNameMap>(
  name: Name,
  properties: Partial<Pick<HTMLElementTagNameMap[Name], 'className' | 'title'>> = {},
  ...children: readonly (Node | string)[]
): HTMLElementTagNameMap[Name] {
  const made = Object.assign(document.createElement(name), properties);
  made.append(...children);
  return made;
}

/** Scrolls the frame, and not the page, so that its child is in the middle, unless the child is visible already. */
export function scrollWithin(frame: HTMLElement, { offsetTop, offsetHeight }: HTMLElement): void {
  const { scrollTop, clientHeight } = frame;
  if (offsetTop < scrollTop || offsetTop + offsetHeight > scrollTop + clientHeight)
    frame.scrollTop = offsetTop - clientHeight / 2;
}

export type Fact = readonly [name: string, value: string | undefined];

/** Leaves out the rows without a value. */
export function facts(rows: readonly Fact[]): HTMLElement {
  const items = rows.flatMap(([name, value]) =>
    value === undefined ? [] : make('div', {}, make('dt', {}, name), make('dd', {}, value)),
  );
  return make('dl', { className: 'facts' }, ...items);
}

export function fillSelect(select: HTMLSelectElement, values: Iterable<string>): void {
  for (const value of values) select.add(new Option(value, value));
}
