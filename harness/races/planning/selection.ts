/**
 * Decides which requests a search tests, according to `--only` and `--shard`. `--only pay,cancel` selects that pair,
 * and `--only pay` selects a single. Regressions use the same setting.
 */
import { UsageError, didYouMean } from '../../base/errors.ts';
import { fnv1a } from '../../base/fnv.ts';
import type { RaceSettings } from '../../history/external/races.ts';
import { type Pair, type StartingState, toRequestsKey } from './starting-state.ts';

/** The lowest bits of FNV-1a are poorly mixed: all pairs of a request with itself have the same last bit. */
const WEAK_HASH_BITS = 8;

/** What the search tests from one starting state. */
export interface Selection {
  readonly state: StartingState;
  readonly pairs: readonly Pair[];
  /** The requests that are tested by themselves: under faults, and against their own jobs. */
  readonly singles: readonly string[];
}

export function selectTrials(state: StartingState, settings: RaceSettings): Selection {
  // A recorded request appears in many states, but is tested by itself only in the state in which it was recorded.
  const names = state.recorded === undefined ? Object.keys(state.requests) : [state.recorded];
  // Inside the user's tests, no faults are injected. A single request is tested there only if `only` names it, as the
  // repro of a race between a request and its own job does.
  const testsSingles = settings.tests === undefined || settings.only !== undefined;
  return {
    state,
    pairs: state.pairs.filter((pair) => isSelected(pair, settings)),
    singles: testsSingles ? names.filter((name) => isSelected([name], settings)) : [],
  };
}

/** Whether the pair or single request passes `--only`, and belongs to this shard. */
export function isSelected(requests: readonly string[], { only, part }: RaceSettings): boolean {
  if (only !== undefined && !only.some((givenNames) => matchesGivenNames(requests, givenNames))) return false;
  if (part === undefined) return true;
  // `part` is the shard, counted from 1. Each shard makes its own recording, so shards can agree only on the names.
  const hash = fnv1a(toRequestsKey(requests)) >>> WEAK_HASH_BITS;
  return hash % part.count === part.index - 1;
}

/** Whether `givenNames` are the names of exactly these one or two requests, in any order. */
export function matchesGivenNames(requests: readonly string[], givenNames: readonly string[]): boolean {
  return toRequestsKey(givenNames) === toRequestsKey(requests);
}

/** Throws a UsageError if `--only` names a request that is not among `knownNames`, unless that list is empty. */
export function assertKnownRequests(
  knownNames: readonly string[],
  { only, record, tests }: RaceSettings,
): void {
  const acceptedNames = knownNames.flatMap((name) => [name, `another ${name}`]);
  const unknownName = only?.flat().find((name) => !acceptedNames.includes(name));
  if (unknownName === undefined || knownNames.length === 0) return;
  const source = (record ?? tests) === undefined ? 'target' : 'recording';
  throw new UsageError(
    `the ${source} has no request "${unknownName}"${didYouMean(unknownName, knownNames)}; ` +
      `it has ${knownNames.join(', ')}`,
  );
}
