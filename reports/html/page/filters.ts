/** The page's filters: process, node, key, function and outcome. The outcomes' checkboxes are also the legend. */
import type { Json } from '../../../harness/base/json.ts';
import type { FailedAttempt } from '../../../harness/history/service/repeats.ts';
import { bindControls, type Address } from './address.ts';
import { OUTCOMES, type CallTable } from './call-table.ts';
import { filterRepeats, filterRows, type RowFilter } from './calls.ts';
import type { PageData } from './data.ts';
import { element, fillSelect } from './dom.ts';
import { countMatches, nameFilters, showTabNotes } from './filter-notes.ts';
import { keyWords, listKeys } from './keys.ts';

/** A run can have more keys than a browser can list. The reader types the others. */
const SUGGESTED_KEYS_MAX = 500;
/** Of a longer run, only a sample of the calls suggests keys, so that the filters unfold at once. */
const SAMPLED_CALLS_MAX = 10_000;

export interface Filtered {
  readonly isShown: RowFilter;
  readonly isRepeatShown: (repeat: FailedAttempt) => boolean;
  /** Logs and messages have a node too. */
  readonly node: string | undefined;
}

export const UNFILTERED: Filtered = { isShown: () => true, isRepeatShown: () => true, node: undefined };

export class Filters {
  readonly #controls = {
    process: element('filter-lane', HTMLSelectElement),
    node: element('filter-node', HTMLSelectElement),
    key: element('filter-key', HTMLInputElement),
    function: element('filter-f', HTMLSelectElement),
    hide: OUTCOMES.map((outcome) => element(`outcome-${outcome}`, HTMLInputElement)),
  };
  readonly #table: CallTable;
  readonly #repeats: readonly FailedAttempt[];
  #reset: (() => void) | undefined;

  constructor(table: CallTable, data: PageData) {
    const controls = this.#controls;
    this.#table = table;
    this.#repeats = data.audit?.outages.flatMap(({ repeats }) => repeats) ?? [];
    // A history from another tool has no plan, so only its entries name the nodes.
    const named = data.history.node.distinct.filter((node) => typeof node === 'string');
    const nodes = new Set([...data.nodes, ...named.sort()]);
    const functions = new Set(this.#repeats.map(({ f }) => f));
    const fAt = table.invoked('f');
    for (let row = 0; row < table.length; row++) functions.add(fAt(row));
    for (let lane = 0; lane < table.laneCount; lane++)
      controls.process.add(new Option(table.nameLane(lane), String(lane)));
    fillSelect(controls.function, [...functions].sort());
    fillSelect(controls.node, nodes);
    if (nodes.size === 0) controls.node.closest('label')?.remove();
    const options = element('timeline-options', HTMLElement);
    options.addEventListener('toggle', () => this.#suggestKeys(), { once: true });
  }

  /** Calls `changed` at once if the address has a filter. */
  start(address: Address, changed: (filtered: Filtered) => void): void {
    this.#reset = bindControls(address, this.#controls, () => changed(this.#apply()));
  }

  clear(): void {
    this.#reset?.();
  }

  #apply(): Filtered {
    const controls = this.#controls;
    const lane = controls.process.value === '' ? undefined : Number(controls.process.value);
    const node = controls.node.value || undefined;
    const key = controls.key.value.trim() || undefined;
    const f = controls.function.value || undefined;
    const outcomes = new Set(OUTCOMES.filter((_, index) => controls.hide[index].checked));
    const filter = { lane, node, key, f, outcomes };
    const { isShown, count } = filterRows(this.#table, filter);
    const isRepeatShown = filterRepeats(filter);
    const repeats = this.#repeats;
    const matches = [countMatches(count, this.#table.length, 'operation')];
    if (repeats.length > 0)
      matches.push(countMatches(repeats.filter(isRepeatShown).length, repeats.length, 'failed repeat'));
    const process = lane === undefined ? undefined : this.#table.nameProcesses(lane);
    const hidden = OUTCOMES.filter((outcome) => !outcomes.has(outcome));
    const active = nameFilters({ process, node, key, function: f }, hidden);
    showTabNotes(active, matches.join(' '), () => this.clear());
    return { isShown, isRepeatShown, node };
  }

  #suggestKeys(): void {
    const table = this.#table;
    const keysAt = table.keyFields();
    const keys = new Set<Json>();
    const stride = Math.ceil(table.length / SAMPLED_CALLS_MAX);
    for (let row = 0; row < table.length && keys.size < SUGGESTED_KEYS_MAX; row += stride)
      for (const key of listKeys(keysAt(row))) keys.add(key);
    element('filter-keys', HTMLDataListElement).append(...[...keys].map((key) => new Option(keyWords(key))));
  }
}
