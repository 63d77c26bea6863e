/** The wording that all reports share, so that two of them never contradict each other. */
import { formatCount, plural } from '../harness/base/words.ts';
import { describeFaultCount } from '../harness/store/fault-count.ts';
import type { RunModel } from '../harness/store/run-model.ts';
import { readEffect } from '../harness/store/fault-record.ts';
import type { Validity } from '../harness/history/checker.ts';
import { findRunTraits } from '../harness/history/external/run-traits.ts';
import {
  decides,
  type CheckResult,
  type ClaimResult,
  type EarlyStop,
  type FaultRecord,
  type Hold,
  type RunResults,
  type TestPlan,
} from '../harness/store/results.ts';
import { formatDuration, NANOS_PER_MS, NANOS_PER_SECOND } from '../harness/base/time.ts';

/** The last operation of a whole run may come a little before its time limit. */
const WHOLE_RUN_SHARE = 0.9;

export interface VerdictWords {
  readonly word: 'PASS' | 'FAIL' | 'UNKNOWN';
  readonly meaning: string;
  readonly exitCode: number;
}

const VERDICTS: Readonly<Record<`${Validity}`, VerdictWords>> = {
  true: { word: 'PASS', meaning: 'No claim that this run tested was violated.', exitCode: 0 },
  false: { word: 'FAIL', meaning: 'The system under test behaved incorrectly.', exitCode: 1 },
  unknown: { word: 'UNKNOWN', meaning: 'This run is inconclusive. It is not a pass.', exitCode: 2 },
};

export function verdictWords(valid: Validity): VerdictWords {
  return VERDICTS[`${valid}`];
}

/** `raft`, `etcd with batch=10`, `raft, variant local-reads (wrong on purpose)`. */
export function targetWords(plan: Pick<TestPlan, 'targetName' | 'variant' | 'mistake' | 'param'>): string {
  const name = plan.param === undefined ? plan.targetName : `${plan.targetName} with ${plan.param}`;
  if (plan.variant === undefined) return name;
  return `${name}, variant ${plan.variant}${plan.mistake === undefined ? '' : ' (wrong on purpose)'}`;
}

/** `workload kv, 5 nodes on docker, 10 clients, 30.0 s, seed 1`. */
export function setupWords(plan: TestPlan, results: Pick<RunResults, 'stopped' | 'durationNs'>): string {
  const search = findRunTraits(plan).search?.describeSettings(plan);
  if (search !== undefined) return [...search.facts, `budget ${formatDuration(search.budgetMs)}`].join(', ');
  return [
    `workload ${plan.workload}`,
    `${plural(plan.nodes.length, 'node')} on ${plan.runtime}`,
    plural(plan.concurrency, 'client'),
    describeLength(plan, results),
    `seed ${plan.seed}`,
  ].join(', ');
}

/** The time limit, or `2.0 s of 10.0 s` for a run that ended before it. */
function describeLength(
  { timeLimitMs }: TestPlan,
  { stopped, durationNs }: Pick<RunResults, 'stopped' | 'durationNs'>,
): string {
  const ranMs = (stopped?.time ?? durationNs) / NANOS_PER_MS;
  const isShort = ranMs < (stopped === undefined ? WHOLE_RUN_SHARE : 1) * timeLimitMs;
  const ran = formatDuration(ranMs);
  const limit = formatDuration(timeLimitMs);
  return isShort && ran !== limit ? `${ran} of ${limit}` : limit;
}

/** When and why a run stopped early: `at 3.2 s: key 7 fails the check "linearizable" up to index 412`. */
export function stoppedWords({ time, why }: EarlyStop): string {
  return `at ${formatDuration(time / NANOS_PER_MS)}: ${why}`;
}

/** `['2,551 ok', '372 fail', '69 info']`. */
export function outcomeWords({ ok, fail, info }: RunResults['counts'][string]): string[] {
  return [`${formatCount(ok)} ok`, `${formatCount(fail)} fail`, `${formatCount(info)} info`];
}

/** `526 operations (481 ok, 45 fail, 0 info), 10 faults`. */
export function describeCounts({ operations, faults }: RunModel): string {
  const outcomes = outcomeWords(operations).join(', ');
  return `${plural(operations.all, 'operation')} (${outcomes}), ${describeFaultCount(faults)}`;
}

/** What precedes the sentence about a failure. Empty unless that is about the shrunk run. */
export function describeSource({ isSentenceShrunk }: Pick<RunModel, 'isSentenceShrunk'>): string {
  return isSentenceShrunk ? 'In the shrunk run: ' : '';
}

export function confirmationWords({ confirmed, masked }: FaultRecord): 'yes' | 'no' | 'masked' {
  if (confirmed) return 'yes';
  return masked === true ? 'masked' : 'no';
}

/** Empty if no node was seen to lead. */
export function describeLeaderChanges(count: number | undefined): string[] {
  if (count === undefined) return [];
  return [
    count === 0 ? 'no change of leader, so no failover was tested' : `${plural(count, 'change')} of leader`,
  ];
}

/** A hold keeps a fault active until the other nodes have taken over, or until a time limit. */
function describeHold({ isReached, waitedMs, leader, successor }: Hold): string {
  const waited = formatDuration(waitedMs);
  if (!isReached) return `and no other node took over within ${waited}`;
  return leader === undefined || successor === undefined
    ? `until the other nodes served, after ${waited}`
    : `until ${successor} took over from ${leader}, after ${waited}`;
}

/** The fault with its trigger, and how the runtime injected it: `n3 killed, at a new leader`; `native: SIGKILL`. */
export function faultWords({ description, trigger, hold, way }: FaultRecord): {
  readonly done: string;
  readonly how: string;
} {
  return {
    done: [description, trigger, hold && describeHold(hold)].filter(Boolean).join(', '),
    how: way === undefined ? 'not recorded' : `${way.means}: ${way.how}`,
  };
}

type LostBytes = NonNullable<FaultRecord['lostBytes']>[number];

/** A sentence for each range of bytes that the fault has destroyed. Torn writes come first, as the likelier cause. */
export function describeLostBytes(fault: FaultRecord, most: number): string[] {
  const { lostBytes = [] } = fault;
  const subject = `The ${readEffect(fault).by ?? 'crash'}`;
  const isTorn = ({ kept, zeros }: LostBytes): boolean => kept !== undefined || zeros !== undefined;
  const sentences = lostBytes
    .toSorted((a, b) => Number(isTorn(b)) - Number(isTorn(a)))
    .map((lost) => `${subject} ${describeLoss(lost)}.`);
  const rest =
    sentences.length > most ? [`It dropped ${plural(sentences.length - most, 'more range')} of bytes.`] : [];
  return [...sentences.slice(0, most), ...rest];
}

function describeLoss({ node, file, offset, length, kept, zeros }: LostBytes): string {
  const bytes = (from: number, count: number): string =>
    count === 1 ? `byte ${from}` : `bytes ${from} to ${from + count - 1}`;
  const dropped = bytes(offset, length);
  const place = `"${file}" on ${node}`;
  const empty = zeros === undefined ? '' : ` (${zeros} read as zeros)`;
  if (kept === undefined) return `dropped the unsynced ${dropped} of ${place}${empty}`;
  return `tore a write to ${place}: it kept ${bytes(offset - kept, kept)}, and dropped ${dropped}${empty}`;
}

/** Whether the check counts for the run's verdict. It does not if its claims apply only under other faults. */
export function isDecisive(check: CheckResult, results: RunResults): boolean {
  return decides(check.checker, results.claims);
}

export interface ClaimWords {
  readonly word: 'PASS' | 'FAIL' | 'UNKNOWN' | 'NOT TESTED' | 'NOT CLAIMED';
  /** Whether the claim's verdict counts for the run. */
  readonly decides: boolean;
  /** Why the verdict does not count, or why there is none; empty otherwise. */
  readonly note: string;
}

export function claimWords({ valid, claimed, untested, why, under }: ClaimResult): ClaimWords {
  if (untested === true)
    return { word: 'NOT TESTED', decides: false, note: why ?? 'no client operation succeeded' };
  if (claimed === 'yes')
    return { word: verdictWords(valid).word, decides: true, note: why ?? describeUnder(under) };
  const seen = { true: 'it held', false: 'it did not hold', unknown: 'its result is unknown' }[`${valid}`];
  return { word: 'NOT CLAIMED', decides: false, note: `not claimed under these faults; ${seen}` };
}

export function quoteClaims(names: readonly string[]): string {
  return names.map((name) => `"${name}"`).join(', ');
}

/** The faults under which a claim held. Empty if they are not known. */
export function describeUnder(families: readonly string[] | undefined): string {
  if (families === undefined) return '';
  return families.length === 0 ? 'without faults' : `under ${families.join(', ')}`;
}

/** Violated claims come first, then unknown ones, then those that held. Claims that do not count come last. */
export function claimsInOrder({ claims }: Pick<RunResults, 'claims'>): ClaimResult[] {
  const order = [false, 'unknown', true];
  const rank = (claim: ClaimResult): number =>
    order.indexOf(claim.valid) + (claimWords(claim).decides ? 0 : order.length);
  return claims.toSorted((left, right) => rank(left) - rank(right));
}

export function seconds(nanos: number): string {
  return `${(nanos / NANOS_PER_SECOND).toFixed(3)} s`;
}

/** Shortens the text to `room` characters, after a whole word if one fits. An ellipsis marks the cut. */
export function cut(text: string, room: number): string {
  if (text.length <= room) return text;
  const space = text.lastIndexOf(' ', room - 2);
  return `${text.slice(0, space > room / 2 ? space + 1 : Math.max(0, room - 1))}…`;
}
