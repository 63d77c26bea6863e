/** Parses stored JSON so that two different numbers never become equal. */
import type { Json } from '../base/json.ts';

/** A number that JavaScript would round becomes a string. */
export function parseExactly(json: string): Json {
  let isInString = false;
  // Strings are tracked by their quotes, because a pattern for a whole string overflows the stack on a long one.
  const exact = json.replaceAll(/\\.|"|-?\d[\d.eE+-]*/g, (token) => {
    if (token === '"') isInString = !isInString;
    if (isInString || token === '"') return token;
    // Trailing zeros after the decimal point are removed, so that 1.50 equals 1.5.
    const digits = token.replace(/(?:\.0+|(\.\d*[1-9])0+)$/, '$1');
    const number = Number(digits);
    const isExact =
      Math.abs(number) <= Number.MAX_SAFE_INTEGER && (digits.length <= 15 || String(number) === digits);
    return isExact ? digits : `"${digits}"`;
  });
  return JSON.parse(exact) as Json;
}
