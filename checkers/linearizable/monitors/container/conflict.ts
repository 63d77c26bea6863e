/**
 * Reduces a contradiction between calls on a queue, stack or priority queue to a few calls that show it. The
 * reduction leaves out whole elements: the insert together with the remove and the peeks. Leaving out only a remove
 * could create a contradiction that the history does not have.
 *
 * This is exact, because these objects have a property in common: take a linearization, remove all calls on one
 * element, and the rest is a linearization of the remaining calls. So if some elements contradict each other by
 * themselves, the whole history is not linearizable.
 */
import { formatList } from '../../../../harness/base/words.ts';
import { show } from '../../../../harness/history/words.ts';
import { invalid, type MonitorVerdict } from '../monitor.ts';
import type { Contents } from './contents.ts';
import { pickContents } from './picking.ts';

export interface Contradiction {
  readonly elements: readonly number[];
  readonly sightings: readonly number[];
  /** The crashed removes that had begun, but are not enough to resolve the contradiction. */
  readonly crashedRemoves: readonly number[];
  readonly reason: string;
}

/** Looks for a contradiction; undefined if the contents are linearizable. */
export type Contradicts = (contents: Contents) => Contradiction | undefined;

/** The values of the elements in words: `1, 2 and 3`. */
export function namesOf({ calls, elements }: Contents, selected: readonly number[]): string {
  return formatList(selected.map((element) => show(calls.values.at(elements.value[element]))));
}

export function minimizedVerdict(
  contents: Contents,
  core: Contradiction,
  contradicts: Contradicts,
): MonitorVerdict {
  const { elements, sightings } = smallestCore(contents, core, contradicts);
  const { crashedRemoves, reason } = contradicts(pickContents(contents, elements, sightings)) ?? core;
  const calls = [
    ...elements.flatMap((element) => [contents.elements.insert[element], contents.elements.remove[element]]),
    ...sightings.map((sighting) => contents.sightings.call[sighting]),
    ...crashedRemoves.map((crashedRemove) => contents.crashedRemoves.call[crashedRemove]),
  ];
  return invalid(calls, reason);
}

export function smallestCore(
  contents: Contents,
  core: Pick<Contradiction, 'elements' | 'sightings'>,
  contradicts: Contradicts,
): Pick<Contradiction, 'elements' | 'sightings'> {
  const fails = (elements: readonly number[], sightings: readonly number[]): boolean =>
    contradicts(pickContents(contents, elements, sightings)) !== undefined;
  const decisive = decisiveSightings(contents, new Set(core.elements));
  const candidates = [...new Set([...core.sightings, ...decisive])].sort((a, b) => a - b);
  const elements = minimizeFailing([...new Set(core.elements)], (kept) => fails(kept, candidates));
  return { elements, sightings: minimizeFailing(candidates, (kept) => fails(elements, kept)) };
}

/** For each element, the sightings that narrow its windows: the first to end, and the last to begin. */
function decisiveSightings({ sightings }: Contents, elements: ReadonlySet<number>): number[] {
  const earliest = new Map<number, number>();
  const latest = new Map<number, number>();
  for (let sighting = 0; sighting < sightings.length; sighting++) {
    const element = sightings.element[sighting];
    if (!elements.has(element)) continue;
    const ended = sightings.last[earliest.get(element) ?? sighting];
    if (sightings.last[sighting] <= ended) earliest.set(element, sighting);
    const began = sightings.first[latest.get(element) ?? sighting];
    if (sightings.first[sighting] >= began) latest.set(element, sighting);
  }
  return [...earliest.values(), ...latest.values()];
}

/** Delta debugging: leaves out ever smaller groups of items while the rest still fails. */
export function minimizeFailing(
  items: readonly number[],
  fails: (kept: readonly number[]) => boolean,
  triesMax = Infinity,
): readonly number[] {
  let kept = items;
  let tries = 0;
  let size = Math.ceil(kept.length / 2);
  while (size > 0) {
    for (let start = 0; start < kept.length && tries < triesMax; tries++) {
      const rest = kept.toSpliced(start, size);
      if (fails(rest)) kept = rest;
      else start += size;
    }
    size = size === 1 ? 0 : Math.ceil(size / 2);
  }
  return kept;
}
