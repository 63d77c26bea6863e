/**
 * Finds the barrier: the first return that provably no order gets past. A call cannot have found a value that was
 * certainly gone before the call began.
 */
import type { Calls } from '../calls.ts';
import { NO_VALUE, type Uses } from './uses.ts';

/** A position before every return, for the initial value. */
const AT_FIRST = -1;
/** The position of something that has not happened. It is before all others. */
const NOT_YET = -2;

/**
 * Tracks the latest invocation among the calls that have returned, and the value that this call left or found. Also
 * tracks the latest invocation among those with any other value.
 */
class LatestCalls {
  #value = NO_VALUE;
  #begun = NOT_YET;
  #begunOther = NOT_YET;

  add(value: number, begun: number): void {
    if (value === NO_VALUE) return;
    if (value === this.#value) {
      this.#begun = Math.max(this.#begun, begun);
    } else if (begun > this.#begun) {
      this.#begunOther = this.#begun;
      this.#begun = begun;
      this.#value = value;
    } else {
      this.#begunOther = Math.max(this.#begunOther, begun);
    }
  }

  /** The latest invocation of a call that left or found a value other than this one. */
  latestBut(value: number): number {
    return value === this.#value ? this.#begunOther : this.#begun;
  }
}

/**
 * Returns the number of returns before the barrier, or Infinity if there is none.
 *
 * A value is certainly gone if all calls that write it have returned, and after that another call began, left or
 * found another value, and returned. The same holds for a value that no call writes.
 *
 * @param events as in uses.ts
 * @param first the initial value
 */
export function findBarrier(
  calls: Calls,
  classes: Int32Array,
  events: Int32Array,
  uses: Uses,
  first: number,
): number {
  const { invoked, returned } = calls.columns;
  const others = new LatestCalls();
  const goneSince = new Int32Array(calls.length);
  /** For each value, the last return of a call that leaves it, among the calls invoked so far. */
  const lastLeft = new Map<number, number>([[first, AT_FIRST]]);
  const lastReturn = (value: number): number => lastLeft.get(value) ?? NOT_YET;
  let position = 0;
  for (let at = 0; at < events.length; at++) {
    const event = events[at];
    const call = event < 0 ? ~event : event;
    const { needs, leaves } = uses.access(classes[call]);
    if (event >= 0) {
      if (needs !== NO_VALUE) goneSince[call] = others.latestBut(needs);
      if (leaves !== NO_VALUE) lastLeft.set(leaves, Math.max(lastReturn(leaves), returned[call]));
      continue;
    }
    if (needs !== NO_VALUE && lastReturn(needs) <= goneSince[call]) return position;
    others.add(leaves === NO_VALUE ? needs : leaves, invoked[call]);
    position++;
  }
  return Infinity;
}
