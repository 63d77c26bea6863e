/**
 * Tells by its looks whether a word of the data can be noise. Values are taken apart into words, so that masking the id
 * in "transfer 1000000012 left 90" keeps the amount.
 */
import type { Json } from '../../base/json.ts';

const CLOCK = String.raw`\d\d:\d\d(?::\d\d(?:\.\d+)?)?(?:Z|[+-]\d\d(?::?\d\d)?)?`;
const TIME = String.raw`\d{4}-\d\d-\d\d(?:[T ]${CLOCK})?(?![\w-])|\w{3}, \d\d \w{3} \d{4} ${CLOCK}|${CLOCK}(?![\w:])`;
/** A time, or a text without the separators that no encoding of random bytes has. */
export const WORD = new RegExp(String.raw`${TIME}|[^\s,;:"'()<>[\]{}?&|]+`, 'g');
const WHOLE_TIME = new RegExp(`^(?:${TIME})$`);
const NUMBER = /^-?\d+(?:\.\d+)?(?:e[+-]?\d+)?$/;
/** A number counts as a time if it lies this close to the present. */
const EPOCH_RANGE_MS = 400 * 86_400_000;
const UNITS_MS = [1000, 1, 1e-3, 1e-6];
/** People write `stage2` and `partlyPaidOut`, but neither `x7k2p9` nor `aBCdeF`. */
const IRREGULAR = /\d{10}|\d[a-zA-Z]|[a-z][A-Z]{2}|[a-z][A-Z][a-z]?[A-Z]|[a-zA-Z]{24}/;

export function isNumber(word: string): boolean {
  return NUMBER.test(word);
}

/** Whether the word looks like a generated id or token, or has one in it. */
export function looksRandom(word: string): boolean {
  return isNumber(word) ? Math.abs(Number(word)) >= 1e9 : word.length >= 6 && IRREGULAR.test(word);
}

/** Milliseconds since 1970, if the word is a time. */
export function parseTime(word: string): number | undefined {
  if (WHOLE_TIME.test(word)) return Date.parse(word[2] === ':' ? `1970-01-01T${word}` : word);
  if (word.length < 10 || !isNumber(word)) return undefined;
  const now = Date.now();
  return UNITS_MS.map((unit) => Number(word) * unit).find((ms) => Math.abs(ms - now) < EPOCH_RANGE_MS);
}

/** The object or list that a text has as JSON, and otherwise the value itself. */
export function openJson(value: Json): Json {
  if (typeof value !== 'string' || !/^[[{]/.test(value)) return value;
  try {
    return JSON.parse(value) as Json;
  } catch {
    return value;
  }
}

/** The words at any depth, also those in the names of properties. */
export function listWords(value: Json): string[] {
  const open = openJson(value);
  if (open === null || typeof open === 'boolean') return [];
  if (typeof open !== 'object') return String(open).match(WORD) ?? [];
  return (Array.isArray(open) ? (open as Json[]) : Object.entries(open).flat()).flatMap(listWords);
}
