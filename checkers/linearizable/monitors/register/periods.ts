/**
 * Divides the calls on a register into periods. In each period the register holds one value, from the call that
 * produced the value to the last call that found it. A register can be decided in linear time if each value that was
 * found has a single period (Gibbons and Korach 1997).
 *
 * A crashed call took effect if a completed call found its value, or if a crashed swap that took effect did. All
 * other crashed calls are left out. This is safe: no call finds their values, so a linearization stays valid without
 * them. Misses are the exception, because such a crashed write might have replaced the value that a miss did not
 * find.
 *
 * A value that no call found may be produced several times, and each time has its own period.
 */
import { grown } from '../../../../harness/base/collections.ts';
import { NEVER } from '../../calls.ts';
import { MISS, NOTHING, OBSERVE, SET, type Steps, SWAP } from './steps.ts';

/** In `periodOf`, marks a call that is left out. In `producer`, marks a value that no call produced. */
export const NONE = -1;
/** `producer` of the initial value. */
export const INITIAL = -2;
export const BEFORE_ALL = -1;
/** The number of the initial value, and of its period. */
const INITIAL_VALUE = 0;

/** The periods, as columns. A value's first period has the value's number. Periods of repeated values follow. */
export interface Periods {
  readonly count: number;
  /** The call that produced the value, INITIAL, or NONE. */
  readonly producer: Int32Array;
  /** Whether a call that took effect found the value. */
  readonly found: Uint8Array;
  /** Position of the first return among the period's calls. The period began before that. */
  readonly firstReturn: Int32Array;
  /** Position of the last invocation among the period's calls. The period ended after that. */
  readonly lastInvocation: Int32Array;
  /** The period of each call; for a swap the one that it begins. NONE for misses and calls that are left out. */
  readonly periodOf: Int32Array;
  valueOf(period: number): number;
}

/** The periods. Returns `ambiguous` instead if a call found a value that several calls may have produced. */
export function findPeriods(steps: Steps): Periods | { readonly ambiguous: number } {
  const producers = findProducers(steps);
  const found = markFoundValues(steps, producers.producer);
  for (const value of producers.repeated) if (found[value] === 1) return { ambiguous: value };
  return new PeriodBuilder(steps, producers.producer, producers.repeated.length, found).build();
}

/** The first producer of each value. `repeated` lists a value once for each further call that produced it. */
function findProducers({ calls, role, value, next, valueCount }: Steps): {
  producer: Int32Array;
  repeated: readonly number[];
} {
  const producer = new Int32Array(valueCount).fill(NONE);
  producer[INITIAL_VALUE] = INITIAL;
  const repeated: number[] = [];
  for (let call = 0; call < calls.length; call++) {
    const callRole = role[call];
    if (callRole !== SET && callRole !== SWAP) continue;
    const produced = callRole === SET ? value[call] : next[call];
    if (producer[produced] === NONE) producer[produced] = call;
    else repeated.push(produced);
  }
  return { producer, repeated };
}

/** For each value, whether a call that took effect found it. */
function markFoundValues({ calls, role, value, next, hasSwaps }: Steps, producer: Int32Array): Uint8Array {
  const { returned } = calls.columns;
  const found = new Uint8Array(producer.length);
  const crashedSwaps: number[] = [];
  for (let call = 0; call < calls.length; call++) {
    const callRole = role[call];
    if (callRole === OBSERVE) found[value[call]] = 1;
    if (!hasSwaps || callRole !== SWAP) continue;
    if (returned[call] === NEVER) crashedSwaps.push(call);
    else found[value[call]] = 1;
  }
  // If a crashed swap took effect, so did the producer of the value that it found. For a value with two producers
  // this stops too early, but then the value is ambiguous and the monitor does not decide.
  const isCrashedSwap = (call: number): boolean =>
    call >= 0 && role[call] === SWAP && returned[call] === NEVER;
  for (const swap of crashedSwaps) {
    for (let call = swap; isCrashedSwap(call); call = producer[value[call]]) {
      const tookEffect = found[next[call]] === 1;
      if (!tookEffect || found[value[call]] === 1) break;
      found[value[call]] = 1;
    }
  }
  return found;
}

class PeriodBuilder {
  readonly #steps: Steps;
  readonly #producer: Int32Array;
  readonly #found: Uint8Array;
  readonly #firstReturn: Int32Array;
  readonly #lastInvocation: Int32Array;
  /** The value of each extra period, which a value gets when it is produced again. */
  readonly #extraValues: number[] = [];

  constructor(steps: Steps, producer: Int32Array, extraPeriods: number, found: Uint8Array) {
    this.#steps = steps;
    this.#found = found;
    const capacity = steps.valueCount + extraPeriods;
    this.#producer = extraPeriods > 0 ? grown(producer, capacity) : producer;
    this.#firstReturn = new Int32Array(capacity).fill(NEVER);
    this.#lastInvocation = new Int32Array(capacity).fill(BEFORE_ALL);
    this.#firstReturn[INITIAL_VALUE] = BEFORE_ALL;
  }

  build(): Periods {
    const { calls, valueCount } = this.#steps;
    const { invoked, returned } = calls.columns;
    const periodOf = new Int32Array(calls.length);
    for (let call = 0; call < calls.length; call++) {
      const period = this.#assignPeriod(call);
      periodOf[call] = period;
      if (period === NONE) continue;
      const end = returned[call];
      if (end < this.#firstReturn[period]) this.#firstReturn[period] = end;
      // Calls are in order of invocation, so this keeps the last one.
      this.#lastInvocation[period] = invoked[call];
    }
    const extraValues = this.#extraValues;
    return {
      count: valueCount + extraValues.length,
      producer: this.#producer,
      found: this.#found,
      firstReturn: this.#firstReturn,
      lastInvocation: this.#lastInvocation,
      periodOf,
      valueOf: (period) => (period < valueCount ? period : extraValues[period - valueCount]),
    };
  }

  #assignPeriod(call: number): number {
    const { role, value, next, calls, valueCount } = this.#steps;
    const callRole = role[call];
    if (callRole === OBSERVE) return value[call];
    if (callRole === NOTHING || callRole === MISS) return NONE;
    const produced = callRole === SET ? value[call] : next[call];
    // A value that was found has one producer. Otherwise a crashed producer is left out, and each further completed one
    // gets an extra period.
    if (this.#found[produced] === 1) return produced;
    if (calls.columns.returned[call] === NEVER) return NONE;
    if (this.#producer[produced] === call) return produced;
    const period = valueCount + this.#extraValues.push(produced) - 1;
    this.#producer[period] = call;
    return period;
  }
}

/**
 * Blocks, named by their first period. A block is a period together with those that follow it by swaps. A swap finds
 * the value of the previous period, and each value is produced once, so no other call comes between them. Blocks
 * follow each other as a whole, in an order that respects real time.
 */
export interface Blocks {
  readonly steps: Steps;
  readonly periods: Periods;
  /** The period that a swap led to from each one, or NONE. Undefined if there are no swaps. */
  readonly following: Int32Array | undefined;
  /** The block of each period. Undefined if there are no swaps. */
  readonly blockOf: Int32Array | undefined;
  /** Position of the first return of the block's calls. */
  readonly firstReturn: Int32Array;
  /** Position of the last invocation of the block's calls. */
  readonly lastInvocation: Int32Array;
}

/** Position of the invocation that began the period. */
export function begunAt({ steps, periods }: Blocks, period: number): number {
  const producer = periods.producer[period];
  return producer < 0 ? BEFORE_ALL : steps.calls.columns.invoked[producer];
}
