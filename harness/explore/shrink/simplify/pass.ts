/**
 * The contract of a pass of shrinking. A pass knows one way in which a scenario can be simpler, and offers simpler
 * scenarios one after another, the boldest first. Most passes leave out ever smaller parts of a list (delta debugging:
 * Zeller and Hildebrandt, IEEE TSE 2002).
 */
import type { Abilities } from '../../../cluster/abilities.ts';
import type { FaultFamily } from '../../../cluster/fault.ts';
import type { Scenario } from '../../../run/repro/scenario.ts';
import type { RangesByWorkload } from '../../../run/target/search-options.ts';
import { isJsonObject, type Json } from '../../../base/json.ts';

/** Progress of a pass; empty at its beginning. */
export type Cursor = readonly number[];

/** A simpler scenario, and where the pass continues if shrinking accepts it: by default at its beginning. */
export interface Simplification {
  readonly scenario: Scenario;
  readonly cursor?: Cursor;
}

/** What the process runtime can do to the target. A repro with other faults cannot be replayed there. */
export interface Processes {
  readonly families: readonly FaultFamily[];
  readonly abilities: Abilities;
}

export interface Rules {
  /** Absent if the target cannot run as processes. */
  readonly processes?: Processes | undefined;
  /** All fault families, to find replacements for a fault. */
  readonly families: readonly FaultFamily[];
  /** Fewest nodes that the target supports. */
  readonly nodesMin: number;
  readonly ranges?: RangesByWorkload;
  /** The most parts into which a list is split. It is small at first, while runs are long. */
  readonly partsMax: number;
  /** How many operations the scenario's run has made beyond the listed ones, if that is known. */
  readonly finalOperations?: number;
  /** The workloads whose final phase polls devices. */
  readonly pollingWorkloads?: readonly string[];
}

/** Offers simpler scenarios, lazily. The caller skips an offer that is not simpler. */
export type Pass = (scenario: Scenario, from: Cursor, rules: Rules) => Iterable<Simplification>;

/** The list without one part, and where to continue if shrinking accepts it. */
export interface Shortened<T> {
  readonly kept: readonly T[];
  readonly cursor: Cursor;
}

/** The list without all elements, without either half, without each quarter, and so on down to single elements. */
export function* withoutParts<T>(
  items: readonly T[],
  from: Cursor,
  partsMax: number,
): Iterable<Shortened<T>> {
  const [first = items.length, begin = 0] = from;
  const least = Math.max(1, Math.ceil(items.length / partsMax));
  for (let size = first, at = begin; size >= least; size = Math.floor(size / 2), at = 0) {
    for (; at < items.length; at += size)
      yield { kept: [...items.slice(0, at), ...items.slice(at + size)], cursor: [size, at] };
  }
}

/** The value with each number changed, at any depth. */
export function mapNumbers(value: Json, change: (number: number) => number): Json {
  if (typeof value === 'number') return change(value);
  if (Array.isArray(value)) return value.map((item) => mapNumbers(item as Json, change));
  if (!isJsonObject(value)) return value;
  return Object.fromEntries(Object.entries(value).map(([name, field]) => [name, mapNumbers(field, change)]));
}
