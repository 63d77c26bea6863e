/**
 * Exact decimal numbers in JSON. A number stands for the digits that it prints: 0.1 is one tenth. A value that no
 * number prints is kept as text, in one spelling. So two decimals are equal exactly if they are `===`.
 */
import { createRequire } from 'node:module';
import type Big from 'big.js';

/** A number, or a string of digits for a value that a JavaScript number would round. */
export type Decimal = number | string;

/** Every decimal with this many digits is exact as a number. */
const DIGITS_MAX = 15;
/** No number prints more than 17 significant digits. */
const TOO_MANY_DIGITS = /^-?[1-9][\d.]{17,}[1-9]$/;
/** More zeros than this are written as an exponent. */
const ZEROS_MAX = 40;
/** The texts that the arithmetic below accepts. They are bounded, because its cost grows with digits and exponent. */
const COMPUTABLE = /^-?\d{1,1000}(?:\.\d{1,1000})?(?:e-?\d{1,3})?$/;

/** The value of a number's text, such as `1.50` or `1e-7`. */
export function exactNumber(text: string): Decimal {
  if (text.length <= DIGITS_MAX && !/e/i.test(text)) return Number(text);
  if (text.length > 18 && TOO_MANY_DIGITS.test(text)) return text;
  const number = Number(text);
  // `String` keeps its results in a cache, which makes work for the garbage collector.
  if (JSON.stringify(number) === text) return number;
  const spelling = normalize(text);
  return Number.isFinite(number) && normalize(String(number)) === spelling ? number : spelling;
}

/** Returns the single spelling that this file uses for the value of `text`. */
function normalize(text: string): string {
  const big = toBig(text.replace(/^\+/, ''));
  const digits = big.c.join('');
  const exponent = big.e + 1 - digits.length;
  if (!Number.isSafeInteger(exponent)) return text;
  const hasManyZeros = exponent > ZEROS_MAX || -exponent - digits.length > ZEROS_MAX;
  return hasManyZeros ? `${big.s < 0 ? '-' : ''}${digits}e${exponent}` : big.toFixed();
}

let BigNumber: typeof Big | undefined;

/** Most histories have only short numbers, and never load the library. */
function toBig(value: Decimal): Big {
  BigNumber ??= createRequire(import.meta.url)('big.js') as typeof Big;
  return new BigNumber(value);
}

const fromBig = (big: Big): Decimal => exactNumber(big.toString());

/** Whether the functions below take the value. A text such as "5" is text, because a number can hold its digits. */
export function isDecimal(value: unknown): value is Decimal {
  if (typeof value === 'number') return Number.isFinite(value);
  return typeof value === 'string' && COMPUTABLE.test(value) && exactNumber(value) === value;
}

const isSafe = (value: Decimal): value is number => Number.isSafeInteger(value);

/** Amounts of money are mostly whole millionths, whose sums need no library. */
const MILLION = 1e6;
const isWholeMillionths = (value: Decimal): value is number =>
  typeof value === 'number' && Math.abs(value) < 5e8 && Math.round(value * MILLION) / MILLION === value;

export function plus(a: Decimal, b: Decimal): Decimal {
  if (isSafe(a) && isSafe(b) && isSafe(a + b)) return a + b;
  if (isWholeMillionths(a) && isWholeMillionths(b))
    return (Math.round(a * MILLION) + Math.round(b * MILLION)) / MILLION;
  return fromBig(toBig(a).plus(b));
}

export function negate(value: Decimal): Decimal {
  if (typeof value === 'number') return 0 - value;
  return value.startsWith('-') ? value.slice(1) : `-${value}`;
}

export function minus(a: Decimal, b: Decimal): Decimal {
  return plus(a, negate(b));
}

/** The remainder has the sign of the divisor, as in Clojure. */
export function modulo(value: Decimal, divisor: Decimal): Decimal {
  if (isSafe(value) && isSafe(divisor) && isSafe(2 * divisor)) return ((value % divisor) + divisor) % divisor;
  return fromBig(toBig(value).mod(divisor).plus(divisor).mod(divisor));
}

/** Negative if `a` is less than `b`, and positive if it is greater. */
export function compare(a: Decimal, b: Decimal): number {
  if (a === b) return 0;
  // If the rounded values differ, the exact values have the same order.
  if (Number(a) !== Number(b)) return Number(a) - Number(b);
  return toBig(a).cmp(b);
}
