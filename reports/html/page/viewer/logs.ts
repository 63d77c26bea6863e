/**
 * The logs of all nodes in one table, ordered by time. It has the lines around the selected moment, and marks those of
 * the selected period. It is an HTML table, so readers can search it, copy from it and use a screen reader.
 */
import { firstIndexWhere } from '../../../../harness/base/searching.ts';
import { formatCount } from '../../../../harness/base/words.ts';
import { bindControls, type Address } from '../address.ts';
import type { LogLine } from '../columns.ts';
import { element, fillSelect, make } from '../dom.ts';
import { formatSeconds } from '../view.ts';
import { includesTime, periodSelection, type Selection } from './selection.ts';

const PAGE_LINES = 100;
/** The share of the table's height above the selected moment. What led to it matters more than what followed. */
const BEFORE_SHARE = 0.7;
/** In the order of the options of the level's filter. */
const LEVELS: readonly LogLine['level'][] = ['debug', 'info', 'warn', 'error'];

/** The field of the address with the table's first line, if the reader has turned the page. */
const FIRST_LINE = 'log-line';

const toNanos = ({ ms }: LogLine): number => ms * 1e6;

export class LogTable {
  readonly #allLines: readonly LogLine[];
  readonly #address: Address;
  readonly #choose: (line: Selection | undefined) => void;
  readonly #frame = element('log-frame', HTMLElement);
  readonly #body = element('log-lines', HTMLTableSectionElement);
  readonly #earlier = element('log-earlier', HTMLButtonElement);
  readonly #later = element('log-later', HTMLButtonElement);
  readonly #node = element('log-node', HTMLSelectElement);
  readonly #level = element('log-level', HTMLSelectElement);
  readonly #text = element('log-text', HTMLInputElement);
  #pageFilterNode: string | undefined;
  #filteredLines: readonly LogLine[] = [];
  #selection: Selection | undefined;
  /** The position of the table's first line among the filtered lines. */
  #first = 0;

  /** `lines` must be in order of time. A click on a line's time calls `choose`. */
  constructor(lines: readonly LogLine[], address: Address, choose: (line: Selection | undefined) => void) {
    this.#allLines = lines;
    this.#address = address;
    this.#choose = choose;
    fillSelect(this.#node, [...new Set(lines.map((line) => line.node))].sort());
    this.#earlier.addEventListener('click', () => this.#turnPage(-1));
    this.#later.addEventListener('click', () => this.#turnPage(1));
    this.#filter();
    const controls = { 'log-node': this.#node, 'log-level': this.#level, 'log-text': this.#text };
    bindControls(address, controls, () => {
      this.#forgetPage();
      this.#filter();
      this.show(this.#selection);
    });
  }

  /** Follows the page's filter by node, unless the logs have their own. Takes effect at the next `show`. */
  followNode(node: string | undefined): void {
    if (node === this.#pageFilterNode) return;
    this.#pageFilterNode = node;
    this.#node.options[0].text = node === undefined ? 'all nodes' : `${node}, as filtered`;
    this.#forgetPage();
    this.#filter();
  }

  selectionAt(place: number): Selection | undefined {
    if (!(place in this.#allLines)) return undefined;
    const line = this.#allLines[place];
    return periodSelection(`log-${place}`, `${line.node} logged ${line.event}`, toNanos(line));
  }

  show(selection: Selection | undefined): void {
    if (selection !== this.#selection) this.#forgetPage();
    this.#selection = selection;
    const firstInAddress = Number.parseInt(this.#address.get(FIRST_LINE) ?? '') - 1;
    const firstBySelection =
      selection === undefined ? 0 : this.#findLineAfter(selection) - PAGE_LINES * BEFORE_SHARE;
    this.#draw(firstInAddress in this.#filteredLines ? firstInAddress : firstBySelection);
    const now = this.#body.querySelector<HTMLElement>('.now');
    const frame = this.#frame;
    const top = now && now.getBoundingClientRect().top - frame.getBoundingClientRect().top + frame.scrollTop;
    frame.scrollTop = top === null ? 0 : top - frame.clientHeight * BEFORE_SHARE;
  }

  #forgetPage(): void {
    this.#address.set({ [FIRST_LINE]: undefined });
  }

  #filter(): void {
    const node = this.#node.value || this.#pageFilterNode;
    const text = this.#text.value.trim().toLowerCase();
    const leastLevel = this.#level.selectedIndex;
    this.#filteredLines = this.#allLines.filter(
      (line) =>
        (node === undefined || line.node === node) &&
        LEVELS.indexOf(line.level) >= leastLevel &&
        (text === '' || `${line.event} ${line.fields}`.toLowerCase().includes(text)),
    );
    const found = this.#filteredLines.length;
    const share = `${formatCount(found)} of ${formatCount(this.#allLines.length)}`;
    element('log-count', HTMLElement).textContent =
      found === 0 ? `No line matches the filters (${share})` : `${share} lines`;
  }

  /** The position of the first filtered line after the selection's moment. */
  #findLineAfter(selection: Selection): number {
    const untilThen = { ...selection, from: -Infinity, to: selection.at };
    const isLater = (place: number): boolean => !includesTime(untilThen, toNanos(this.#filteredLines[place]));
    return firstIndexWhere(0, this.#filteredLines.length, isLater);
  }

  #turnPage(direction: 1 | -1): void {
    this.#draw(this.#first + direction * PAGE_LINES);
    this.#address.set({ [FIRST_LINE]: String(this.#first + 1) });
    this.#frame.scrollTop = direction === 1 ? 0 : this.#frame.scrollHeight;
    this.#frame.focus();
  }

  #draw(first: number): void {
    this.#first = Math.max(0, first);
    const lines = this.#filteredLines.slice(this.#first, this.#first + PAGE_LINES);
    const rows = lines.map((line) => this.#row(line));
    if (this.#selection !== undefined) {
      const place = this.#findLineAfter(this.#selection) - this.#first;
      if (place >= 0 && place <= rows.length) rows.splice(place, 0, momentRow(this.#selection));
    }
    this.#body.replaceChildren(...rows);
    this.#earlier.hidden = this.#first === 0;
    this.#later.hidden = this.#first + PAGE_LINES >= this.#filteredLines.length;
  }

  #row(line: LogLine): HTMLTableRowElement {
    const { ms, node, level, event, fields } = line;
    const time = make('button', { className: 'link', title: 'Show this moment' }, (ms / 1000).toFixed(3));
    time.addEventListener('click', () => {
      this.#choose(this.selectionAt(this.#allLines.indexOf(line)));
      this.#frame.focus();
    });
    const isDuring = this.#selection !== undefined && includesTime(this.#selection, toNanos(line));
    return make(
      'tr',
      { className: `level-${level}${isDuring ? ' during' : ''}` },
      make('td', { className: 'number' }, time),
      make('td', {}, node),
      make('td', {}, level),
      make('td', {}, event),
      make('td', { className: 'wide' }, fields),
    );
  }
}

function momentRow({ at, title }: Selection): HTMLTableRowElement {
  const cell = Object.assign(make('td', {}, `▶ ${formatSeconds(at)}: ${title}`), { colSpan: 5 });
  return make('tr', { className: 'now' }, cell);
}
