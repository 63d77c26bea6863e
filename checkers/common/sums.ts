/**
 * Explains a wrong read of a counter so that a reader can add it up. The sum starts at an earlier read or at the
 * initial value. Every addition that can count since then is in the figure, by itself or in a total.
 *
 * A history cannot tell which addition counted twice. But clients resend a request whose response is late, so the
 * likely ones were slow or got no response, and ran after the last correct read.
 */
import { compare, isDecimal, plus, type Decimal } from '../../harness/base/decimal.ts';
import { formatList, plural, spanWords } from '../../harness/base/words.ts';
import type { Problem } from '../../harness/history/checker.ts';
import { callMark, processLanes, type Lane, type Mark } from '../../harness/history/figure.ts';
import type { Call } from '../../harness/history/operation.ts';
import { operationWords } from '../../harness/history/words.ts';
import { entriesOf } from './calls.ts';
import { returnOf, type Answered } from './elements.ts';
import { lastTimeOf } from './sketch.ts';

const NAMED_MAX = 3;
/** An addition is slow if it took this many times longer than the median. */
const SLOW_FACTOR = 5;

export interface Addition extends Call {
  readonly amount: Decimal;
}

export const asDecimal = (value: unknown): Decimal => (isDecimal(value) ? value : Number(value));

/** For a call whose argument is its amount. */
export function asAddition({ invoke, completion }: Call): Addition {
  return { invoke, completion, amount: asDecimal(invoke.value) };
}

/** The sums that a read may return, and the additions that lead to them. */
export interface Tally {
  readonly read: Answered;
  readonly start: Answered | Decimal;
  /** Additions that lie wholly between `start` and `read`. */
  readonly certain: readonly Addition[];
  /** Additions that overlap one of the two, or have an unknown outcome. */
  readonly possible: readonly Addition[];
  readonly failed: readonly Addition[];
  readonly least: Decimal;
  readonly most: Decimal;
}

const totalOf = (adds: readonly Addition[]): Decimal =>
  adds.reduce<Decimal>((sum, { amount }) => plus(sum, amount), 0);
const valueOf = (read: Answered | Decimal): Decimal =>
  typeof read === 'object' ? asDecimal(read.completion.value) : read;
const durationOf = (call: Call): number => lastTimeOf(call) - call.invoke.time;

/** The least and the most that any subset of these additions adds. */
const rangeOf = (adds: readonly Addition[]): [least: Decimal, most: Decimal] => [
  totalOf(adds.filter(({ amount }) => compare(amount, 0) < 0)),
  totalOf(adds.filter(({ amount }) => compare(amount, 0) > 0)),
];

const describeCertain = (adds: readonly Addition[]): string =>
  `${plural(adds.length, 'operation')} added ${totalOf(adds)}`;
const describePossible = (adds: readonly Addition[]): string =>
  `${plural(adds.length, 'operation')} may have added ${rangeOf(adds).join(' to ')}`;

/** @param start a read that ended before `read` began, or the initial value */
export function tallyOf(read: Answered, start: Answered | Decimal, adds: readonly Addition[]): Tally {
  const startInvoked = isDecimal(start) ? -1 : start.invoke.index;
  const startReturned = isDecimal(start) ? -1 : returnOf(start);
  const relevant = adds.filter((add) => returnOf(add) > startInvoked && add.invoke.index < returnOf(read));
  const {
    certain = [],
    possible = [],
    failed = [],
  } = Object.groupBy(relevant, (add) => {
    if (add.completion?.type === 'fail') return 'failed';
    return add.invoke.index > startReturned && returnOf(add) < read.invoke.index ? 'certain' : 'possible';
  });
  const sum = plus(valueOf(start), totalOf(certain));
  const [least, most] = rangeOf(possible).map((change) => plus(sum, change));
  return { read, start, certain, possible, failed, least, most };
}

/** The bound that the read breaks, such as `at most 41`. */
export function brokenBound({ read, least, most }: Tally): string | undefined {
  if (compare(valueOf(read), most) > 0) return `at most ${most}`;
  return compare(valueOf(read), least) < 0 ? `at least ${least}` : undefined;
}

/** The additions that best explain a sum that is too high, the likeliest first. */
function findSuspects({ certain, possible, failed }: Tally, lastRight: Answered | undefined): Addition[] {
  const durations = new Float64Array(certain.map(durationOf)).sort();
  const medianNs = durations.at(Math.floor((durations.length - 1) / 2)) ?? 0;
  const isRecent = (add: Addition): boolean =>
    (add.completion?.index ?? Infinity) > (lastRight?.invoke.index ?? -1);
  const mayBeResent = (add: Addition): boolean =>
    returnOf(add) === Infinity || durationOf(add) > SLOW_FACTOR * medianNs;
  const slowestFirst = (adds: readonly Addition[]): Addition[] =>
    adds.filter(({ amount }) => compare(amount, 0) > 0).sort((a, b) => durationOf(b) - durationOf(a));
  const sent = slowestFirst([...certain, ...possible]);
  const resent = sent.filter(mayBeResent);
  if (resent.some(isRecent)) return resent.filter(isRecent).slice(0, NAMED_MAX);
  // No addition is both recent and slow. Name one that failed, one that was slow, and then the recent ones.
  const recentFailures = slowestFirst(failed).filter(isRecent);
  const suspects = new Set([...recentFailures.slice(0, 1), ...resent.slice(0, 1), ...sent.filter(isRecent)]);
  return [...suspects].slice(0, NAMED_MAX);
}

function suspectWords(add: Addition): string {
  const { invoke, completion } = add;
  const unsuccessful = completion?.type === 'fail' ? 'failed, so it must have no effect' : 'got no response';
  const outcome = completion?.type === 'ok' ? `took ${spanWords(durationOf(add))}` : unsuccessful;
  return `${operationWords(invoke.f, invoke.value, null)} at operation ${invoke.index} (${outcome})`;
}

/** One bar for the certain additions that are not drawn, and one for the possible ones. */
function drawOtherAdditions({ read, certain, possible }: Tally, named: readonly Addition[]): Lane[] {
  const bar = (adds: readonly Addition[], words: (rest: readonly Addition[]) => string): Mark[] => {
    const rest = adds.filter((add) => !named.includes(add));
    if (rest.length === 0) return [];
    const lastEnd = rest.reduce((last, add) => Math.max(last, lastTimeOf(add)), 0);
    const to = Math.min(read.completion.time, lastEnd);
    return [{ from: rest[0].invoke.time, to, label: words(rest), look: 'state' }];
  };
  const marks = [...bar(certain, describeCertain), ...bar(possible, describePossible)];
  return marks.length === 0 ? [] : [{ name: 'others', marks }];
}

/** @param lastRight the last read before the wrong one that was not too high */
export function explainSum(
  tally: Tally,
  lastRight?: Answered,
): Pick<Problem, 'explanation' | 'operations' | 'figures'> {
  const { read, start, certain, possible, most } = tally;
  const suspects = compare(valueOf(read), most) > 0 ? findSuspects(tally, lastRight) : [];
  const named = suspects.length > 0 ? suspects : certain.slice(-NAMED_MAX);
  const calls = [...(isDecimal(start) ? [] : [start]), ...named, read];
  const lanes = processLanes(calls, (call) => {
    const question = call.completion?.type === 'fail' ? ' (counted?)' : ' (counted twice?)';
    const mark = callMark(call, call === read);
    return suspects.some((add) => add === call) ? { ...mark, label: mark.label + question } : mark;
  });
  const origin = isDecimal(start)
    ? `The counter began at ${start}`
    : `An earlier read returned ${valueOf(start)}`;
  const changes: string[] = [];
  if (certain.length > 0) changes.push(describeCertain(certain));
  if (possible.length > 0) changes.push(describePossible(possible));
  const title = `${origin}. Then ${changes.join(', and ') || 'nothing was added'}.`;
  const twice =
    suspects.length === 0
      ? ''
      : ` Additions that may have been applied once too often: ${formatList(suspects.map(suspectWords))}.`;
  return {
    explanation: `${title} But the read at operation ${read.invoke.index} returned ${valueOf(read)}.${twice}`,
    operations: entriesOf(calls),
    figures: [{ shape: 'lanes', title, lanes: [...drawOtherAdditions(tally, named), ...lanes] }],
  };
}
