/** The diagram's items as a list, for screen readers, searching and copying. It is filled only while it is open. */
import { element, make, onClick } from '../dom.ts';
import { clamp } from '../view.ts';
import type { TraceItem } from './trace-items.ts';
import { contentWords, fateWords, itemWords } from './trace-words.ts';

const PAGE_LINES = 100;

export class TraceList {
  readonly #frame = element('trace-list', HTMLDetailsElement);
  readonly #body = element('trace-lines', HTMLTableSectionElement);
  readonly #choose: (item: TraceItem) => void;
  #items: readonly TraceItem[] = [];
  #page = 0;

  constructor(choose: (item: TraceItem) => void) {
    this.#choose = choose;
    this.#frame.addEventListener('toggle', () => this.#turnTo(0));
    onClick('trace-earlier', () => this.#turnTo(this.#page - 1));
    onClick('trace-later', () => this.#turnTo(this.#page + 1));
  }

  /** Goes back to the first page if the items differ from the last ones. */
  show(items: readonly TraceItem[]): void {
    const isUnchanged = items.length === this.#items.length && items[0] === this.#items[0];
    this.#items = items;
    if (!isUnchanged) this.#turnTo(0);
  }

  #turnTo(page: number): void {
    if (!this.#frame.open) return;
    const pages = Math.max(1, Math.ceil(this.#items.length / PAGE_LINES));
    this.#page = clamp(page, 0, pages - 1);
    const shown = this.#items.slice(this.#page * PAGE_LINES, (this.#page + 1) * PAGE_LINES);
    this.#body.replaceChildren(...shown.map((item) => this.#row(item)));
    element('trace-earlier', HTMLButtonElement).disabled = this.#page === 0;
    element('trace-later', HTMLButtonElement).disabled = this.#page >= pages - 1;
    element('trace-page', HTMLElement).textContent = `page ${this.#page + 1} of ${pages}`;
  }

  #row(item: TraceItem): HTMLTableRowElement {
    const time = make('button', { className: 'link', title: 'Select' }, (item.time / 1e9).toFixed(6));
    time.addEventListener('click', () => this.#choose(item));
    return make(
      'tr',
      {},
      make('td', { className: 'number' }, time),
      make('td', {}, itemWords(item)),
      make('td', {}, fateWords(item)),
      make('td', { className: 'wide' }, item.content === null ? '' : contentWords(item.content)),
    );
  }
}
