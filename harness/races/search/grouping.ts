/**
 * Decides which findings come from one bug, so that reports can show them together, as when a voucher that is redeemed
 * twice gives findings for `voucher` and for `audit_log`. Each finding still counts for the verdict.
 */
import type { JudgedAnomaly } from '../judge/evidence.ts';
import { LEAKED_TRANSACTION } from '../judge/leak.ts';
import { UNEXPLAINED_SUCCESS } from '../judge/unexplained-success.ts';

/** An anomaly, such as a lost update, with the circumstances in which the search has seen it. */
export interface Sighting {
  readonly anomaly: JudgedAnomaly;
  /** The pairs, or single requests, that have shown the anomaly. The key is `toRequestsKey`. */
  readonly pairs: Map<string, readonly string[]>;
  /**
   * One run can show several anomalies, and the judge ranks the likeliest cause first. If this anomaly has never ranked
   * first, this is the `nameAnomaly` of the anomaly that did, in the first run that showed both. Otherwise undefined.
   */
  outrankedBy: string | undefined;
  /** Whether the anomaly was first seen after an injected fault, and not in a race. */
  readonly isFromFault?: boolean;
}

/** Anomalies with the same name are one finding. */
export function nameAnomaly({ severity, kind, origin }: JudgedAnomaly): string {
  return [severity, kind, origin].join('\n');
}

export const isFailure = ({ anomaly }: Sighting): boolean => anomaly.severity === 'failure';
export const isLeak = ({ anomaly }: Sighting): boolean => anomaly.kind === LEAKED_TRANSACTION;

/**
 * Returns the root cause of the sighting, which may be the sighting itself. The sightings are ranked by how much they
 * look like a cause, and only a sighting of a higher rank can be the cause. So the recursion ends.
 *
 * @param sightings all sightings including `sighting`, in the order in which they were first seen
 */
export function findCause(sighting: Sighting, sightings: readonly Sighting[]): Sighting {
  const ranked = sightings.toSorted(compareCausesFirst);
  const candidates = ranked
    .slice(0, ranked.indexOf(sighting))
    .filter((candidate) => mayShareCause(candidate, sighting));
  // Four kinds of evidence for a common bug, from the strongest to the weakest.
  const cause =
    candidates.find(({ anomaly }) => nameAnomaly(anomaly) === sighting.outrankedBy) ??
    candidates.find((candidate) => showsInSamePairs(candidate, sighting)) ??
    candidates.find((candidate) => sharesStaleRead(candidate, sighting)) ??
    candidates.find((candidate) => stopsSameRequestHalfway(candidate, sighting));
  return cause === undefined ? sighting : findCause(cause, sightings);
}

/** The signs that a sighting is a consequence and not a cause, from the strongest sign to the weakest. */
const SIGNS_OF_CONSEQUENCE: readonly ((sighting: Sighting) => boolean)[] = [
  (sighting) => !isFailure(sighting),
  ({ outrankedBy }) => outrankedBy !== undefined,
  // Data that no request reads, such as a log, only records what went wrong elsewhere.
  ({ anomaly }) => anomaly.isUnread === true,
  // Wrong data tells more about a race than a wrong response does.
  ({ anomaly }) => anomaly.kind === UNEXPLAINED_SUCCESS,
];

function compareCausesFirst(a: Sighting, b: Sighting): number {
  const decidingSign = SIGNS_OF_CONSEQUENCE.find((hasSign) => hasSign(a) !== hasSign(b));
  if (decidingSign === undefined) return 0;
  return decidingSign(a) ? 1 : -1;
}

/** A leaked transaction needs its own fix, and so does each database error, even if the same pairs show them. */
function mayShareCause(a: Sighting, b: Sighting): boolean {
  if (isLeak(a) || isLeak(b)) return false;
  const haveErrorCodes = a.anomaly.errorCode !== undefined && b.anomaly.errorCode !== undefined;
  return !haveErrorCodes || a.anomaly.errorCode === b.anomaly.errorCode;
}

/** Whether every pair that shows the effect also shows the cause. */
function showsInSamePairs(cause: Sighting, effect: Sighting): boolean {
  // A request that mishandles a fault and also races with its own job has two bugs.
  if (cause.isFromFault !== effect.isFromFault) return false;
  // A race in a table that many requests write also shows in the pairs of unrelated races. So if the effect is a
  // failure that has ranked first in some run, a superset of its pairs is not enough, and the pairs must be equal.
  const needsEqualPairs = effect.outrankedBy === undefined && isFailure(effect);
  if (needsEqualPairs && cause.pairs.size !== effect.pairs.size) return false;
  return [...effect.pairs.keys()].every((pair) => cause.pairs.has(pair));
}

/**
 * Whether both sightings blame the same outdated read. One missing lock can damage different data with each partner.
 * The sightings must also have a request in common, because unrelated requests may send the same query.
 */
function sharesStaleRead(cause: Sighting, effect: Sighting): boolean {
  const statementName = cause.anomaly.decidedBy?.name;
  if (statementName === undefined || statementName !== effect.anomaly.decidedBy?.name) return false;
  return !collectRequests(cause).isDisjointFrom(collectRequests(effect));
}

/** Whether a request leaves a part of its writes both in a race and after a fault. One transaction would fix both. */
function stopsSameRequestHalfway(cause: Sighting, effect: Sighting): boolean {
  if (cause.anomaly.kind !== 'partial commit' || effect.anomaly.kind !== 'commits in parts') return false;
  // The origin of `commits in parts` is the name of the request.
  return collectRequests(cause).has(effect.anomaly.origin);
}

function collectRequests({ pairs }: Sighting): Set<string> {
  return new Set([...pairs.values()].flat());
}
