/**
 * Checkers add exactly. A system that adds in floating point returns sums such as 0.30000000000000004, which depend on
 * the order of the additions. Such a sum is not the exact one, but it shows no lost update either.
 */
import type { Decimal } from '../../harness/base/decimal.ts';
import { UsageError } from '../../harness/base/errors.ts';
import type { Json } from '../../harness/base/json.ts';
import { show } from '../../harness/history/words.ts';

/** The largest difference that is put down to rounding. */
export const ROUNDING_MAX = 1e-6;
/** At least 9 decimals and 13 digits in all, as in 0.30000000000000004. */
const LONG_FRACTION = /^-?(?=[\d.]{14})\d+\.\d{9}/;

/** Shows a value that is not a valid number. If it is a number with too many digits, says so. */
export function showNonNumber(value: Json): string {
  const isTooLong = typeof value === 'string' && /^-?(?:\d*\.)?\d{1001}|^-?[\d.]+e-?\d{4,}$/.test(value);
  return isTooLong ? `${show(value)}, which has more than 1,000 digits` : show(value);
}

/** Whether the value has the long tail of digits that floating point leaves. */
export function looksRounded(value: unknown): value is number {
  if (typeof value !== 'number') return false;
  return Math.round(value * 1e6) / 1e6 !== value && LONG_FRACTION.test(String(value));
}

/** Throws a UsageError if a read misses the exact sum, but only as floating point would. `place` begins the message. */
export function refuseRounded(read: unknown, sum: Decimal, place = ''): void {
  if (typeof read !== 'number' || read === sum) return;
  if (Math.abs(read - Number(sum)) > ROUNDING_MAX || !looksRounded(read)) return;
  throw new UsageError(
    `${place}${read} differs from the exact sum ${sum} as if the system added in floating point; ` +
      'record integers, such as cents, or round each result',
  );
}
