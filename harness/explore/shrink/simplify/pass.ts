/**
 * The contract of a pass, and the helpers that passes share. A pass offers simpler scenarios one after another, the
 * largest simplification first. It runs nothing: the caller tries each offer, and accepts it if it still fails.
 *
 * Most passes leave out ever smaller parts of a list. That is delta debugging (Zeller and Hildebrandt, IEEE TSE 2002).
 */
import { type Json, isJsonObject } from '../../../base/json.ts';
import type { Abilities } from '../../../cluster/abilities.ts';
import type { FaultFamily } from '../../../cluster/fault.ts';
import type { Scenario } from '../../../repro/run/scenario.ts';
import type { RangesByWorkload } from '../../../run/target/search-options.ts';

/**
 * Offers simpler scenarios, lazily. The caller skips an offer that is not simpler, so a pass need not check that. After
 * accepting an offer, the caller calls the pass again with that offer's scenario and cursor.
 */
export type Pass = (scenario: Scenario, startCursor: Cursor, rules: PassRules) => Iterable<Simplification>;

/**
 * How far a pass has come, so that it does not repeat the offers that were rejected. The empty list is the beginning.
 * Otherwise only the pass that made a cursor knows what its numbers mean.
 */
export type Cursor = readonly number[];

interface Simplification {
  readonly scenario: Scenario;
  /** Where the pass continues if this scenario is accepted. Default: at its beginning. */
  readonly cursor?: Cursor;
}

/** The faults that the runtime of real processes can inject. A repro with other faults cannot be replayed there. */
export interface ProcessSupport {
  readonly families: readonly FaultFamily[];
  readonly abilities: Abilities;
}

export interface PassRules {
  readonly processes?: ProcessSupport | undefined;
  /** The fault families from which a pass may pick a simpler replacement for a fault. */
  readonly families: readonly FaultFamily[];
  readonly nodesMin: number;
  /** By workload: the range of each option of the target that a search may vary, such as the size of a batch. */
  readonly ranges?: RangesByWorkload;
  /** The most parts into which a pass splits a list. It is small at first, while each run is still long. */
  readonly partsMax: number;
  /** The scenario's run, if it is known: how many operations it has made, and the guesses that it suggests. */
  readonly run?: { readonly operations: number; readonly guesses: readonly Scenario[] };
  /** The names of the workloads that end by polling devices (an application's instances) until their data agrees. */
  readonly pollingWorkloads?: readonly string[];
}

export interface ShortenedList<T> {
  readonly kept: readonly T[];
  /** Makes `withoutParts` continue with parts of the same size, at the place of the part that was removed. */
  readonly cursor: Cursor;
}

/**
 * Yields the list without all of its items, then without either half, without each quarter, and so on. It ends with
 * single items, or before it would split the list into more than `partsMax` parts. Its cursor is the size and the
 * offset of the first part to leave out.
 */
export function* withoutParts<T>(
  items: readonly T[],
  [firstPartSize = items.length, firstOffset = 0]: Cursor,
  partsMax: number,
): Iterable<ShortenedList<T>> {
  const partSizeMin = Math.max(1, Math.ceil(items.length / partsMax));
  for (let partSize = firstPartSize; partSize >= partSizeMin; partSize = Math.floor(partSize / 2)) {
    const startOffset = partSize === firstPartSize ? firstOffset : 0;
    for (let offset = startOffset; offset < items.length; offset += partSize)
      yield { kept: items.toSpliced(offset, partSize), cursor: [partSize, offset] };
  }
}

export function mapNumbers(value: Json, replace: (number: number) => number): Json {
  if (typeof value === 'number') return replace(value);
  if (Array.isArray(value)) return value.map((item) => mapNumbers(item as Json, replace));
  if (!isJsonObject(value)) return value;
  return Object.fromEntries(Object.entries(value).map(([name, field]) => [name, mapNumbers(field, replace)]));
}
