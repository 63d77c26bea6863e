/** Parses stored JSON so that two different numbers never become equal. */
import type { Json } from '../base/json.ts';

/** A number that JavaScript would round becomes a string. */
export function parseExactly(json: string): Json {
  let isInString = false;
  // One pattern for a whole string would overflow the stack on a long one.
  const exact = json.replaceAll(/\\.|"|-?\d[\d.eE+-]*/g, (token) => {
    if (token === '"') isInString = !isInString;
    if (isInString || token === '"') return token;
    const digits = token.replace(/(?:\.0+|(\.\d*[1-9])0+)$/, '$1');
    const number = Number(digits);
    const isExact =
      Math.abs(number) <= Number.MAX_SAFE_INTEGER && (digits.length <= 15 || String(number) === digits);
    return isExact ? digits : `"${digits}"`;
  });
  return JSON.parse(exact) as Json;
}
