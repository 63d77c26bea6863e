/**
 * A context says which versions of a key a client has seen. A write replaces these versions, and inherits the dots that
 * they had replaced, because some owner may still hold those versions. Inherited dots would pile up forever. So each
 * has the era in which it was replaced, and is dropped once the replacement has reached every node (rounds.ts).
 */
import { dotsOf, eraOf, union, type Dots } from './dots.ts';
import { isForgettable, type Version } from './versions.ts';

export type Seen = {
  readonly seen: Dots;
  /** For each coordinator in `seen`, the last era in which one of its dots was replaced. Absent if a dot is live. */
  readonly replacedIn: Version['replacedIn'];
};

export const NOTHING_SEEN: Seen = { seen: {}, replacedIn: {} };

export function seenAfter(before: Seen, versions: readonly Version[]): Seen {
  const parts = versions.flatMap(({ dot, past, replacedIn }): Seen[] => [
    { seen: past, replacedIn },
    { seen: dotsOf(dot), replacedIn: {} },
  ]);
  parts.push(before);
  // The era Infinity stands for a dot that is not replaced yet. It wins every maximum, and is left out at the end.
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

/** The number of ranges that belong to this era. Each gap and each restart of a coordinator adds one. */
export function rangesIn(era: number, dots: Dots): number {
  const inEra = Object.entries(dots).filter(([name]) => eraOf(name) === era);
  return inEra.reduce((sum, [, ranges]) => sum + ranges.length, 0);
}
