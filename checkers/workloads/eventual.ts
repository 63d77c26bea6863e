/**
 * A set and a counter that are eventually consistent. Any `read` may be stale. When all updates and faults have ended,
 * and the nodes have had time to converge, each node gets a `final-read`, whose argument is the node's name. Every one
 * of these must be up to date. (`set` and `set-full` do not notice a node that no client reads.)
 */
import { compare, minus, plus, type Decimal } from '../../harness/base/decimal.ts';
import { NANOS_PER_MS } from '../../harness/base/time.ts';
import type { Json } from '../../harness/base/json.ts';
import type { CheckContext, Verdict } from '../../harness/history/checker.ts';
import type { Call } from '../../harness/history/operation.ts';
import { FINAL_READ } from '../../harness/history/words.ts';
import { formatList, plural } from '../../harness/base/words.ts';
import { blame } from '../common/blame.ts';
import { judgeWithBlankReads } from './blank-reads.ts';
import { additionsIn, COUNTING, numberIn } from './counter.ts';
import { answered, callsOf, hasAnswer, returnOf, unexpected, type Answered } from '../common/elements.ts';
import { FinalReads } from './final-reads.ts';
import { finding, undecided, verdictOn } from '../common/findings.ts';
import type { Rules, WorkloadChecker } from '../common/known-functions.ts';
import { perKey } from '../common/per-key.ts';
import { ADDS, addsIn, collectMembers, type Member } from './set-full.ts';
import { explainSum, tallyOf, type Addition } from '../common/sums.ts';

export { FINAL_READ };

/** Up to this range of sums, the possible sums are computed exactly. In a wider range, only the bounds are checked. */
const SUMS_MAX = 50_000;

/**
 * A pass needs a final read from every node that was asked for one, or that has a log and serves clients. `empty` is
 * the result of reading an empty object.
 */
function onEveryNode(
  { empty, ...rules }: Omit<Rules, 'judge'> & { readonly empty: Json },
  judge: (calls: readonly Call[], finals: readonly Answered[]) => Verdict,
): WorkloadChecker {
  const judgeNodes = (calls: readonly Call[], { logs, nodesWithoutClients = [] }: CheckContext): Verdict => {
    const finals = answered(calls, FINAL_READ);
    const verdict = judge(calls, finals);
    const unread = new Set([
      ...Object.keys(logs).filter((node) => !nodesWithoutClients.includes(node)),
      ...callsOf(calls, FINAL_READ).map(({ invoke }) => invoke.value),
    ]);
    for (const { invoke } of finals) unread.delete(invoke.value);
    if (verdict.valid === false || unread.size === 0) return verdict;
    const title = `No final read succeeded on ${formatList([...unread].map(String))}`;
    const why =
      'Only a final read on every node shows that the nodes have converged. Look at the errors of these reads.';
    return { ...verdict, ...undecided(title, why) };
  };
  return perKey({
    ...rules,
    judge: (calls, context) =>
      judgeWithBlankReads(calls, { f: FINAL_READ, empty }, (variant) => judgeNodes(variant, context)),
  });
}

const END_WITH_READS = `End the test with a ${FINAL_READ} on every node.`;

const isRead = ({ invoke: { f } }: Call): boolean => f === 'read' || f === FINAL_READ;

/** The time from the proof that an element is in the set to the last read that lacks it, as in Jepsen. */
function stableLatency(
  members: readonly Member[],
  latestFirst: readonly Answered[],
): { medianMs: number; maxMs: number } {
  const ms = members
    .map((member) => Math.floor((member.gap(latestFirst)?.ns ?? 0) / NANOS_PER_MS))
    .sort((a, b) => a - b);
  return { medianMs: ms[Math.floor(ms.length / 2)], maxMs: ms[ms.length - 1] };
}

const SET = {
  name: 'eventual-set',
  functions: [...ADDS, 'read', FINAL_READ],
  harmless: ['topology'],
  empty: [],
};

/** The stable latency needs frequent reads, and some workloads read only rarely in long runs. */
interface Timing {
  readonly operationsMax: number;
  /** Shown in place of the latency if the history has more operations. */
  readonly whyNot: string;
}

/** `eventual-set`, which gives no stable latency for a history of more than `operationsMax` operations. */
export function eventualSetTimed(timing?: Timing): WorkloadChecker {
  return onEveryNode(SET, (calls, finals) => judgeElements(calls, finals, timing));
}

/**
 * Checks an eventually consistent set, to which `add` or `broadcast` adds elements. Fails if a final read lacks an
 * element that was acknowledged or read before, or if any read shows one that was not added. A read may show an element
 * twice.
 */
export const eventualSet: WorkloadChecker = eventualSetTimed();

function judgeElements(calls: readonly Call[], finals: readonly Answered[], timing?: Timing): Verdict {
  const adds = addsIn(calls);
  const latestFirst = calls.filter(isRead).filter(hasAnswer).reverse();
  const elements = collectMembers(adds, latestFirst);
  const proved = elements.all().filter(({ proof }) => proof !== undefined);
  const lastFinal = finals.at(-1)?.completion.index ?? -1;
  const unexpectedMembers = elements.all().filter(({ unexpectedIn }) => unexpectedIn !== undefined);
  const verdict = verdictOn(
    `${plural(proved.length, 'element')}, ${plural(finals.length, 'final read')}`,
    [
      ...new FinalReads(elements, finals).findings(),
      finding('unexpected', unexpectedMembers, (member) => unexpected('Element', member)),
    ],
    { elements: proved.length },
    {
      judged: proved.filter(({ proof }) => returnOf(proof) <= lastFinal).length,
      what: 'elements',
      remedy: `At least one addition must succeed. ${END_WITH_READS}`,
    },
  );
  if (verdict.valid === false || proved.length === 0) return verdict;
  if (timing !== undefined && calls.length > timing.operationsMax)
    return {
      ...verdict,
      summary: `${verdict.summary} Stable latency: ${timing.whyNot}.`,
      details: { ...verdict.details, noStableLatency: timing.whyNot },
    };
  const latency = stableLatency(proved, latestFirst);
  return {
    ...verdict,
    summary: `${verdict.summary} Stable latency: median ${latency.medianMs} ms, maximum ${latency.maxMs} ms.`,
    details: { ...verdict.details, stableLatency: latency },
  };
}

/** The sums that a final read may show: all acknowledged additions, plus any of those with an unknown outcome. */
function possibleSums(adds: readonly Addition[]): { readonly words: string; has(sum: Decimal): boolean } {
  let least: Decimal = 0;
  let greatest: Decimal = 0;
  /** The sizes of the additions with an unknown outcome. NaN for one that a number cannot hold exactly. */
  const steps: number[] = [];
  for (const { amount, completion } of adds) {
    if (completion?.type === 'fail') continue;
    const isCertain = completion?.type === 'ok';
    if (isCertain || compare(amount, 0) < 0) least = plus(least, amount);
    if (isCertain || compare(amount, 0) > 0) greatest = plus(greatest, amount);
    if (!isCertain && amount !== 0) steps.push(typeof amount === 'number' ? Math.abs(amount) : NaN);
  }
  const isExact = compare(minus(greatest, least), SUMS_MAX) <= 0 && steps.every(Number.isInteger);
  // Subset sums: bit n is set if `least + n` is possible. Each uncertain addition may shift all sums by its size.
  const bits = isExact ? steps.reduce((sums, step) => sums | (sums << BigInt(step)), 1n) : 0n;
  const hasBit = (bit: Decimal): boolean => Number.isInteger(bit) && ((bits >> BigInt(bit)) & 1n) === 1n;
  return {
    words:
      least === greatest
        ? String(least)
        : `a sum from ${least} to ${greatest} that the additions can produce`,
    has: (sum) =>
      compare(sum, least) >= 0 && compare(sum, greatest) <= 0 && (!isExact || hasBit(minus(sum, least))),
  };
}

const COUNTER = {
  name: 'eventual-counter',
  functions: [...COUNTING, FINAL_READ],
  harmless: ['read'],
  empty: 0,
};

/**
 * Checks an eventually consistent counter. It takes `add`, which may be negative, `increment` and `decrement`. Fails if
 * a final read is not a possible sum.
 */
export const eventualCounter: WorkloadChecker = onEveryNode(COUNTER, (calls, finals) => {
  const adds = additionsIn(calls);
  const sums = possibleSums(adds);
  const wrong = finals
    .map((read) => ({ read, value: numberIn(read.completion.value, read.completion.index) }))
    .filter(({ value }) => !sums.has(value));
  const impossible = finding('impossible', wrong, ({ read, value }) => ({
    title: `Final read of ${value} was impossible`,
    ...explainSum(tallyOf(read, 0, adds)),
    ...blame('impossible sum', read, `returned ${value}, which is not the sum of the additions`),
    mismatch: { expected: sums.words, got: String(value) },
  }));
  const checked = `${plural(adds.length, 'addition')}, ${plural(finals.length, 'final read')}`;
  const examined = { judged: finals.length, what: 'final reads', remedy: END_WITH_READS };
  return verdictOn(checked, [impossible], { additions: adds.length }, examined);
});
