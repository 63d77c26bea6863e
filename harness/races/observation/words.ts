/**
 * Takes values apart into words, so that masking the id in "transfer 12 left 90" keeps the amount. Looks never make a
 * word noise. They only say what a word may be that has differed between equal runs.
 */
import { type Json, isJsonObject } from '../../base/json.ts';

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

/** The mask of an id or a token. Which of them a run gets does not matter. */
export const FRESH = '<fresh>';
/** The mask of an amount or a name that does not repeat. It may matter, but cannot be compared. */
export const UNKNOWN = '<unknown>';
export const NOW = '<now>';

export const hasMask = (text: string): boolean => /<(?:fresh|unknown|now)\b/.test(text);

export function isNumber(word: string): boolean {
  return NUMBER.test(word);
}

/** Whether the word looks like a generated id or token, or has one in it. */
export function looksRandom(word: string): boolean {
  return isNumber(word) ? /^-?\d{10}/.test(word) : word.length >= 6 && IRREGULAR.test(word);
}

/** All rows of a large write tend to have one time. */
let last: { readonly word: string; readonly time: number } | undefined;

/** Milliseconds since 1970, if the word is a time. */
export function parseTime(word: string): number | undefined {
  if (word === last?.word) return last.time;
  if (isNumber(word)) {
    const times = word.length < 10 ? [] : UNITS_MS.map((unit) => Number(word) * unit);
    return times.find((ms) => Math.abs(ms - Date.now()) < EPOCH_RANGE_MS);
  }
  if (!WHOLE_TIME.test(word)) return undefined;
  last = { word, time: Date.parse(word[2] === ':' ? `1970-01-01T${word}` : word) };
  return last.time;
}

export const isTime = (word: string): boolean => parseTime(word) !== undefined;
export const looksGenerated = (word: string): boolean => looksRandom(word) || isTime(word);
export const listTimes = (text: string): number[] =>
  splitWords(text).flatMap((word) => parseTime(word) ?? []);
export const maskTimes = (text: string): string =>
  text.replaceAll(WORD, (word) => (isTime(word) ? NOW : word));
export const maskGenerated = (text: string): string =>
  text.replaceAll(WORD, (word) => (looksGenerated(word) ? FRESH : word));

/** The object or list that a text has as JSON, and otherwise the value itself. */
export function openJson(value: Json): Json {
  if (typeof value !== 'string' || !/^[[{]/.test(value)) return value;
  try {
    return JSON.parse(value) as Json;
  } catch {
    return value;
  }
}

export function splitWords(text: string): string[] {
  return isNumber(text) ? [text] : (text.match(WORD) ?? []);
}

/**
 * The value as a text in which neither the order of properties nor that of items matters, as that of rows does not.
 *
 * @param change gets each text and number, and each name of a property that is data, with its path in the value
 */
export function renderValue(value: Json, change: (text: string, path: string) => string, path = ''): string {
  const open = openJson(value);
  if (open === null || typeof open === 'boolean') return String(open);
  if (typeof open !== 'object') return `"${change(String(open), path)}"`;
  if (!isJsonObject(open)) {
    const items = open.map((item) => renderValue(item, change, `${path}[]`));
    return `[${items.sort().join()}]`;
  }
  const entries = Object.entries(open).map(([name, item]) =>
    splitWords(name).some((word) => isNumber(word) || looksGenerated(word))
      ? `${change(name, `${path}{}`)}:${renderValue(item, change, `${path}.*`)}`
      : `${name}:${renderValue(item, change, `${path}.${name}`)}`,
  );
  return `{${entries.sort().join()}}`;
}
