/**
 * Decides linearizability of a counter in O(n log n), where every add adds the same amount.
 *
 * The result of a read tells how many adds precede it: its level. So at each moment the number of adds done has a
 * floor, the highest level of the reads that have returned, and a ceiling, the lowest level of the reads not yet
 * invoked. Both only rise. As long as the number of adds stays between them, every read has a moment that fits: the
 * number is at most the read's level when the read is invoked, at least its level when it returns, and rises by one
 * at a time.
 *
 * The algorithm delays each add as long as possible: to its own return, or to the return of a read that needs it.
 * When a read needs an add, the open add with the earliest deadline takes effect, crashed ones last (deadline-heap.ts
 * gives the reason). So the number of adds done is always the lowest possible. If it is above the ceiling, or if all
 * adds that have begun do not reach the floor, there is no linearization.
 */
import type { Json } from '../../../harness/base/json.ts';
import { NEVER, type Calls } from '../calls.ts';
import { DeadlineHeap } from '../../common/deadline-heap.ts';
import { inapplicable, invalid, type Monitor, type MonitorVerdict } from './monitor.ts';
import { orderBy } from './order.ts';
import { plural } from '../../../harness/base/words.ts';

/** Level of a call that is not a read, or of a read that crashed. */
const NO_LEVEL = -1;
/** Place of an add that has not taken effect. */
const UNPLACED = 0;

interface CounterHistory {
  readonly calls: Calls;
  readonly isAdd: Uint8Array;
  readonly levels: Int32Array;
}

/** When the call `due` returned, more adds (`done`) had taken effect than `read`, invoked later, reports. */
interface TooLow {
  readonly kind: 'too-low';
  readonly read: number;
  readonly due: number;
  readonly done: number;
}

type SweepResult =
  /** `places` has each add's place among the adds, counted from 1, or UNPLACED. */
  | { readonly kind: 'ordered'; readonly places: Int32Array }
  /** The read counts more adds than had begun. */
  | { readonly kind: 'too-high'; readonly read: number }
  | TooLow;

/** For each call, the lowest level among the reads from that call on. */
function findCeilings({ levels }: CounterHistory): Int32Array {
  const lowest = new Int32Array(levels.length + 1).fill(NEVER);
  for (let call = levels.length - 1; call >= 0; call--) {
    const level = levels[call];
    const later = lowest[call + 1];
    lowest[call] = level === NO_LEVEL ? later : Math.min(level, later);
  }
  return lowest;
}

function sweep(history: CounterHistory): SweepResult {
  const { calls, isAdd, levels } = history;
  const { invoked, returned } = calls.columns;
  const ceilings = findCeilings(history);
  const openAdds = new DeadlineHeap(returned);
  const places = new Int32Array(calls.length);
  let begun = 0;
  let done = 0;
  for (const due of orderBy(returned)) {
    const deadline = returned[due];
    if (deadline === NEVER) break;
    for (; begun < calls.length && invoked[begun] < deadline; begun++) {
      if (isAdd[begun] === 1) openAdds.push(begun);
    }
    const isDueAdd = isAdd[due] === 1;
    // An add that an earlier read needed has taken effect already.
    if (isDueAdd && places[due] !== UNPLACED) continue;
    const needed = isDueAdd ? done + 1 : levels[due];
    const ceiling = ceilings[begun];
    if (needed > ceiling) return { kind: 'too-low', read: levels.indexOf(ceiling, begun), due, done: needed };
    if (isDueAdd) places[due] = ++done;
    while (done < needed) {
      const next = openAdds.pop();
      if (next === undefined) return { kind: 'too-high', read: due };
      if (places[next] === UNPLACED) places[next] = ++done;
    }
  }
  return { kind: 'ordered', places };
}

/** Each read follows the add that brings the counter to the read's level. */
function buildOrder({ levels, isAdd }: CounterHistory, places: Int32Array): number[] {
  // Add number n gets the sort key 2n, and a read of level n gets 2n + 1. Calls that are left out sort last.
  const keys = places.map((place, call) => {
    if (isAdd[call] === 1) return place === UNPLACED ? NEVER : 2 * place;
    const level = levels[call];
    return level === NO_LEVEL ? NEVER : 2 * level + 1;
  });
  const ordered = orderBy(keys);
  const end = ordered.findIndex((call) => keys[call] === NEVER);
  return Array.from(end === -1 ? ordered : ordered.subarray(0, end));
}

/** A conflict with more adds than this is less helpful than the read alone. */
const CONFLICT_ADDS_MAX = 30;

/**
 * A minimal conflict for a read whose result is too low. Besides the read it has an earlier read of a higher level, or
 * an earlier read of the same level and an add in between, or one more earlier add than the read counts.
 */
function findTooLowConflict(history: CounterHistory, { read, due }: TooLow): number[] {
  const { calls, isAdd, levels } = history;
  if (isAdd[due] === 0) return [due, read].sort((a, b) => a - b);
  const { invoked, returned } = calls.columns;
  const readInvoked = invoked[read];
  const before = [...returned.keys()].filter((call) => returned[call] < readInvoked);
  before.sort((a, b) => returned[a] - returned[b]);
  const sameLevelRead = before.find((call) => levels[call] === levels[read]);
  if (sameLevelRead !== undefined) {
    const addBetween = before.find((call) => isAdd[call] === 1 && invoked[call] > returned[sameLevelRead]);
    if (addBetween !== undefined) return [sameLevelRead, addBetween, read].sort((a, b) => a - b);
  }
  const addsNeeded = levels[read] + 1;
  if (addsNeeded > CONFLICT_ADDS_MAX) return [read];
  const lastAdds = before.filter((call) => isAdd[call] === 1).slice(-addsNeeded);
  const conflict = [...lastAdds, read].sort((a, b) => a - b);
  // The adds prove the read wrong only if they fail without the rest of the history.
  return sweep(pick(history, conflict)).kind === 'ordered' ? [read] : conflict;
}

function pick({ calls, isAdd, levels }: CounterHistory, selected: readonly number[]): CounterHistory {
  return {
    calls: calls.pick(selected),
    isAdd: Uint8Array.from(selected, (call) => isAdd[call]),
    levels: Int32Array.from(selected, (call) => levels[call]),
  };
}

class CounterCheck {
  readonly #calls: Calls;
  readonly #initial: number;
  readonly #isAddFunction: readonly boolean[];

  constructor(calls: Calls, initial: number) {
    this.#calls = calls;
    this.#initial = initial;
    this.#isAddFunction = calls.functions.map((name) => name === 'add');
  }

  run(): MonitorVerdict {
    const { columns, functions } = this.#calls;
    const unknown = columns.f.find((f) => !this.#isAddFunction[f] && functions[f] !== 'read');
    if (unknown !== undefined) return inapplicable(`${functions[unknown]} is neither an addition nor a read`);
    const amount = this.#findAmount();
    if (typeof amount !== 'number') return amount;
    const isAdd = new Uint8Array(this.#calls.length);
    const levels = new Int32Array(isAdd.length).fill(NO_LEVEL);
    for (let call = 0; call < isAdd.length; call++) {
      if (this.#isAddFunction[columns.f[call]]) isAdd[call] = 1;
      if (isAdd[call] === 1 || this.#calls.hasCrashed(call)) continue;
      const level = this.#levelOf(call, amount);
      if (level === undefined) return this.#unreachableResult(call, amount);
      levels[call] = level;
    }
    return this.#decide({ calls: this.#calls, isAdd, levels });
  }

  /** The amount that every add adds, 1 if there are no adds; or the verdict that the monitor does not apply. */
  #findAmount(): number | MonitorVerdict {
    const { f, argument } = this.#calls.columns;
    let amountId: number | undefined;
    for (let call = 0; call < f.length; call++) {
      if (!this.#isAddFunction[f[call]]) continue;
      amountId ??= argument[call];
      if (argument[call] !== amountId) return inapplicable('different amounts are added');
    }
    if (amountId === undefined) return 1;
    const amount = this.#calls.values.at(amountId);
    if (typeof amount !== 'number' || !Number.isInteger(amount) || amount === 0)
      return inapplicable('the amount added is not a non-zero integer');
    const greatest = Math.abs(this.#initial) + Math.abs(amount) * f.length;
    return greatest <= Number.MAX_SAFE_INTEGER ? amount : inapplicable('the sums are too large to be exact');
  }

  /** How many adds precede a read; undefined if no number of adds gives its result. */
  #levelOf(call: number, amount: number): number | undefined {
    // The model reads nil as 0.
    const result: Json = this.#calls.values.at(this.#calls.columns.result[call]) ?? 0;
    if (typeof result !== 'number' || !Number.isSafeInteger(result)) return undefined;
    const level = (result - this.#initial) / amount;
    // All levels that the adds cannot reach are treated as one.
    return Number.isInteger(level) && level >= 0 ? Math.min(level, this.#calls.length + 1) : undefined;
  }

  #unreachableResult(call: number, amount: number): MonitorVerdict {
    const result = this.#showResult(call);
    const reason = `the counter reads ${result}, which additions of ${amount} to ${this.#initial} cannot produce`;
    return { valid: false, conflict: [call], reason };
  }

  #decide(history: CounterHistory): MonitorVerdict {
    const result = sweep(history);
    if (result.kind === 'ordered') return { valid: true, order: () => buildOrder(history, result.places) };
    const { read } = result;
    if (result.kind === 'too-high')
      return invalid([read], `the counter reads ${this.#showResult(read)} before enough additions had begun`);
    const { due, done } = result;
    const why =
      history.isAdd[due] === 0
        ? `after it was read as ${this.#showResult(due)}`
        : `when at least ${plural(done, 'addition')} had been done`;
    const reason = `the counter reads ${this.#showResult(read)} ${why}`;
    return { valid: false, conflict: findTooLowConflict(history, result), reason };
  }

  #showResult(call: number): string {
    return JSON.stringify(this.#calls.values.at(this.#calls.columns.result[call]));
  }
}

/** A monitor for counters where every add adds the same whole number. The model's state is the counter's value. */
export const counterMonitor: Monitor = {
  name: 'counter-windows',
  check(calls, initial) {
    if (typeof initial !== 'number' || !Number.isSafeInteger(initial)) {
      return inapplicable('the counter does not start with an integer');
    }
    return new CounterCheck(calls, initial).run();
  },
};
