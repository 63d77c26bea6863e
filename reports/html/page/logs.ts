/**
 * The logs of all nodes in one table, ordered by time, with filters and pages. It is an HTML table, so readers can
 * search it, copy from it and use a screen reader.
 */
import type { LogLine } from './columns.ts';
import { element, fillSelect, make } from './dom.ts';
import type { TimeView } from './view.ts';

const PAGE_LINES = 100;
const LEVELS: readonly LogLine['level'][] = ['debug', 'info', 'warn', 'error'];

export class LogTable {
  readonly #lines: readonly LogLine[];
  readonly #view: TimeView;
  readonly #chosenNode: () => string | undefined;
  readonly #level = element('log-level', HTMLSelectElement);
  readonly #text = element('log-text', HTMLInputElement);
  readonly #follow = element('log-follow', HTMLInputElement);
  readonly #body = element('log-lines', HTMLTableSectionElement);
  #page = 0;

  /** `lines` must be in order of time. */
  constructor(lines: readonly LogLine[], view: TimeView) {
    this.#lines = lines;
    this.#view = view;
    const node = element('log-node', HTMLSelectElement);
    this.#chosenNode = fillSelect(node, [...new Set(lines.map((line) => line.node))].sort());
    for (const control of [node, this.#level, this.#text, this.#follow]) {
      control.addEventListener('input', () => this.#turnTo(0));
    }
    element('log-earlier', HTMLButtonElement).addEventListener('click', () => this.#turnTo(this.#page - 1));
    element('log-later', HTMLButtonElement).addEventListener('click', () => this.#turnTo(this.#page + 1));
    const time = element('log-time', HTMLInputElement);
    time.addEventListener('change', () => this.#jumpTo(Number(time.value) * 1000));
    view.onChange(() => {
      if (this.#follow.checked) this.#turnTo(0);
    });
    this.#turnTo(0);
  }

  #matches(): number[] {
    const node = this.#chosenNode();
    const level = LEVELS.indexOf(this.#level.value as LogLine['level']);
    const text = this.#text.value.toLowerCase();
    const [from, to] = this.#follow.checked
      ? [this.#view.from / 1e6, this.#view.to / 1e6]
      : [-Infinity, Infinity];
    return [...this.#lines.keys()].filter((row) => {
      const line = this.#lines[row];
      if (line.ms < from || line.ms > to) return false;
      if (node !== undefined && line.node !== node) return false;
      if (LEVELS.indexOf(line.level) < level) return false;
      return text === '' || `${line.event} ${line.fields}`.toLowerCase().includes(text);
    });
  }

  #jumpTo(ms: number): void {
    const before = this.#matches().filter((row) => this.#lines[row].ms < ms).length;
    this.#turnTo(Math.floor(before / PAGE_LINES));
  }

  #turnTo(page: number): void {
    const rows = this.#matches();
    const pages = Math.max(1, Math.ceil(rows.length / PAGE_LINES));
    this.#page = Math.min(Math.max(0, page), pages - 1);
    const shown = rows.slice(this.#page * PAGE_LINES, (this.#page + 1) * PAGE_LINES);
    this.#body.replaceChildren(...shown.map((row) => this.#row(row)));
    element('log-earlier', HTMLButtonElement).disabled = this.#page === 0;
    element('log-later', HTMLButtonElement).disabled = this.#page >= pages - 1;
    const [found, all] = [rows, this.#lines].map(({ length }) => length.toLocaleString('en-US'));
    element('log-count', HTMLElement).textContent =
      `${found} of ${all} lines, page ${this.#page + 1} of ${pages}`;
  }

  #row(row: number): HTMLTableRowElement {
    const line = this.#lines[row];
    const show = make(
      'button',
      { className: 'link', title: 'Show this moment on the timeline' },
      (line.ms / 1000).toFixed(3),
    );
    show.addEventListener('click', () => {
      const half = Math.min(this.#view.span, this.#view.max / 20) / 2;
      this.#view.show(line.ms * 1e6 - half, line.ms * 1e6 + half);
    });
    return make(
      'tr',
      { className: `level-${line.level}` },
      make('td', { className: 'number' }, show),
      make('td', {}, line.node),
      make('td', {}, line.level),
      make('td', {}, line.event),
      make('td', { className: 'wide' }, line.fields),
    );
  }
}
