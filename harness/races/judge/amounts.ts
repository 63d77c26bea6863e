/**
 * Tells in which direction a value is wrong after a fault. Work that was done twice moves a value too far, such as a
 * balance that falls from 100 to 80 instead of 90. A different status or token has no direction.
 */
import type { Mismatch } from '../observation/state.ts';
import { isTime } from '../observation/words.ts';

/** Whether the number in the column lies outside the range from its old value to its expected value. */
export function isOutOfRange({ found, expected, row }: Mismatch, column: string): boolean {
  const oldAmount = Number(row.before?.[column]);
  const foundAmount = Number(found?.after?.[column]);
  const expectedAmount = Number(expected?.after?.[column]);
  // A missing value is NaN, which makes both comparisons false.
  return (
    foundAmount < Math.min(oldAmount, expectedAmount) || foundAmount > Math.max(oldAmount, expectedAmount)
  );
}

/** Whether the run with the fault has written an additional row, or has moved a value past its expected value. */
export function overshoots({ found, expected, columns }: Mismatch): boolean {
  if (found === undefined) return false;
  if (expected === undefined) return true;
  return columns.some((column) =>
    valueOvershoots(found.after?.[column], expected.after?.[column], found.before?.[column]),
  );
}

/**
 * Whether the change from `before` to `found` goes in the same direction as the change to `expected`, but further.
 * Lists of different lengths are compared by their lengths. Any other list or object overshoots if one of its values
 * does.
 */
function valueOvershoots(found: unknown, expected: unknown, before: unknown): boolean {
  const areLists = Array.isArray(found) && Array.isArray(expected);
  if (areLists && found.length !== expected.length)
    return valueOvershoots(found.length, expected.length, Array.isArray(before) ? before.length : 0);
  if (typeof found === 'object' && found !== null)
    return Object.entries(found).some(([name, value]) =>
      valueOvershoots(value, readProperty(expected, name), readProperty(before, name)),
    );

  const expectedChange = Number(expected) - Number(before ?? 0);
  const isNumeric = !Number.isNaN(expectedChange);
  if (!isNumeric) return isAppendedTwice(found, expected, before);
  const excess = Number(found) - Number(expected);
  const hasSameDirection = expectedChange * excess > 0;
  // A timestamp is higher in any later run.
  return hasSameDirection && !isTime(String(found));
}

/** Whether the new ending of a text was appended twice: `a` has become `abb` instead of `ab`. */
function isAppendedTwice(found: unknown, expected: unknown, before: unknown): boolean {
  const oldText = typeof before === 'string' ? before : '';
  if (typeof expected !== 'string' || expected === oldText) return false;
  return found === expected + expected.slice(oldText.length);
}

function readProperty(value: unknown, name: string): unknown {
  return Reflect.get(Object(value), name);
}
