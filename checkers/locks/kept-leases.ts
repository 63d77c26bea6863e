/**
 * Leases that are kept alive. Each key is one lease, which is granted once.
 *
 * An acknowledged grant or renewal guarantees the time to live, counted from its invocation. A lease ended early only
 * if the response that says so arrived within that time. So a pause or a slow response can hide a violation, but never
 * causes a false one.
 *
 * A system may extend its leases whenever it fails over. So an abandoned lease is overdue only in the final phase, and
 * only time in which the system kept responding counts.
 */
import { NANOS_PER_MS, formatDuration } from '../../harness/base/time.ts';
import { plural, spanWords } from '../../harness/base/words.ts';
import type { Verdict } from '../../harness/history/checker.ts';
import type { Call } from '../../harness/history/operation.ts';
import type { Named } from '../../harness/history/tag.ts';
import { show } from '../../harness/history/words.ts';
import { earlierWords } from '../common/blame.ts';
import { byKey, trackGreatest } from '../common/calls.ts';
import { returnOf } from '../common/elements.ts';
import { undecided, verdictOn } from '../common/findings.ts';
import { type WorkloadChecker, workloadChecker } from '../common/known-functions.ts';
import { type Anomaly, explainByKind, isFinal, succeeded } from '../messages/verdict.ts';

const RULES = {
  'lease revoked early': 'A lease must last for its time to live after each acknowledged grant or renewal.',
  'lease came back': 'A lease that has ended must stay ended.',
  'lease never ended': 'A lease that nobody renews must end. If the system needs longer, raise `graceMs`.',
};
type Found = Anomaly<keyof typeof RULES>;

/** The share of the time to live that is required. Clocks differ in rate, and servers round their deadlines. */
const REQUIRED_SHARE = 0.95;
/** A longer time between two inspections counts as this much, because the machine may have stood still. */
const GAP_MS_MAX = 1000;

export interface LeaseTimes {
  readonly ttlMs: number;
  readonly graceMs: number;
}

/** Finds a lease that consecutive final inspections saw alive for longer than its time to live plus the grace time. */
function findOverdue(calls: readonly Call[], { ttlMs, graceMs }: LeaseTimes): Found | undefined {
  let streak: { readonly first: Call; lastNs: number; aliveMs: number } | undefined;
  for (const call of calls.filter(isFinal)) {
    const { time, key = null } = call.invoke;
    const isAlive = call.completion?.value === true;
    if (!isAlive) {
      streak = undefined;
      continue;
    }
    streak ??= { first: call, lastNs: time, aliveMs: 0 };
    streak.aliveMs += Math.min(GAP_MS_MAX, (time - streak.lastNs) / NANOS_PER_MS);
    streak.lastNs = time;
    if (streak.aliveMs <= ttlMs + graceMs) continue;
    const { first } = streak;
    const span = spanWords(time - first.invoke.time);
    const did = `found lease ${show(key)} alive after ${span} without renewals or faults`;
    return { kind: 'lease never ended', value: key, culprit: call, did, witnesses: [first] };
  }
  return undefined;
}

function judgeLease(
  calls: readonly Call[],
  times: LeaseTimes,
): { found: Found | undefined; judged: number; isOpen: boolean } {
  const grant = succeeded(calls, 'grant').at(0);
  if (grant === undefined) return { found: undefined, judged: 0, isOpen: false };
  const { key: value = null } = grant.invoke;
  const ttlNs = times.ttlMs * NANOS_PER_MS;
  const inspections = succeeded(calls, 'inspect')
    .filter(({ invoke }) => invoke.index > returnOf(grant))
    .sort((a, b) => a.invoke.index - b.invoke.index);
  const extensions = [grant, ...succeeded(calls, 'renew')].map((call) => ({ call }));
  const findLatest = trackGreatest(extensions, ({ call }) => call.invoke.time);
  let ended: Call | undefined;
  let found: Found | undefined;
  let judged = 0;
  for (const culprit of inspections) {
    const { invoke, completion } = culprit;
    const extension = findLatest(invoke.index)?.call ?? grant;
    const ageNs = completion.time - extension.invoke.time;
    const mustLive = ended === undefined && ageNs < REQUIRED_SHARE * ttlNs;
    // Only an inspection after the first time to live tests a renewal.
    if (mustLive && invoke.time > grant.completion.time + ttlNs) judged++;
    const isGone = completion.value === false;
    if (isGone) {
      ended ??= culprit;
      if (!mustLive) continue;
      const did =
        `found lease ${show(value)} gone ${spanWords(ageNs)} after it was ` +
        `${extension === grant ? 'granted' : 'renewed'} for ${formatDuration(times.ttlMs)}`;
      found = { kind: 'lease revoked early', value, culprit, did, witnesses: [extension] };
    } else if (ended !== undefined && returnOf(ended) < invoke.index) {
      const did = `found lease ${show(value)} alive, which had been gone ${earlierWords(ended, culprit)}`;
      found ??= { kind: 'lease came back', value, culprit, did, witnesses: [ended] };
    }
  }
  return { found: found ?? findOverdue(calls, times), judged, isOpen: ended === undefined };
}

/** Fails if a lease ends early, comes back, or never ends. `unknown` unless every lease was seen to end. */
export function keptLeases(times: LeaseTimes): WorkloadChecker & Named<'leases'> {
  const judge = (calls: readonly Call[]): Verdict => {
    const leases = byKey(calls).map((leaseCalls) => judgeLease(leaseCalls, times));
    const judged = leases.reduce((sum, lease) => sum + lease.judged, 0);
    const remedy = 'Run for several times `ttlMs`, and look at the errors of the operations.';
    const examined = { judged, what: 'inspections of renewed leases', remedy };
    const granted = succeeded(calls, 'grant').length;
    const open = leases.filter(({ isOpen }) => isOpen).length;
    const anomalies = leases.flatMap(({ found }) => found ?? []);
    const findings = explainByKind(anomalies, RULES);
    const checked = `${plural(granted, 'lease')}, with ${plural(judged, 'inspection')} that relied on a renewal`;
    const verdict = verdictOn(checked, findings, { granted, open }, examined);
    if (verdict.valid === false || open === 0) return verdict;
    const title = `The final operations did not see the end of ${plural(open, 'lease')}`;
    return { ...undecided(title, 'Look at their errors and latency.', verdict.details), examined };
  };
  const functions = ['grant', 'renew', 'inspect'];
  return workloadChecker({ name: 'leases', functions, prefixClosed: true, judge });
}
