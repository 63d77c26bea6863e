/**
 * Finds a read that is too low or too high, whichever updates took effect. It takes linear time however many calls
 * crashed, while a search would have to try every subset of them. If all reads are within bounds, that proves nothing.
 *
 * A read is at least the result of an earlier read (or the initial state), plus every decrease that may lie between the
 * two, plus the increases that must. The same holds for the negated numbers, which gives the upper bound. Bounds apply
 * to each number of the state and to their total, which shows money that a bank has lost or created.
 */
import { sum } from '../../../harness/base/collections.ts';
import { ABSENT } from '../calls.ts';
import { eventsOf } from '../frontier/timeline.ts';
import type { Decision, Search } from '../search.ts';
import type { Ledger } from './ledger.ts';

/** Takes part in a race as a search that needs only one time slice. It records no order. */
export class Bounds implements Search {
  readonly name = 'additive (bounds)';
  readonly failedAt = undefined;
  readonly configurations = 0;
  readonly bytes = 0;
  position = 0;
  readonly #ledger: Ledger;

  constructor(ledger: Ledger) {
    this.#ledger = ledger;
  }

  advance(): Decision {
    const position = findOutOfBounds(this.#ledger);
    if (position === Infinity) return 'undecided';
    this.position = position;
    return 'not-linearizable';
  }

  longest(): readonly number[] {
    return [];
  }
}

/** The number of returns before the first read that is out of bounds, or Infinity if there is none. */
function findOutOfBounds(ledger: Ledger): number {
  const { calls, amounts, initial } = ledger;
  const sweep = new Sweep(ledger);
  const numbers = new Float64Array(calls.length);
  let first = Infinity;
  const bound = (measure: (values: readonly number[]) => number, floor: number): void => {
    const start = measure(initial.values);
    for (let call = 0; call < numbers.length; call++) numbers[call] = measure(amounts[call].values);
    first = Math.min(first, sweep.findTooLow(numbers, start, Math.min(start, floor)));
    for (let call = 0; call < numbers.length; call++) numbers[call] = -numbers[call];
    first = Math.min(first, sweep.findTooLow(numbers, -start, -Infinity));
  };
  initial.values.forEach((_, place) => bound((values) => values[place], ledger.floor));
  if (initial.values.length > 1) bound(sum, -Infinity);
  return first;
}

class Sweep {
  readonly #ledger: Ledger;
  readonly #events: Int32Array;
  /** For each read, its lower bound and the sum of the decreases that had returned, both as of its invocation. */
  readonly #least: Float64Array;
  readonly #downBefore: Float64Array;

  constructor(ledger: Ledger) {
    this.#ledger = ledger;
    this.#events = eventsOf(ledger.calls);
    this.#least = new Float64Array(ledger.calls.length);
    this.#downBefore = new Float64Array(ledger.calls.length);
  }

  /** @param numbers for each call, what it adds to one number or what it found there */
  findTooLow(numbers: Float64Array, start: number, floor: number): number {
    const { calls, isRead } = this.#ledger;
    const events = this.#events;
    // The sums of the decreases, and of the increases that certainly take effect, among the calls so far.
    let downInvoked = 0;
    let downReturned = 0;
    let upInvoked = 0;
    let upReturned = 0;
    // The highest result so far, without the decreases that were over before its read began. The second number also
    // leaves out the increases that the read may have seen.
    let highest = start;
    let highestWithoutUp = start;
    let position = 0;
    for (let at = 0; at < events.length; at++) {
      const isReturn = events[at] < 0;
      const call = isReturn ? ~events[at] : events[at];
      const number = numbers[call];
      if (isRead[call] && isReturn) {
        if (number < Math.max(floor, this.#least[call] + downInvoked)) return position;
        highest = Math.max(highest, number - this.#downBefore[call]);
        highestWithoutUp = Math.max(highestWithoutUp, number - this.#downBefore[call] - upInvoked);
      } else if (isRead[call]) {
        this.#least[call] = Math.max(highest, highestWithoutUp + upReturned);
        this.#downBefore[call] = downReturned;
      } else if (number < 0) {
        if (isReturn) downReturned += number;
        else downInvoked += number;
      } else if (calls.columns.result[call] !== ABSENT) {
        if (isReturn) upReturned += number;
        else upInvoked += number;
      }
      if (isReturn) position++;
    }
    return Infinity;
  }
}
