/**
 * Finds a read that is too low or too high, whichever updates took effect. It takes linear time however many calls
 * crashed, while a search would have to try every subset of them. If all reads are within bounds, that proves nothing.
 *
 * A read is at least the result of an earlier read (or the initial state), plus every decrease that may lie between the
 * two, plus the increases that must. The same holds for the negated numbers, which gives the upper bound. Bounds apply
 * to each number of the state and to their total, which shows money that a bank has lost or created.
 */
import { sum } from '../../../harness/base/collections.ts';
import { assert } from '../../common/assert.ts';
import { eventsOf } from '../frontier/timeline.ts';
import type { Decision, Search } from '../search.ts';
import type { Ledger } from './ledger.ts';

/** Makes one number of a list of amounts. It is linear: the measure of a sum is the sum of the measures. */
type Measure = (values: readonly number[]) => number;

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
  const events = eventsOf(ledger.calls);
  const { values: initial } = ledger.initial;
  let first = Infinity;
  const bound = (measure: Measure, floor: number): void => {
    const negated: Measure = (values) => -measure(values);
    first = Math.min(
      first,
      findTooLow(ledger, events, measure, floor),
      findTooLow(ledger, events, negated, -Infinity),
    );
  };
  initial.forEach((value, place) => bound((values) => values[place], Math.min(value, ledger.floor)));
  if (initial.length > 1) bound(sum, -Infinity);
  return first;
}

function findTooLow(ledger: Ledger, events: Int32Array, measure: Measure, floor: number): number {
  const { calls, amounts, isRead } = ledger;
  // The sums of the decreases, and of the increases that certainly take effect, among the calls so far.
  let downInvoked = 0;
  let downReturned = 0;
  let upInvoked = 0;
  let upReturned = 0;
  // The highest result so far, without the decreases that were over before its read began. The second number also
  // leaves out the increases that the read may have seen.
  let highest = measure(ledger.initial.values);
  let highestWithoutUp = highest;
  // For each open read, the sums at its invocation.
  const reads = new Map<number, { readonly least: number; readonly downReturned: number }>();
  let position = 0;
  for (let at = 0; at < events.length; at++) {
    const isReturn = events[at] < 0;
    const call = isReturn ? ~events[at] : events[at];
    const amount = measure(amounts[call].values);
    if (!isRead[call]) {
      const isCertain = !calls.hasCrashed(call) && !calls.isOptional(call);
      if (amount < 0 && isReturn) downReturned += amount;
      else if (amount < 0) downInvoked += amount;
      else if (isCertain && isReturn) upReturned += amount;
      else if (isCertain) upInvoked += amount;
    } else if (!isReturn) {
      reads.set(call, { least: Math.max(highest, highestWithoutUp + upReturned), downReturned });
    } else {
      const begun = reads.get(call);
      assert(begun !== undefined, 'a read returns after its invocation');
      reads.delete(call);
      if (amount < Math.max(floor, begun.least + downInvoked)) return position;
      highest = Math.max(highest, amount - begun.downReturned);
      highestWithoutUp = Math.max(highestWithoutUp, amount - begun.downReturned - upInvoked);
    }
    if (isReturn) position++;
  }
  return Infinity;
}
