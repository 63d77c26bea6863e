/** Applies `--only` and `--shard` to the pairs of each starting state. */
import { UsageError, didYouMean } from '../../base/errors.ts';
import { fnv1a } from '../../base/fnv.ts';
import { toRoute } from '../../databases/route.ts';
import type { RaceSettings } from '../../history/external/races.ts';
import { type Pair, type StartingState, namePair } from './starting-state.ts';

/** What is tried from one starting state. */
export interface Selection {
  readonly state: StartingState;
  readonly pairs: readonly Pair[];
  /** The requests that meet faults. One state is enough for each. */
  readonly singles: readonly string[];
}

export function selectTrials(state: StartingState, settings: RaceSettings): Selection {
  const names = state.recorded === undefined ? Object.keys(state.requests) : [state.recorded];
  // Tests get no faults, but the repro of a race with a request's own job names that request alone.
  const hasSingles = settings.tests === undefined || settings.only !== undefined;
  return {
    state,
    pairs: state.pairs.filter((pair) => isSelected(pair, settings)),
    singles: hasSingles ? names.filter((name) => isSelected([name], settings)) : [],
  };
}

export function isSelected(requests: readonly string[], { only, part }: RaceSettings): boolean {
  if (only?.some((given) => isNamed(requests, given)) === false) return false;
  // By a hash of the names, because the recordings of two shards need not agree in anything else.
  return part === undefined || (fnv1a(namePair(requests)) >>> 8) % part.count === part.index - 1;
}

/** Regressions and known failures may say `:id` for a route's part that is not plain words, such as `sendOTP`. */
export const toFormerName = (name: string): string => name.replace(/(?<=[A-Z] )\/\S*/, toRoute);

export function isNamed(requests: readonly string[], given: readonly string[]): boolean {
  const former = requests.map(toFormerName);
  if (requests[0] !== requests[1] && former[0] === former[1]) former[1] = `another ${former[1]}`;
  return [requests, former].map(namePair).includes(namePair(given));
}

/** Throws a UsageError if `only` names another request than these. */
export function assertKnown(known: readonly string[], { only, record, tests }: RaceSettings): void {
  const isKnown = (given: string): boolean =>
    known.flatMap((name) => [name, `another ${name}`]).some((name) => isNamed([name], [given]));
  const unknown = only?.flat().find((name) => !isKnown(name));
  if (unknown !== undefined && known.length > 0)
    throw new UsageError(
      `the ${(record ?? tests) === undefined ? 'target' : 'recording'} has no request "${unknown}"` +
        `${didYouMean(unknown, known)}; it has ${known.join(', ')}`,
    );
}
