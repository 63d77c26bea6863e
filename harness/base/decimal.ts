/**
 * Exact decimal numbers in JSON. A number stands for the digits that it prints: 0.1 is one tenth. A value that no
 * number prints is kept as text, in one spelling. So two decimals are equal exactly if they are `===`.
 */

/** A number, or a string of digits for a value that a JavaScript number would round. */
export type Decimal = number | string;

const PARTS = /^([+-]?)(\d+)(?:\.(\d*))?(?:e([+-]?\d+))?$/i;
/** Every decimal with this many digits is exact as a number. */
const DIGITS_MAX = 15;
/** No number prints more than 17 significant digits. */
const TOO_LONG = /^-?[1-9][\d.]{17,}[1-9]$/;
/** More zeros than this are written as an exponent. */
const ZEROS_MAX = 40;
/** The texts that arithmetic takes. Its cost grows with digits and exponent. */
const COMPUTABLE = /^-?\d{1,1000}(?:\.\d{1,1000})?(?:e-?\d{1,3})?$/;

/** The value of a number's text, such as `1.50` or `1e-7`. */
export function exactNumber(text: string): Decimal {
  if (text.length <= DIGITS_MAX && !/e/i.test(text)) return Number(text);
  if (text.length > 18 && TOO_LONG.test(text)) return text;
  const number = Number(text);
  // `String` keeps its results in a cache, which makes work for the garbage collector.
  if (JSON.stringify(number) === text) return number;
  const spelling = respell(text);
  return Number.isFinite(number) && respell(String(number)) === spelling ? number : spelling;
}

/** The value is `sign digits` times ten to the `exponent`. The digits have no zero at either end. */
function split(text: string): { sign: string; digits: string; exponent: number } {
  const parts: readonly (string | undefined)[] = PARTS.exec(text) ?? [];
  const [, sign, whole = '', fraction = '', power = '0'] = parts;
  const all = whole + fraction;
  let end = all.length;
  while (all[end - 1] === '0') end--;
  const digits = all.slice(0, end).replace(/^0+/, '');
  if (digits === '') return { sign: '', digits: '0', exponent: 0 };
  return { sign: sign === '-' ? sign : '', digits, exponent: Number(power) + whole.length - end };
}

function respell(text: string): string {
  const { sign, digits, exponent } = split(text);
  if (!Number.isSafeInteger(exponent)) return text;
  if (exponent > ZEROS_MAX || -exponent - digits.length > ZEROS_MAX) return `${sign}${digits}e${exponent}`;
  if (exponent >= 0) return sign + digits + '0'.repeat(exponent);
  const padded = digits.padStart(1 - exponent, '0');
  return `${sign}${padded.slice(0, exponent)}.${padded.slice(exponent)}`;
}

/** Whether the functions below take the value. A text such as "5" is text, because a number can hold its digits. */
export function isDecimal(value: unknown): value is Decimal {
  if (typeof value === 'number') return Number.isFinite(value);
  return typeof value === 'string' && COMPUTABLE.test(value) && exactNumber(value) === value;
}

/** Applies the operation to both values as integers of a common unit. */
function compute(a: Decimal, b: Decimal, operation: (a: bigint, b: bigint) => bigint): Decimal {
  const both = [split(String(a)), split(String(b))];
  const unit = Math.min(both[0].exponent, both[1].exponent);
  const [left, right] = both.map(({ sign, digits, exponent }) =>
    BigInt(sign + digits + '0'.repeat(exponent - unit)),
  );
  return exactNumber(`${operation(left, right)}e${unit}`);
}

const isSafe = (value: Decimal): value is number => Number.isSafeInteger(value);

/** Amounts of money are mostly whole millionths, whose sums need no BigInt. */
const MILLION = 1e6;
const isShort = (value: Decimal): value is number =>
  typeof value === 'number' && Math.abs(value) < 5e8 && Math.round(value * MILLION) / MILLION === value;

export function plus(a: Decimal, b: Decimal): Decimal {
  if (isSafe(a) && isSafe(b) && isSafe(a + b)) return a + b;
  if (isShort(a) && isShort(b)) return (Math.round(a * MILLION) + Math.round(b * MILLION)) / MILLION;
  return compute(a, b, (left, right) => left + right);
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
  return compute(value, divisor, (left, right) => ((left % right) + right) % right);
}

/** Negative if `a` is less than `b`, and positive if it is greater. */
export function compare(a: Decimal, b: Decimal): number {
  if (a === b) return 0;
  // Rounding keeps the order of values that it keeps apart.
  if (Number(a) !== Number(b)) return Number(a) - Number(b);
  return String(minus(a, b)).startsWith('-') ? -1 : 1;
}
