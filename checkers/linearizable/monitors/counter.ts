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
import { inapplicable, type Monitor, type MonitorVerdict } from './monitor.ts';
import { orderBy } from './order.ts';
import { plural } from '../../../harness/base/words.ts';

/** Level of a call that is not a read, or of a read that crashed. */
const NO_LEVEL = -1;

/** The history, reduced to adds and the levels of reads. */
interface Counting {
  readonly calls: Calls;
  readonly adds: Uint8Array;
  readonly levels: Int32Array;
}

/** The result of the sweep, or why it failed. `slots` has each add's place among the adds, from 1; 0 if left out. */
type Count =
  | { readonly slots: Int32Array }
  /** This read counts more adds than had begun. */
  | { readonly tooHigh: number }
  /** When the call `at` returned, more adds (`done`) had taken effect than `read`, invoked later, reports. */
  | { readonly read: number; readonly at: number; readonly done: number };

/** For each call, the lowest level among the reads from that call on. */
function ceilings({ levels }: Counting): Int32Array {
  const lowest = new Int32Array(levels.length + 1).fill(NEVER);
  for (let call = levels.length - 1; call >= 0; call--) {
    const level = levels[call];
    const later = lowest[call + 1];
    lowest[call] = level === NO_LEVEL ? later : Math.min(level, later);
  }
  return lowest;
}

function count(counting: Counting): Count {
  const { calls, adds, levels } = counting;
  const { invoked, returned } = calls.columns;
  const lowest = ceilings(counting);
  const open = new DeadlineHeap(returned);
  const slots = new Int32Array(calls.length);
  let begun = 0;
  let done = 0;
  for (const due of orderBy(returned)) {
    const deadline = returned[due];
    if (deadline === NEVER) break;
    for (; begun < calls.length && invoked[begun] < deadline; begun++) {
      if (adds[begun] === 1) open.push(begun);
    }
    const isAdd = adds[due] === 1;
    if (isAdd && slots[due] !== 0) continue;
    const needed = isAdd ? done + 1 : levels[due];
    const ceiling = lowest[begun];
    if (needed > ceiling) return { read: levels.indexOf(ceiling, begun), at: due, done: needed };
    if (isAdd) slots[due] = ++done;
    while (done < needed) {
      const next = open.pop();
      if (next === undefined) return { tooHigh: due };
      if (slots[next] === 0) slots[next] = ++done;
    }
  }
  return { slots };
}

/** Each read follows the add that brings the counter to the read's level. */
function order({ levels, adds }: Counting, slots: Int32Array): number[] {
  const keys = slots.map((slot, call) => {
    if (adds[call] === 1) return slot === 0 ? NEVER : 2 * slot;
    const level = levels[call];
    return level === NO_LEVEL ? NEVER : 2 * level + 1;
  });
  const ordered = orderBy(keys);
  const end = ordered.findIndex((call) => keys[call] === NEVER);
  return Array.from(end === -1 ? ordered : ordered.subarray(0, end));
}

/** A conflict with more adds than this is less helpful than the read alone. */
const ADDITIONS_MAX = 30;

/**
 * A minimal conflict for a read whose result is too low. Besides the read it has an earlier read of a higher level, or
 * an earlier read of the same level and an add in between, or one more earlier add than the read counts.
 */
function conflictOf(counting: Counting, { read, at }: { read: number; at: number }): number[] {
  const { calls, adds, levels } = counting;
  if (adds[at] === 0) return [at, read].sort((a, b) => a - b);
  const { invoked, returned } = calls.columns;
  const begin = invoked[read];
  const before = [...returned.keys()].filter((call) => returned[call] < begin);
  before.sort((a, b) => returned[a] - returned[b]);
  const earlier = before.find((call) => levels[call] === levels[read]);
  const since = returned[earlier ?? read];
  const between = before.find((call) => adds[call] === 1 && invoked[call] > since);
  if (earlier !== undefined && between !== undefined) return [earlier, between, read].sort((a, b) => a - b);
  const tooMany = levels[read] + 1;
  if (tooMany > ADDITIONS_MAX) return [read];
  const last = before.filter((call) => adds[call] === 1).slice(-tooMany);
  const conflict = [...last, read].sort((a, b) => a - b);
  return 'slots' in count(pick(counting, conflict)) ? [read] : conflict;
}

function pick({ calls, adds, levels }: Counting, some: readonly number[]): Counting {
  return {
    calls: calls.pick(some),
    adds: Uint8Array.from(some, (call) => adds[call]),
    levels: Int32Array.from(some, (call) => levels[call]),
  };
}

class CounterCheck {
  readonly #calls: Calls;
  readonly #initial: number;
  readonly #isAdd: readonly boolean[];

  constructor(calls: Calls, initial: number) {
    this.#calls = calls;
    this.#initial = initial;
    this.#isAdd = calls.functions.map((name) => name === 'add');
  }

  run(): MonitorVerdict {
    const { columns, functions } = this.#calls;
    const unknown = columns.f.find((f) => !this.#isAdd[f] && functions[f] !== 'read');
    if (unknown !== undefined) {
      return inapplicable(`${functions[unknown]} is neither an addition nor a read`);
    }
    const amount = this.#amount();
    if (typeof amount === 'string') return inapplicable(amount);
    const adds = new Uint8Array(this.#calls.length);
    const levels = new Int32Array(adds.length).fill(NO_LEVEL);
    for (let call = 0; call < adds.length; call++) {
      if (this.#isAdd[columns.f[call]]) adds[call] = 1;
      if (adds[call] === 1 || this.#calls.hasCrashed(call)) continue;
      const level = this.#level(call, amount);
      if (level === undefined) return this.#impossible(call, amount);
      levels[call] = level;
    }
    return this.#judge({ calls: this.#calls, adds, levels });
  }

  /** The amount that every add adds, 1 if there are no adds; or why the monitor does not apply. */
  #amount(): number | string {
    const { f, argument } = this.#calls.columns;
    let first = -1;
    for (let call = 0; call < f.length; call++) {
      if (!this.#isAdd[f[call]]) continue;
      if (first === -1) first = argument[call];
      else if (argument[call] !== first) return 'different amounts are added';
    }
    if (first === -1) return 1;
    const amount = this.#calls.values.at(first);
    if (typeof amount !== 'number' || !Number.isInteger(amount) || amount === 0) {
      return 'the amount added is not a non-zero integer';
    }
    const greatest = Math.abs(this.#initial) + Math.abs(amount) * f.length;
    return greatest <= Number.MAX_SAFE_INTEGER ? amount : 'the sums are too large to be exact';
  }

  /** How many adds precede a read; undefined if no number of adds gives its result. */
  #level(call: number, amount: number): number | undefined {
    // The model reads nil as 0.
    const result: Json = this.#calls.values.at(this.#calls.columns.result[call]) ?? 0;
    if (typeof result !== 'number' || !Number.isSafeInteger(result)) return undefined;
    const level = (result - this.#initial) / amount;
    // All levels that the adds cannot reach are treated as one.
    return Number.isInteger(level) && level >= 0 ? Math.min(level, this.#calls.length + 1) : undefined;
  }

  #impossible(call: number, amount: number): MonitorVerdict {
    const result = this.#result(call);
    const reason = `the counter reads ${result}, which additions of ${amount} to ${this.#initial} cannot produce`;
    return { valid: false, conflict: [call], reason };
  }

  #judge(counting: Counting): MonitorVerdict {
    const counted = count(counting);
    if ('slots' in counted) return { valid: true, order: () => order(counting, counted.slots) };
    if ('tooHigh' in counted) {
      const reason = `the counter reads ${this.#result(counted.tooHigh)} before enough additions had begun`;
      return { valid: false, conflict: [counted.tooHigh], reason };
    }
    const { read, at, done } = counted;
    const why =
      counting.adds[at] === 0
        ? `after it was read as ${this.#result(at)}`
        : `when at least ${plural(done, 'addition')} had been done`;
    const reason = `the counter reads ${this.#result(read)} ${why}`;
    return { valid: false, conflict: conflictOf(counting, counted), reason };
  }

  #result(call: number): string {
    return JSON.stringify(this.#calls.values.at(this.#calls.columns.result[call]));
  }
}

/**
 * A monitor for counters where every add adds the same whole number. The model's state is the counter's value.
 */
export const counterMonitor: Monitor = {
  name: 'counter-windows',
  check(calls, initial) {
    if (typeof initial !== 'number' || !Number.isSafeInteger(initial)) {
      return inapplicable('the counter does not start with an integer');
    }
    return new CounterCheck(calls, initial).run();
  },
};
