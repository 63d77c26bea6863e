/**
 * A counter: `add` adds a number, which may be negative, and `read` returns the sum. `increment` and `decrement` add
 * and subtract a number, by default 1. A read may return any sum that was possible at some moment between its
 * invocation and its return. At each moment, the sum lies between two bounds:
 *
 * - Additions that have succeeded count in both bounds.
 * - Additions that are in progress, or crashed, may count or not. So positive ones raise the upper bound only, and
 *   negative ones lower the lower bound only.
 * - Additions that fail never count.
 *
 * With each entry of the history, the range between the bounds grows or shrinks, and never jumps. So the sums that were
 * possible during a read lie between the least lower bound and the greatest upper bound of that time. Both are looked
 * up in logarithmic time.
 *
 * The bounds are necessary, not sufficient: after an addition of 2, a read of 1 lies between 0 and 2. The model
 * `counter` finds that too.
 */
import { compare, isDecimal, negate, plus, type Decimal } from '../../harness/base/decimal.ts';
import { lowerBound } from '../../harness/base/searching.ts';
import { UsageError } from '../../harness/base/errors.ts';
import type { Problem, Verdict } from '../../harness/history/checker.ts';
import type { Call, Operation } from '../../harness/history/operation.ts';
import type { Json } from '../../harness/base/json.ts';
import { entriesOf } from '../common/calls.ts';
import { plural } from '../../harness/base/words.ts';
import { hasAnswer, listInvokesAndReturns, readsExamined, type Answered } from '../common/elements.ts';
import { finding, verdictOn } from '../common/findings.ts';
import type { WorkloadChecker } from '../common/known-functions.ts';
import { perKey } from '../common/per-key.ts';
import { refuseRounded, showNonNumber } from '../common/rounding.ts';
import { blame } from '../common/blame.ts';
import { judgeWithBlankReads } from './blank-reads.ts';
import { explainSum, tallyOf, type Addition } from '../common/sums.ts';

export interface CounterOptions {
  /** The initial sum. Use a string if a JavaScript number would round it. Default: 0. */
  readonly init?: Decimal;
}

class SuffixMinima {
  /** The numbers that are smaller than all later ones, and their positions. */
  readonly #places: number[] = [];
  readonly #numbers: Decimal[] = [];

  /** Adds a number at a position after all earlier ones. */
  push(place: number, number: Decimal): void {
    while (this.#numbers.length > 0 && compare(this.#numbers[this.#numbers.length - 1], number) >= 0) {
      this.#numbers.pop();
      this.#places.pop();
    }
    this.#numbers.push(number);
    this.#places.push(place);
  }

  /** The smallest number at this position or later. */
  since(place: number): Decimal {
    return this.#numbers[lowerBound(this.#places, place, 0, this.#places.length - 1)];
  }
}

/** The bounds of the sum, from the beginning up to the current moment. */
class Bounds {
  #lower: Decimal;
  #upper: Decimal;
  readonly #lowest = new SuffixMinima();
  readonly #negatedHighest = new SuffixMinima();
  now = 0;

  constructor(init: Decimal) {
    this.#lower = init;
    this.#upper = init;
    this.#recordMoment();
  }

  /** An addition begins: it may count from now on. */
  begin(amount: Decimal): void {
    if (compare(amount, 0) > 0) this.#upper = plus(this.#upper, amount);
    else this.#lower = plus(this.#lower, amount);
    this.#recordMoment();
  }

  /** An addition has succeeded: it certainly counts. */
  confirm(amount: Decimal): void {
    if (compare(amount, 0) > 0) this.#lower = plus(this.#lower, amount);
    else this.#upper = plus(this.#upper, amount);
    this.#recordMoment();
  }

  #recordMoment(): void {
    this.now += 1;
    this.#lowest.push(this.now, this.#lower);
    this.#negatedHighest.push(this.now, negate(this.#upper));
  }

  /** The least and the greatest sum that were possible since that moment. */
  since(moment: number): readonly [least: Decimal, greatest: Decimal] {
    return [this.#lowest.since(moment), negate(this.#negatedHighest.since(moment))];
  }
}

/** A read, with the least and the greatest sum that were possible while it ran. */
interface BoundedRead {
  readonly value: Decimal;
  readonly read: Answered;
  readonly least: Decimal;
  readonly greatest: Decimal;
}

export function numberIn(value: Json, index: number): Decimal {
  if (isDecimal(value)) return value;
  throw new UsageError(`operation ${index}: a counter value must be a number, not ${showNonNumber(value)}`);
}

const SIGNS: Readonly<Record<string, number>> = { add: 1, increment: 1, decrement: -1 };
export const COUNTING: readonly string[] = Object.keys(SIGNS);

/** The number that a call adds. Undefined for a read. */
function amountOf({ f, value, index }: Operation): Decimal | undefined {
  const sign = SIGNS[f] as number | undefined;
  if (sign === undefined) return undefined;
  const amount = numberIn(value === null && f !== 'add' ? 1 : value, index);
  return sign > 0 ? amount : negate(amount);
}

export function additionsIn(calls: readonly Call[]): Addition[] {
  return calls.flatMap(({ invoke, completion }) => {
    const amount = amountOf(invoke);
    return amount === undefined ? [] : { invoke, completion, amount };
  });
}

function explainImpossibleRead({ value, read, least, greatest }: BoundedRead): Problem {
  const expected = least === greatest ? String(least) : `between ${least} and ${greatest}`;
  return {
    title: `Read of ${value} was impossible`,
    explanation:
      `While the read ran (operations ${read.invoke.index} to ${read.completion.index}), the sum was ` +
      (least === greatest ? `${least}.` : `at least ${least} and at most ${greatest}.`),
    operations: entriesOf([read]),
    ...blame('impossible sum', read, `returned ${value}, but the counter was ${expected} at that time`),
    mismatch: { expected, got: String(value) },
  };
}

/** Yields the reads in the order of their returns. */
function* boundReads(calls: readonly Call[], init: Decimal): Generator<BoundedRead> {
  const bounds = new Bounds(init);
  const invokedAt = new Map<Call, number>();
  for (const { call, isReturn } of listInvokesAndReturns(calls)) {
    const amount = amountOf(call.invoke);
    if (call.completion?.type === 'fail') continue;
    if (amount !== undefined) {
      if (isReturn) bounds.confirm(amount);
      else bounds.begin(amount);
    } else if (hasAnswer(call) && !isReturn) {
      invokedAt.set(call, bounds.now);
    } else if (hasAnswer(call)) {
      const [least, greatest] = bounds.since(invokedAt.get(call) ?? 0);
      invokedAt.delete(call);
      yield { value: numberIn(call.completion.value, call.completion.index), read: call, least, greatest };
    }
  }
}

function judge(calls: readonly Call[], init: Decimal): Verdict {
  const wrong: BoundedRead[] = [];
  let reads = 0;
  let lastBeforeWrong: Answered | undefined;
  for (const bounded of boundReads(calls, init)) {
    const { value, read, least, greatest } = bounded;
    const isPossible = compare(value, least) >= 0 && compare(value, greatest) <= 0;
    reads += 1;
    if (isPossible && wrong.length === 0) lastBeforeWrong = read;
    if (isPossible) continue;
    // Only the first wrong read can be put down to rounding, which throws. After a real violation, the verdict stands.
    const place = `operation ${read.completion.index}: `;
    if (wrong.length === 0) for (const bound of [least, greatest]) refuseRounded(value, bound, place);
    wrong.push(bounded);
  }
  // A tally takes a pass over all calls, and later wrong reads mostly follow from the first.
  const explain = (wrongRead: BoundedRead): Problem => ({
    ...explainImpossibleRead(wrongRead),
    ...(wrongRead === wrong[0] &&
      explainSum(tallyOf(wrongRead.read, init, additionsIn(calls)), lastBeforeWrong)),
  });
  const findings = [finding('impossible', wrong, explain)];
  return verdictOn(plural(reads, 'read'), findings, { reads }, readsExamined(reads));
}

/** Fails if a read returned a sum that was impossible at that time. `unknown` without a read. */
export function counter({ init = 0 }: CounterOptions = {}): WorkloadChecker {
  return perKey({
    name: 'counter',
    prefixClosed: true,
    functions: [...COUNTING, 'read'],
    judge: (calls) => judgeWithBlankReads(calls, { f: 'read', empty: 0 }, (variant) => judge(variant, init)),
  });
}
