/**
 * Splits the values in a database into words, and recognises the words that are times or generated ids. Masking works
 * on words, so that masking the id 12 in "transfer 12 left 90" keeps the amount 90 visible.
 */
import { type Json, isJsonObject } from '../../base/json.ts';

/** `10:30`, `10:30:05.123Z`, `10:30:05+02:00` */
const TIME_OF_DAY = String.raw`\d\d:\d\d(?::\d\d(?:\.\d+)?)?(?:Z|[+-]\d\d(?::?\d\d)?)?`;
/** `2026-01-31`, `2026-01-31T10:30:05Z` */
const ISO_DATE = String.raw`\d{4}-\d\d-\d\d(?:[T ]${TIME_OF_DAY})?(?![\w-])`;
/** `Sat, 31 Jan 2026 10:30:05` */
const HTTP_DATE = String.raw`\w{3}, \d\d \w{3} \d{4} ${TIME_OF_DAY}`;
const TIME = String.raw`${ISO_DATE}|${HTTP_DATE}|${TIME_OF_DAY}(?![\w:])`;
/** A word is a time, or the text between two separators. `-_+/=.` do not separate, since tokens contain them. */
export const WORD = new RegExp(String.raw`${TIME}|[^\s,;:"'()<>[\]{}?&|]+`, 'g');
const EXACT_TIME = new RegExp(`^(?:${TIME})$`);
/** `7`, `-0.5`, `1e+21` */
const NUMBER = /^-?\d+(?:\.\d+)?(?:e[+-]?\d+)?$/;

/** A number counts as a Unix time if it lies within 400 days of the present, which covers an expiry in a year. */
const UNIX_TIME_RANGE_MS = 400 * 86_400_000;
/** A Unix time may be in seconds, milliseconds, microseconds or nanoseconds. */
const UNIX_TIME_UNITS_MS = [1000, 1, 1e-3, 1e-6];
/** Even in seconds, a Unix time of the present has this many digits. */
const UNIX_TIME_DIGITS_MIN = 10;

/** A number with ten or more digits is more likely an id than an amount. */
const LONG_NUMBER = /^-?\d{10}/;
/** A shorter word, such as `2fa`, is too often written by a person. */
const RANDOM_LENGTH_MIN = 6;
/**
 * Sequences that hand-written names lack: ten digits, a letter after a digit, erratic capitals, or 24 letters in a
 * row. `x7k2p9` and `aBCdeF` match, while `stage2` and `partlyPaidOut` do not.
 */
const RANDOM_SEQUENCE = /\d{10}|\d[a-zA-Z]|[a-z][A-Z]{2}|[a-z][A-Z][a-z]?[A-Z]|[a-zA-Z]{24}/;

/** The mask for an id or a token, whose exact value does not matter. */
export const FRESH = '<fresh>';
/** The mask for an amount or a name that differs between equal runs. The value may matter, but cannot be compared. */
export const UNKNOWN = '<unknown>';
/** The mask for the present time. A time at a fixed offset from the present has a mask such as `<now + 4>`. */
export const NOW = '<now>';

export const hasMask = (text: string): boolean => /<(?:fresh|unknown|now)\b/.test(text);

export function isNumber(word: string): boolean {
  return NUMBER.test(word);
}

export function looksRandom(word: string): boolean {
  if (isNumber(word)) return LONG_NUMBER.test(word);
  return word.length >= RANDOM_LENGTH_MIN && RANDOM_SEQUENCE.test(word);
}

/** Caches the latest result of `Date.parse`, because all rows of a large write tend to have the same time. */
let lastParsed: { readonly word: string; readonly timeMs: number } | undefined;

/** Returns the time in milliseconds since 1970, or undefined if the word is not a time. */
export function parseTime(word: string): number | undefined {
  if (word === lastParsed?.word) return lastParsed.timeMs;
  if (isNumber(word)) return parseUnixTime(word);
  if (!EXACT_TIME.test(word)) return undefined;
  const lacksDate = word[2] === ':'; // as in `10:30`
  lastParsed = { word, timeMs: Date.parse(lacksDate ? `1970-01-01T${word}` : word) };
  return lastParsed.timeMs;
}

function parseUnixTime(digits: string): number | undefined {
  if (digits.length < UNIX_TIME_DIGITS_MIN) return undefined;
  const candidatesMs = UNIX_TIME_UNITS_MS.map((unitMs) => Number(digits) * unitMs);
  return candidatesMs.find((timeMs) => Math.abs(timeMs - Date.now()) < UNIX_TIME_RANGE_MS);
}

export const isTime = (word: string): boolean => parseTime(word) !== undefined;
export const looksGenerated = (word: string): boolean => looksRandom(word) || isTime(word);
/** Returns all times in the text, in milliseconds since 1970. */
export const listTimes = (text: string): number[] =>
  splitWords(text).flatMap((word) => parseTime(word) ?? []);
export const maskTimes = (text: string): string =>
  text.replaceAll(WORD, (word) => (isTime(word) ? NOW : word));
export const maskGenerated = (text: string): string =>
  text.replaceAll(WORD, (word) => (looksGenerated(word) ? FRESH : word));

/** Parses a string that holds a JSON object or array, as text columns often do. Returns any other value unchanged. */
export function parseEmbeddedJson(value: Json): Json {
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
 * Renders a value as a text for comparison. Properties and array items are sorted, so their order does not matter.
 *
 * @param transform replaces each string and number in the value. It also gets their path, which has no indexes: in
 * `{ items: [{ id: 7 }] }`, the 7 has the path `.items[].id`. A property name with a number, token or time is data
 * too: in `{ 7: 'tea' }`, the name has the path `{}`, and `tea` has the path `.*`.
 */
export function renderValue(
  value: Json,
  transform: (text: string, path: string) => string,
  path = '',
): string {
  const parsed = parseEmbeddedJson(value);
  if (parsed === null || typeof parsed === 'boolean') return String(parsed);
  if (typeof parsed !== 'object') return `"${transform(String(parsed), path)}"`;
  if (!isJsonObject(parsed)) {
    const items = parsed.map((item) => renderValue(item, transform, `${path}[]`));
    return `[${items.sort().join()}]`;
  }
  const entries = Object.entries(parsed).map(([name, item]) => {
    const isNameData = splitWords(name).some((word) => isNumber(word) || looksGenerated(word));
    return isNameData
      ? `${transform(name, `${path}{}`)}:${renderValue(item, transform, `${path}.*`)}`
      : `${name}:${renderValue(item, transform, `${path}.${name}`)}`;
  });
  return `{${entries.sort().join()}}`;
}
