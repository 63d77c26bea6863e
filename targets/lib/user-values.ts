/**
 * Checks values that a user's functions return, before they are sent to another node. JSON would silently turn a value
 * such as NaN or a Map into a different one.
 */

/** Limits nesting, because values are compared and copied recursively. A cyclic value exceeds the limit too. */
const DEPTH_MAX = 64;

/** The first part of a value that is not JSON, such as "a bigint"; undefined if there is none. */
export function nonJsonPart(value: unknown, depth = 0): string | undefined {
  if (typeof value === 'number') return Number.isFinite(value) ? undefined : String(value);
  if (value === null || typeof value === 'string' || typeof value === 'boolean') return undefined;
  if (typeof value !== 'object') return value === undefined ? 'undefined' : `a ${typeof value}`;
  if (depth === DEPTH_MAX) return `more than ${DEPTH_MAX} levels`;
  const isPlain =
    Array.isArray(value) || (Object.getPrototypeOf(value) ?? Object.prototype) === Object.prototype;
  if (!isPlain) return `an instance of ${value.constructor.name}`;
  // Every shuffled record passes through here, so keys are looked up only once a flaw is found.
  const parts = Object.values(value);
  for (let at = 0; at < parts.length; at++) {
    const flaw = nonJsonPart(parts[at], depth + 1);
    if (flaw === undefined) continue;
    return depth === 0 ? `${flaw} in ${JSON.stringify(Object.keys(value)[at])}` : flaw;
  }
  return undefined;
}

export function shortened(text: string, length: number): string {
  return text.length > length ? `${text.slice(0, length)}…` : text;
}
