/**
 * Dots and sets of dots. A dot names one version of a key: the coordinator that made it, and a number that counts its
 * versions of that key (Preguiça and others, "Dotted Version Vectors: Logical Clocks for Optimistic Replication",
 * 2010).
 *
 * A plain version vector has one number for each coordinator, and so always means "this version and all before it".
 * Then a client that has seen the coordinator's fifth version and not its fourth could only claim to have seen both,
 * and its next write would silently delete the fourth. A set of dots says exactly what was seen. It is kept as ranges:
 * without gaps it is as short as a version vector, and gaps close as soon as the missing versions are seen.
 */
import { isJsonObject, type Json } from '../../harness/base/json.ts';

/** The name of a coordinator: its node, its incarnation, and the era unless that is 0. For example `n1.2.7`. */
const COORDINATOR = /^[^.]+\.\d+(\.\d+)?$/;

export type Dot = readonly [coordinator: string, count: number];

/** A range of consecutive version numbers, both ends included. */
export type Range = readonly [first: number, last: number];

/** The ranges of each coordinator, in ascending order and with gaps between them. */
export type Dots = Readonly<Record<string, readonly Range[]>>;

/** The name under which an incarnation, such as `n1.2`, makes versions in this era (rounds.ts). */
export function nameIn(era: number, incarnation: string): string {
  return era === 0 ? incarnation : `${incarnation}.${era}`;
}

export function eraOf(coordinator: string): number {
  return Number(coordinator.split('.').at(2) ?? 0);
}

export function has(dots: Dots, [coordinator, count]: Dot): boolean {
  const ranges = Object.hasOwn(dots, coordinator) ? dots[coordinator] : [];
  return ranges.some(([first, last]) => first <= count && count <= last);
}

export function dotsOf([coordinator, count]: Dot): Dots {
  return { [coordinator]: [[count, count]] };
}

export function union(sets: readonly Dots[]): Dots {
  // Plain loops, because every join of copies runs them.
  const all: Record<string, Range[]> = {};
  for (const dots of sets)
    for (const name in dots) for (const range of dots[name]) (all[name] ??= []).push(range);
  for (const name in all) if (all[name].length > 1) all[name] = joined(all[name]);
  return all;
}

function joined(ranges: readonly Range[]): Range[] {
  const result: Range[] = [];
  for (const [first, last] of ranges.toSorted(([a], [b]) => a - b)) {
    const before = result.at(-1);
    if (before === undefined || before[1] + 1 < first) result.push([first, last]);
    else result[result.length - 1] = [before[0], Math.max(before[1], last)];
  }
  return result;
}

export function isDots(value: Json): value is Dots {
  if (!isJsonObject(value)) return false;
  return Object.entries(value).every(
    ([coordinator, ranges]) =>
      COORDINATOR.test(coordinator) && Array.isArray(ranges) && ranges.every(isRange),
  );
}

function isRange(value: unknown): value is Range {
  if (!Array.isArray(value) || value.length !== 2) return false;
  const [first, last] = value as unknown[];
  return Number.isSafeInteger(first) && Number.isSafeInteger(last) && Number(first) <= Number(last);
}
