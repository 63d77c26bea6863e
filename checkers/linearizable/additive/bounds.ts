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
  let firstViolation = Infinity;
  const checkBounds = (measure: (values: readonly number[]) => number, floor: number): void => {
    const start = measure(initial.values);
    for (let call = 0; call < numbers.length; call++) numbers[call] = measure(amounts[call].values);
    firstViolation = Math.min(firstViolation, sweep.findTooLow(numbers, start, Math.min(start, floor)));
    // A read is too high if its negation is too low.
    for (let call = 0; call < numbers.length; call++) numbers[call] = -numbers[call];
    firstViolation = Math.min(firstViolation, sweep.findTooLow(numbers, -start, -Infinity));
  };
  initial.values.forEach((_, place) => checkBounds((values) => values[place], ledger.floor));
  if (initial.values.length > 1) checkBounds(sum, -Infinity);
  return firstViolation;
}

class Sweep {
  readonly #ledger: Ledger;
  readonly #events: Int32Array;
  /** For each read, its lower bound and the sum of the decreases that had returned, both as of its invocation. */
  readonly #lowerBound: Float64Array;
  readonly #decreasesBefore: Float64Array;

  constructor(ledger: Ledger) {
    this.#ledger = ledger;
    this.#events = eventsOf(ledger.calls);
    this.#lowerBound = new Float64Array(ledger.calls.length);
    this.#decreasesBefore = new Float64Array(ledger.calls.length);
  }

  /**
   * The number of returns before the first read below its lower bound, or Infinity. `numbers` has what each call adds
   * to one number of the state, or what it found there.
   *
   * After an earlier read E, a read R is at least: E's result, plus the decreases invoked before R returns, minus those
   * that returned before E began. If increases count too, add those that returned before R began, minus those invoked
   * before E returned. The terms of E are folded into two running maxima, so each read takes constant time.
   */
  findTooLow(numbers: Float64Array, start: number, floor: number): number {
    const { calls, isRead } = this.#ledger;
    const events = this.#events;
    // The sums of the decreases, and of the increases that certainly take effect, among the calls so far.
    let decreasesInvoked = 0;
    let decreasesReturned = 0;
    let increasesInvoked = 0;
    let increasesReturned = 0;
    // The maxima of E's terms. The second one also subtracts the increases that E may have seen.
    let highest = start;
    let highestWithoutIncreases = start;
    let position = 0;
    for (let at = 0; at < events.length; at++) {
      const isReturn = events[at] < 0;
      const call = isReturn ? ~events[at] : events[at];
      const number = numbers[call];
      if (isRead[call] && isReturn) {
        if (number < Math.max(floor, this.#lowerBound[call] + decreasesInvoked)) return position;
        highest = Math.max(highest, number - this.#decreasesBefore[call]);
        highestWithoutIncreases = Math.max(
          highestWithoutIncreases,
          number - this.#decreasesBefore[call] - increasesInvoked,
        );
      } else if (isRead[call]) {
        this.#lowerBound[call] = Math.max(highest, highestWithoutIncreases + increasesReturned);
        this.#decreasesBefore[call] = decreasesReturned;
      } else if (number < 0) {
        if (isReturn) decreasesReturned += number;
        else decreasesInvoked += number;
      } else if (calls.columns.result[call] !== ABSENT) {
        if (isReturn) increasesReturned += number;
        else increasesInvoked += number;
      }
      if (isReturn) position++;
    }
    return Infinity;
  }
}
