/**
 * Names for many paths or keys that differ only in an id. They appear in reports and in the names of findings, so they
 * must be the same in every run, and hold no token. A part is therefore kept only if it looks like words.
 */

/** Such as `orders`, `getById`, `Users` and `API`. */
const WORD =
  /^(?:(?:[a-z]{2,20}|[A-Z][a-z]{2,15})(?:[A-Z][a-z]{2,15}|By|Id|In|Up|To|Of){0,5}|[a-z]?|[A-Z]{1,12})$/;
const WORD_WITH_DIGITS = /^(?:v\d\d?|2fa|s3|oauth2|i18n)$/;
/** Random letters that happen to have one case. */
const UNPRONOUNCEABLE = /^[a-f]{8,}$|[^aeiouy]{7}/i;

function isWords(text: string): boolean {
  return text
    .split(/[-_./]/)
    .every((part) => (WORD.test(part) && !UNPRONOUNCEABLE.test(part)) || WORD_WITH_DIGITS.test(part));
}

/** `/orders/17/pay` becomes `/orders/:id/pay`. A query is dropped. */
export function toRoute(path: string): string {
  return path.replace(/[?#].*/s, '').replaceAll(/[^/]+/g, (segment) => (isWords(segment) ? segment : ':id'));
}

/** `cart:17` becomes `cart:*`, and `cart-17` becomes `cart-*`. */
export function toKeyPattern(key: string): string {
  return key.replaceAll(/[^:{}|]+/g, (part) => {
    if (isWords(part)) return part;
    // Tokens have these separators too, but hardly ever after four letters in lower case that are not hexadecimal.
    const [prefix = ''] = /^(?:(?![a-f]+-)[a-z]{4,20}[-_/])+/.exec(part) ?? [];
    return `${prefix}*`;
  });
}
