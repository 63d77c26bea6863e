/** Says which findings have one cause, so that reports can show them together. It excuses none of them. */
import type { JudgedAnomaly } from '../judge/evidence.ts';
import { LEAKED_TRANSACTION } from '../judge/leak.ts';

/** An anomaly, with where it has shown. */
export interface Sighting {
  readonly anomaly: JudgedAnomaly;
  /** The lists of requests that have shown it. */
  readonly pairs: Map<string, readonly string[]>;
  /** The name of the anomaly that has led its first trial. Absent once it has led a trial itself. */
  follows: string | undefined;
  /** Whether its first trial had a fault. A race of the same request with its own job has another cause. */
  readonly isOfFault?: boolean;
}

export const nameAnomaly = ({ severity, kind, origin }: JudgedAnomaly): string =>
  [severity, kind, origin].join('\n');
export const isFailure = ({ anomaly }: Sighting): boolean => anomaly.severity === 'failure';
export const isLeak = ({ anomaly }: Sighting): boolean => anomaly.kind === LEAKED_TRANSACTION;
const listRequests = ({ pairs }: Sighting): Set<string> => new Set([...pairs.values()].flat());

/**
 * The sighting itself, unless it follows from an earlier or a graver sighting.
 *
 * @param sightings in the order in which they came, with this sighting
 */
export function findCause(sighting: Sighting, sightings: readonly Sighting[]): Sighting {
  const ranked = sightings.toSorted((a, b) => rank(a) - rank(b));
  const earlier = ranked.slice(0, ranked.indexOf(sighting)).filter((other) => mayShareCause(other, sighting));
  const cause =
    earlier.find(({ anomaly }) => nameAnomaly(anomaly) === sighting.follows) ??
    earlier.find((other) => showsInSamePairs(other, sighting)) ??
    earlier.find((other) => sharesStaleRead(other, sighting)) ??
    earlier.find((other) => showsSameParts(other, sighting));
  return cause === undefined ? sighting : findCause(cause, sightings);
}

/** Different errors of the database have different fixes, and so has a leak, even if the same pairs show them. */
function mayShareCause(...sightings: Sighting[]): boolean {
  if (sightings.some(isLeak)) return false;
  return new Set(sightings.flatMap(({ anomaly }) => anomaly.errorCode ?? [])).size < 2;
}

/** Wrong data tells more about a race than a response does, unless no request reads that data. */
function rank(sighting: Sighting): number {
  const { follows, anomaly } = sighting;
  const weaknesses = [
    !isFailure(sighting),
    follows !== undefined,
    anomaly.isUnread === true,
    anomaly.kind === 'unexplained success',
  ];
  return weaknesses.reduce((total, isWeak) => 2 * total + Number(isWeak), 0);
}

/** A race in a common table shows in the pairs of other races too, so a failure that leads needs all its pairs. */
function showsInSamePairs(cause: Sighting, effect: Sighting): boolean {
  if (cause.isOfFault !== effect.isOfFault) return false;
  const leads = effect.follows === undefined && isFailure(effect);
  if (leads && cause.pairs.size !== effect.pairs.size) return false;
  return [...effect.pairs.keys()].every((pair) => cause.pairs.has(pair));
}

/** One missing lock spoils other data with each partner. Unrelated requests may share a query, but not a bug. */
function sharesStaleRead(cause: Sighting, effect: Sighting): boolean {
  const name = cause.anomaly.decidedBy?.name;
  if (name === undefined || name !== effect.anomaly.decidedBy?.name) return false;
  return !listRequests(cause).isDisjointFrom(listRequests(effect));
}

/** A race has stopped a request halfway, as a broken connection does. */
function showsSameParts(cause: Sighting, { anomaly }: Sighting): boolean {
  return (
    cause.anomaly.kind === 'partial commit' &&
    anomaly.kind === 'commits in parts' &&
    listRequests(cause).has(anomaly.origin)
  );
}
