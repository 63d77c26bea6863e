/**
 * Finds the barrier: the first return that provably no order gets past. A call cannot have found a value that was
 * certainly gone before the call began.
 */
import type { Calls } from '../calls.ts';
import { NO_VALUE, type Uses } from './uses.ts';

/** A position before every return, for the initial value. */
const BEFORE_HISTORY = -1;
/** The position of something that has not happened. It is before all others. */
const NOT_YET = -2;

/**
 * Tracks the latest invocation among the calls that have returned, and the value that this call left or found. Also
 * tracks the latest invocation among those with any other value.
 */
class LatestCalls {
  #value = NO_VALUE;
  #latest = NOT_YET;
  #latestWithOtherValue = NOT_YET;

  add(value: number, invoked: number): void {
    if (value === NO_VALUE) return;
    if (value === this.#value) {
      this.#latest = Math.max(this.#latest, invoked);
    } else if (invoked > this.#latest) {
      this.#latestWithOtherValue = this.#latest;
      this.#latest = invoked;
      this.#value = value;
    } else {
      this.#latestWithOtherValue = Math.max(this.#latestWithOtherValue, invoked);
    }
  }

  /** The latest invocation of a call that left or found a value other than this one. */
  latestExcept(value: number): number {
    return value === this.#value ? this.#latestWithOtherValue : this.#latest;
  }
}

/**
 * Returns the number of returns before the barrier, or Infinity if there is none.
 *
 * A value is certainly gone if all calls that write it have returned, and after that another call began, left or
 * found another value, and returned. The same holds for a value that no call writes.
 *
 * @param events see `eventsOf` in timeline.ts
 */
export function findBarrier(
  calls: Calls,
  classes: Int32Array,
  events: Int32Array,
  uses: Uses,
  initialValue: number,
): number {
  const { invoked, returned } = calls.columns;
  const returnedCalls = new LatestCalls();
  /** For each call, the latest invocation of a call that returned before it began, and left or found another value. */
  const replacedAfter = new Int32Array(calls.length);
  /** For each value, the last return of a call that leaves it, among the calls invoked so far. */
  const lastWriteReturns = new Map<number, number>([[initialValue, BEFORE_HISTORY]]);
  const lastWriteReturn = (value: number): number => lastWriteReturns.get(value) ?? NOT_YET;
  let position = 0;
  for (let at = 0; at < events.length; at++) {
    const event = events[at];
    const call = event < 0 ? ~event : event;
    const { needs, leaves } = uses.access(classes[call]);
    if (event >= 0) {
      if (needs !== NO_VALUE) replacedAfter[call] = returnedCalls.latestExcept(needs);
      if (leaves !== NO_VALUE)
        lastWriteReturns.set(leaves, Math.max(lastWriteReturn(leaves), returned[call]));
      continue;
    }
    // Every write of the needed value had returned before a call with another value began.
    if (needs !== NO_VALUE && lastWriteReturn(needs) <= replacedAfter[call]) return position;
    returnedCalls.add(leaves === NO_VALUE ? needs : leaves, invoked[call]);
    position++;
  }
  return Infinity;
}
