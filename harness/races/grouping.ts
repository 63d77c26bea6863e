/** Says which findings have one cause, so that reports can show them together. It excuses none of them. */
import type { Anomaly } from '../history/external/races.ts';

/** An anomaly, with where it has shown. */
export interface Sighting {
  readonly anomaly: Anomaly;
  /** The lists of requests that have shown it. */
  readonly pairs: Map<string, readonly string[]>;
  /** The name of the anomaly that has led its first trial. Absent once it has led a trial itself. */
  follows: string | undefined;
  /** Whether its first trial had a fault. A race of the same request with its own job has another cause. */
  readonly isOfFault?: boolean;
}

export const nameAnomaly = ({ severity, kind, origin }: Anomaly): string =>
  [severity, kind, origin].join('\n');
export const isFailure = ({ anomaly }: Sighting): boolean => anomaly.severity === 'failure';

/**
 * The sighting itself, unless it follows from an earlier or a graver one.
 *
 * @param all in the order in which they came, with this one
 */
export function findCause(sighting: Sighting, all: readonly Sighting[]): Sighting {
  // Wrong data tells more about a race than a response does.
  const weigh = (one: Sighting): number =>
    (isFailure(one) ? 0 : 4) +
    (one.follows === undefined ? 0 : 2) +
    Number(one.anomaly.kind === 'unexplained success');
  const ranked = all.toSorted((a, b) => weigh(a) - weigh(b));
  const earlier = ranked.slice(0, ranked.indexOf(sighting));
  const cause =
    earlier.find(({ anomaly }) => nameAnomaly(anomaly) === sighting.follows) ??
    earlier.find((one) => one.isOfFault === sighting.isOfFault && showsInSamePairs(one, sighting)) ??
    earlier.find((one) => showsSameParts(one, sighting));
  return cause === undefined ? sighting : findCause(cause, all);
}

/** A race in a common table shows in the pairs of other races too, so a failure that leads needs all its pairs. */
function showsInSamePairs({ pairs }: Sighting, other: Sighting): boolean {
  const mayHaveMore = other.follows !== undefined || !isFailure(other);
  return (
    (mayHaveMore || pairs.size === other.pairs.size) &&
    [...other.pairs.keys()].every((pair) => pairs.has(pair))
  );
}

/** A race has stopped a request halfway, as a broken connection does. */
function showsSameParts({ anomaly, pairs }: Sighting, { anomaly: other }: Sighting): boolean {
  const isOfRequest = [...pairs.values()].some((requests) => requests.includes(other.origin));
  return anomaly.kind === 'partial commit' && other.kind === 'commits in parts' && isOfRequest;
}
