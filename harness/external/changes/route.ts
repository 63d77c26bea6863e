/**
 * Names for many paths or keys that differ only in an id. They appear in reports and in the names of findings, so they
 * must be the same in every run, and hold no token. A part is therefore kept only if it looks like words.
 */

/** Such as `orders`, `signIn`, `API`, `v2` and `oauth2`. */
const WORD = /^(?:[a-z]{1,20}(?:[A-Z][a-z]{2,15}){0,4}|(?:[A-Z][a-z]{2,15}){1,4}|[A-Z]{1,12})$|^(?:v\d\d?|2fa|s3|oauth2|i18n|sha256|base64)$/;
/** Random letters that happen to have one case. */
const UNPRONOUNCEABLE = /^[a-f]{8,}$|[^aeiouy]{7}/i;

function isWords(text: string): boolean {
  return text.split(/[-_.$]/).every((part) => part === '' || (WORD.test(part) && !UNPRONOUNCEABLE.test(part)));
}

/** `/orders/17/pay` becomes `/orders/:id/pay`. A query is dropped. */
export function toRoute(path: string): string {
  return path.replace(/[?#].*/s, '').replaceAll(/[^/]+/g, (segment) => (isWords(segment) ? segment : ':id'));
}

/** `cart:17` becomes `cart:*`. Base64 has slashes, so they do not separate parts. */
export function toKeyPattern(key: string): string {
  return key.replaceAll(/[^:{}|]+/g, (part) => {
    if (isWords(part)) return part;
    // A token may begin with letters and a dash by chance, but hardly with four or more in lower case.
    const [prefix = ''] = /^[a-z]{4,20}[-_./]/.exec(part) ?? [];
    return isWords(prefix) && !/^[a-f]+-/.test(prefix) ? `${prefix}*` : '*';
  });
}
