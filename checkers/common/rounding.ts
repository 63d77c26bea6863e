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
const NOISY = /^-?(?=[\d.]{14})\d+\.\d{9}/;

/** A value that arithmetic does not take, for an error. One that looks like a number gets the reason. */
export function showNonNumber(value: Json): string {
  const isTooLong = typeof value === 'string' && /^-?(?:\d*\.)?\d{1001}|^-?[\d.]+e-?\d{4,}$/.test(value);
  return isTooLong ? `${show(value)}, which has more than 1,000 digits` : show(value);
}

/** Whether the value has the long tail of digits that floating point leaves. */
export function looksRounded(value: unknown): value is number {
  return typeof value === 'number' && Math.round(value * 1e6) / 1e6 !== value && NOISY.test(String(value));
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
