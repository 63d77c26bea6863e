/**
 * Picks random values for a node program's `searchOptions`. Limits that suit production are far above what a short run
 * reaches, so the code for a second page or an evicted session would never run. Low values are therefore favoured.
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

interface RangeOwner {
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

/** Merges the target's ranges with each workload's ranges. If both name an option, the workload's range wins. */
export function rangesByWorkload(
  target: RangeOwner & { readonly workloads: readonly RangeOwner[] },
): RangesByWorkload {
  return Object.fromEntries(
    target.workloads.map(({ name, searchOptions }) => [name, { ...target.searchOptions, ...searchOptions }]),
  );
}

export function drawOptions(ranges: OptionRanges, share: number, random: Random): JsonObject {
  return Object.fromEntries(
    Object.entries(ranges).flatMap(([name, range]) => {
      // With a random stream for each option, adding an option does not change the values of the other options.
      const optionRandom = random.fork(name);
      return optionRandom.chance(share) ? [[name, pickValue(range, optionRandom)]] : [];
    }),
  );
}

/** Integers are spread logarithmically: in the range from 1 to 999, one, two and three digits are equally likely. */
function pickValue(range: OptionRange, random: Random): Json {
  if ('oneOf' in range) return random.pick(range.oneOf);
  const { least, most } = range;
  const count = most - least + 1;
  // The exponent is at least 0 and below 1, so the position is between 1 and `count`.
  const position = Math.floor((count + 1) ** random.next());
  return least + position - 1;
}

/** Returns a copy of `options` with the overrides applied. A name with dots, such as `raft.maxBatch`, is a path. */
export function overrideOptions(options: JsonObject, overrides: JsonObject): JsonObject {
  return Object.entries(overrides).reduce(
    (result, [name, value]) => withValueAtPath(result, name.split('.'), value),
    options,
  );
}

function withValueAtPath(parent: Json | undefined, path: readonly string[], value: Json): JsonObject {
  const [name, ...nestedPath] = path;
  const fields = isJsonObject(parent) ? parent : {};
  const fieldValue = nestedPath.length === 0 ? value : withValueAtPath(fields[name], nestedPath, value);
  return { ...fields, [name]: fieldValue };
}
