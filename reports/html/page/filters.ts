/**
 * The timeline's filters: process, key, function and outcome. The checkboxes for outcomes are also the legend: they
 * show what each colour means.
 */
import type { Json } from '../../../harness/base/json.ts';
import { OUTCOMES, type CallTable, type PlacedCall } from './call-table.ts';
import { keyWords, rowFilter, type RowFilter } from './calls.ts';
import { element, fillSelect } from './dom.ts';

/** A run can have more keys than a browser can list. The reader types the others. */
const SUGGESTED_KEYS_MAX = 500;

export class Filters {
  readonly #lane = element('filter-lane', HTMLSelectElement);
  readonly #key = element('filter-key', HTMLInputElement);
  readonly #f = element('filter-f', HTMLSelectElement);
  readonly #boxes = OUTCOMES.map((outcome) => element(`outcome-${outcome}`, HTMLInputElement));
  readonly #chosenF: () => string | undefined;
  readonly #table: CallTable;
  #apply: (() => void) | undefined;

  /** Fills the filters from the calls. */
  constructor(table: CallTable) {
    this.#table = table;
    const [keys, functions] = [new Set<Json>(), new Set<string>()];
    const [keyAt, fAt] = [table.invoked('key'), table.invoked('f')];
    for (let row = 0; row < table.length; row++) {
      functions.add(fAt(row));
      const key = keyAt(row);
      if (key !== undefined && keys.size < SUGGESTED_KEYS_MAX) keys.add(key);
    }
    fillSelect(
      this.#lane,
      Array.from({ length: table.laneCount }, (_, lane) => table.nameLane(lane)),
    );
    element('filter-keys', HTMLDataListElement).append(...[...keys].map((key) => new Option(keyWords(key))));
    this.#chosenF = fillSelect(this.#f, [...functions].sort());
  }

  onChange(changed: (isShown: RowFilter) => void): void {
    this.#apply = () => changed(this.#filter());
    for (const control of [this.#lane, this.#key, this.#f, ...this.#boxes])
      control.addEventListener('input', this.#apply);
  }

  /** Resets the filters if they hide one of these calls. */
  reveal(calls: readonly PlacedCall[]): void {
    const isShown = this.#filter();
    if (calls.every(({ row }) => isShown(row))) return;
    for (const control of [this.#lane, this.#key, this.#f]) control.value = '';
    for (const box of this.#boxes) box.checked = true;
    this.#apply?.();
  }

  #filter(): RowFilter {
    return rowFilter(this.#table, {
      lane: this.#lane.value === '' ? undefined : Number(this.#lane.value),
      key: this.#key.value === '' ? undefined : this.#key.value,
      f: this.#chosenF(),
      outcomes: new Set(OUTCOMES.filter((_, place) => this.#boxes[place].checked)),
    });
  }
}
