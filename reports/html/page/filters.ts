/**
 * The timeline's filters: client, key, function and outcome. The checkboxes for outcomes are also the legend: they show
 * what each colour means.
 */
import type { Json } from '../../../harness/json.ts';
import { keyWords, OUTCOMES, passes, type CallFilter, type PlacedCall } from './calls.ts';
import { element, fillSelect } from './dom.ts';

/** A run can have more keys than a browser can list. The reader types the others. */
const SUGGESTED_KEYS_MAX = 500;

export class Filters {
  readonly #lane = element('filter-lane', HTMLSelectElement);
  readonly #key = element('filter-key', HTMLInputElement);
  readonly #f = element('filter-f', HTMLSelectElement);
  readonly #boxes = OUTCOMES.map((outcome) => element(`outcome-${outcome}`, HTMLInputElement));
  readonly #chosenF: () => string | undefined;
  readonly #apply: () => void;

  /** Fills the filters from the calls. After each change of a filter, calls `changed` with the calls that pass. */
  constructor(
    calls: readonly PlacedCall[],
    laneCount: number,
    changed: (calls: readonly PlacedCall[]) => void,
  ) {
    const keys = new Set<Json>();
    const functions = new Set<string>();
    for (const { invoke } of calls) {
      functions.add(invoke.f);
      if (invoke.key !== undefined && keys.size < SUGGESTED_KEYS_MAX) keys.add(invoke.key);
    }
    fillSelect(
      this.#lane,
      Array.from({ length: laneCount }, (_, number) => `client ${number}`),
    );
    element('filter-keys', HTMLDataListElement).append(...[...keys].map((key) => new Option(keyWords(key))));
    this.#chosenF = fillSelect(this.#f, [...functions].sort());
    this.#apply = () => {
      const filter = this.#filter();
      changed(calls.filter((call) => passes(filter, call)));
    };
    for (const control of [this.#lane, this.#key, this.#f, ...this.#boxes])
      control.addEventListener('input', this.#apply);
  }

  /** Resets the filters if they hide one of these calls. */
  reveal(calls: readonly PlacedCall[]): void {
    const filter = this.#filter();
    if (calls.every((call) => passes(filter, call))) return;
    for (const control of [this.#lane, this.#key, this.#f]) control.value = '';
    for (const box of this.#boxes) box.checked = true;
    this.#apply();
  }

  #filter(): CallFilter {
    return {
      lane: this.#lane.value === '' ? undefined : Number(this.#lane.value),
      key: this.#key.value === '' ? undefined : this.#key.value,
      f: this.#chosenF(),
      outcomes: new Set(OUTCOMES.filter((_, place) => this.#boxes[place].checked)),
    };
  }
}
