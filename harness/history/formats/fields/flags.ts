/**
 * Flags as programs, databases and spreadsheets export them. PostgreSQL writes `t` and `f`, MySQL and SQLite write 1
 * and 0, and a missing value may be `\N`, `NULL` or R's `NA`.
 */
import type { Json } from '../../../base/json.ts';

const SPELLINGS = new Map<string, boolean | null>([
  ...'true t yes y on 1'.split(' ').map((word) => [word, true] as const),
  ...'false f no n off 0'.split(' ').map((word) => [word, false] as const),
  ...['', '\\n', 'null', 'nil', '<nil>', 'none', 'na', 'n/a', 'nan'].map((word) => [word, null] as const),
]);

export const EXPECTED_FLAG = 'a flag: true or false, t or f, yes or no, 1 or 0';

/** Null if the flag is missing, and undefined if the value is no flag. */
export function readFlag(value: Json = null): boolean | null | undefined {
  if (value === null || typeof value === 'boolean') return value;
  if (typeof value === 'string') return SPELLINGS.get(value.trim().toLowerCase());
  return value === 0 || value === 1 ? value === 1 : undefined;
}
