/**
 * Contexts: what a client has seen of a key. A write replaces these versions, and inherits what they had replaced,
 * because some owner may still hold that. Inherited dots would pile up for ever. So each carries the era in which it
 * was replaced, and is left out once that replacement has reached every node (rounds.ts).
 */
import { dotsOf, eraOf, union, type Dots } from './dots.ts';
import { isForgettable, type Version } from './versions.ts';

export type Seen = {
  readonly seen: Dots;
  /** For each coordinator in `seen`, the last era in which one of its dots was replaced. Absent if one is not yet. */
  readonly replacedIn: Version['replacedIn'];
};

export const NOTHING_SEEN: Seen = { seen: {}, replacedIn: {} };

/** What a client has seen once it has also read these versions. */
export function seenAfter(before: Seen, versions: readonly Version[]): Seen {
  const parts = versions.flatMap(({ dot, past, replacedIn }): Seen[] => [
    { seen: past, replacedIn },
    { seen: dotsOf(dot), replacedIn: {} },
  ]);
  parts.push(before);
  const eras = new Map<string, number>();
  for (const { seen, replacedIn } of parts) {
    for (const name in seen) {
      const { [name]: era = Infinity } = replacedIn;
      eras.set(name, Math.max(era, eras.get(name) ?? 0));
    }
  }
  return {
    seen: union(parts.map(({ seen }) => seen)),
    replacedIn: Object.fromEntries([...eras].filter(([, era]) => era < Infinity)),
  };
}

/** The past of a version that a client with this context writes in this era. */
export function pastIn(era: number, { seen, replacedIn }: Seen): Pick<Version, 'past' | 'replacedIn'> {
  const kept = Object.keys(seen)
    .map((name) => [name, Object.hasOwn(replacedIn, name) ? replacedIn[name] : era] as const)
    .filter(([, replaced]) => !isForgettable(replaced, era));
  return {
    past: Object.fromEntries(kept.map(([name]) => [name, seen[name]])),
    replacedIn: Object.fromEntries(kept),
  };
}

/** The number of ranges that this era has added to the dots, through gaps and through restarts. */
export function rangesIn(era: number, dots: Dots): number {
  return Object.entries(dots).reduce(
    (sum, [name, { length }]) => sum + (eraOf(name) === era ? length : 0),
    0,
  );
}
