/** Applies `--only` and `--shard` to the pairs of each starting state. */
import { UsageError, didYouMean } from '../base/errors.ts';
import { fnv1a } from '../base/fnv.ts';
import type { RaceSettings } from '../history/external/races.ts';
import type { Scene } from './requests.ts';
import { namePair } from './tally.ts';

/** What is tried from one starting state. */
export interface Selection {
  readonly scene: Scene;
  readonly pairs: Scene['pairs'];
  /** The requests whose connections are broken. One state is enough for each. */
  readonly breaks: readonly string[];
}

/** Leaves out the states from which nothing is tried. Throws a UsageError if `only` names an unknown request. */
export function selectTrials(scenes: readonly Scene[], { only, part, record }: RaceSettings): Selection[] {
  const known = [...new Set(scenes.flatMap(({ requests }) => Object.keys(requests)))];
  const unknown = only?.flat().find((name) => !known.includes(name));
  if (unknown !== undefined && known.length > 0)
    throw new UsageError(
      `the ${record === undefined ? 'target' : 'recording'} has no request "${unknown}"` +
        `${didYouMean(unknown, known)}; it has ${known.join(', ')}`,
    );
  const wanted = only && new Set(only.map(namePair));
  // By a hash of the names, because the recordings of two shards need not agree in anything else.
  const isSelected = (requests: readonly string[]): boolean =>
    wanted?.has(namePair(requests)) !== false &&
    (part === undefined || (fnv1a(namePair(requests)) >>> 8) % part.count === part.index - 1);
  const unbroken = new Set(known);
  return scenes.flatMap((scene) => {
    const names = scene.recorded === undefined ? Object.keys(scene.requests) : [scene.recorded];
    const breaks = names.filter((name) => isSelected([name]) && unbroken.delete(name));
    const pairs = scene.pairs.filter(isSelected);
    return pairs.length + breaks.length === 0 ? [] : { scene, pairs, breaks };
  });
}
