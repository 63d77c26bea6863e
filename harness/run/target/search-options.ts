/**
 * The options of a target that a search draws. Limits that suit people are far above what a short run produces, so the
 * code for a second page or an evicted session would never run. Draws therefore favour small values.
 */
import { z } from 'zod';
import { isJsonObject, type Json, type JsonObject } from '../../base/json.ts';
import type { Random } from '../../base/random.ts';

/** The values of an option under which the target's claims hold: a range of integers, or a list. */
export type OptionRange =
  | { readonly least: number; readonly most: number }
  | { readonly oneOf: readonly Json[] };

/** The ranges from which a search picks the values of a node program's options, by option name. */
export type OptionRanges = Readonly<Record<string, OptionRange>>;

export type RangesByWorkload = Readonly<Partial<Record<string, OptionRanges>>>;

interface Declaring {
  readonly name: string;
  readonly searchOptions?: OptionRanges;
}

const rangeShape = z.union(
  [
    z
      .strictObject({ least: z.int().min(0), most: z.int() })
      .refine(({ least, most }) => least <= most, '"least" must not be greater than "most"'),
    z.strictObject({ oneOf: z.array(z.json()).min(1) }),
  ],
  'expected { least, most } with non-negative integers, or { oneOf: [...] }',
);

export const optionRangesShape = z.record(z.string(), rangeShape);

/** A workload's own ranges replace those of the target. */
export function rangesByWorkload(
  target: Declaring & { readonly workloads: readonly Declaring[] },
): RangesByWorkload {
  return Object.fromEntries(
    target.workloads.map(({ name, searchOptions }) => [name, { ...target.searchOptions, ...searchOptions }]),
  );
}

/** Values for about this share of the options, by their names in `ranges`. */
export function drawOptions(ranges: OptionRanges, share: number, random: Random): JsonObject {
  return Object.fromEntries(
    Object.entries(ranges).flatMap(([name, range]) => {
      const own = random.fork(name);
      return own.chance(share) ? [[name, valueIn(range, own)]] : [];
    }),
  );
}

/** Each order of magnitude of the distance from `least` is equally likely. */
function valueIn(range: OptionRange, random: Random): Json {
  if ('oneOf' in range) return random.pick(range.oneOf);
  const { least, most } = range;
  return least - 1 + Math.floor((most - least + 2) ** random.next());
}

/** The options with drawn values in place. A name with dots, such as `raft.maxBatch`, is a path. */
export function withDrawn(options: JsonObject, drawn: JsonObject): JsonObject {
  return Object.entries(drawn).reduce(
    (all, [name, value]) => withValue(all, name.split('.'), value),
    options,
  );
}

function withValue(within: Json | undefined, [name, ...rest]: readonly string[], value: Json): JsonObject {
  const fields = isJsonObject(within) ? within : {};
  return { ...fields, [name]: rest.length === 0 ? value : withValue(fields[name], rest, value) };
}
