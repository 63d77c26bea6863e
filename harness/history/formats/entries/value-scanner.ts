/**
 * Reads ordinary values of JSON or EDN straight from bytes: numbers, constants, keywords, strings without escapes, and
 * lists, sets and maps of these. For anything else, valid or not, the result is undefined. The complete readers then
 * take over (json-reader.ts, ../edn/reader.ts), so only they report errors.
 */
import { exactNumber } from '../../../base/decimal.ts';
import type { Json } from '../../../base/json.ts';

const NEWLINE = 0x0a;
const SPACE = 0x20;
const QUOTE = 0x22;
const HASH = 0x23;
const COMMA = 0x2c;
const MINUS = 0x2d;
const POINT = 0x2e;
const ZERO = 0x30;
const NINE = 0x39;
const COLON = 0x3a;
const OPEN_LIST = 0x5b;
const CLOSE_LIST = 0x5d;
const LETTER_I = 0x69;
const LETTER_L = 0x6c;
const LETTER_N = 0x6e;
const LETTER_U = 0x75;
const OPEN_MAP = 0x7b;
const CLOSE_MAP = 0x7d;

const DEPTH_MAX = 16;
/** Integers with this many digits are always exact. */
const DIGITS_MAX = 15;
/** Integers with this many digits are small for V8, which stores them unboxed. */
const SMALL_DIGITS = 9;
const NUMBER = /^(?!-0$)-?(0|[1-9]\d*)(\.\d+)?([eE][+-]?\d+)?$/;
/** A control character or a backslash. */
const NOT_PLAIN = /[^ -[\]-\uffff]/;

/** Classes of bytes, as bits. */
const IN_STRING = 1;
const IN_TOKEN = 2;
const ENDS_TOKEN = 4;
const JSON_BLANK = 8;
const EDN_BLANK = 16;
const CLASSES = new Uint8Array(256).fill(IN_STRING | IN_TOKEN, SPACE, 0x7f);
for (const [characters, classes] of [
  ['"\\', 0],
  [';()[{', IN_STRING],
  [']}', IN_STRING | ENDS_TOKEN],
  [',', IN_STRING | ENDS_TOKEN | EDN_BLANK],
  [' ', IN_STRING | ENDS_TOKEN | EDN_BLANK | JSON_BLANK],
  ['\t\n', ENDS_TOKEN | EDN_BLANK | JSON_BLANK],
] as const) {
  for (const character of characters) CLASSES[character.charCodeAt(0)] = classes;
}

/** Short strings by hash. Functions, nodes and keys occur again and again. */
const CACHE_BITS = 12;
const HASH_MULTIPLIER = 0x61c88647;
const CACHE = new Array<string>(1 << CACHE_BITS).fill('');
/** The last eight bytes of each cached string, as two numbers. They identify a shorter string without a second pass. */
const ENDINGS = new Int32Array(2 << CACHE_BITS);
const CACHED_LENGTH_MAX = 40;
/** Words that checkers compare often. V8 compares literals by address, and other strings by their characters. */
const LITERALS = new Map(
  'invoke ok fail info nemesis read write cas get put append add txn true false'
    .split(' ')
    .map((word) => [word, word]),
);

export class ValueScanner {
  bytes: Buffer = Buffer.alloc(0);
  position = 0;
  /** Counts the newlines that are passed. */
  lines = 0;
  readonly #isEdn: boolean;
  readonly #blank: number;
  /** The items of all open lists. A list of its own that grew by `push` would get room for 17 items. */
  readonly #items: Json[] = [null];

  constructor(isEdn: boolean) {
    this.#isEdn = isEdn;
    this.#blank = isEdn ? EDN_BLANK : JSON_BLANK;
  }

  /**
   * Reads the value at the position, and stops behind it.
   *
   * @param itemsInUse how many places in `#items` the enclosing lists occupy
   */
  value(depth: number, itemsInUse: number): Json | undefined {
    const code = this.bytes[this.position];
    if ((code >= ZERO && code <= NINE) || code === MINUS) return this.#number();
    if (code === QUOTE) return this.#string();
    if (code === COLON) return this.#isEdn ? this.#token(this.position + 1) : undefined;
    if (code === LETTER_N) return this.#null();
    if (depth === DEPTH_MAX) return undefined;
    if (code === OPEN_LIST) return this.#list(CLOSE_LIST, depth + 1, itemsInUse);
    if (code === OPEN_MAP) return this.#map(depth + 1, itemsInUse);
    return code === HASH ? this.#set(depth + 1, itemsInUse) : this.#boolean();
  }

  /** Skips the blanks and commas between two entries. */
  skipGap(): void {
    this.#skip(EDN_BLANK);
  }

  /** Returns the first byte that is not of this class, or 0 at the end. No blank has a code above the comma's. */
  #skip(blank: number): number {
    const { bytes } = this;
    for (; this.position < bytes.length; this.position++) {
      const code = bytes[this.position];
      if (code > COMMA || (CLASSES[code] & blank) === 0) return code;
      if (code === NEWLINE) this.lines += 1;
    }
    return 0;
  }

  /** Passes a comma or colon, which only JSON needs. */
  #skipSeparator(separator: number): boolean {
    if (this.#isEdn) return true;
    if (this.bytes[this.position++] !== separator) return false;
    this.#skip(JSON_BLANK);
    return true;
  }

  #list(close: number, depth: number, itemsInUse: number): Json[] | undefined {
    const { bytes } = this;
    const items = this.#items;
    const separator = this.#isEdn ? SPACE : COMMA;
    let end = itemsInUse;
    this.position += 1;
    for (let code = this.#skip(this.#blank); code !== close;) {
      // Calls of `value` cannot be inlined, and most items are numbers.
      const item = code >= ZERO && code <= NINE ? this.#number() : this.value(depth, end);
      if (item === undefined) return undefined;
      items[end++] = item;
      const byteAfterItem = bytes[this.position];
      if (byteAfterItem === close) break;
      code = bytes[this.position + 1];
      // The usual case is one separator, followed at once by the next item.
      if (byteAfterItem === separator && code > COMMA && code !== close) {
        this.position += 1;
        continue;
      }
      code = this.#skip(this.#blank);
      if (this.#isEdn || code === close) continue;
      if (code !== COMMA) return undefined;
      this.position += 1;
      code = this.#skip(JSON_BLANK);
      if (code === close) return undefined;
    }
    this.position += 1;
    return copyItems(items, itemsInUse, end);
  }

  #set(depth: number, itemsInUse: number): Json | undefined {
    if (!this.#isEdn || this.bytes[++this.position] !== OPEN_MAP) return undefined;
    const elements = this.#list(CLOSE_MAP, depth, itemsInUse);
    return elements && { $set: elements };
  }

  #map(depth: number, itemsInUse: number): Json | undefined {
    const map: Record<string, Json> = {};
    this.position += 1;
    for (let isFirst = true; this.#skip(this.#blank) !== CLOSE_MAP; isFirst = false) {
      if (!isFirst && !this.#skipSeparator(COMMA)) return undefined;
      if (!this.#isEdn && this.bytes[this.position] !== QUOTE) return undefined;
      const name = this.value(depth, itemsInUse);
      if ((typeof name !== 'string' && typeof name !== 'number') || name === '__proto__') return undefined;
      this.#skip(this.#blank);
      const value = this.#skipSeparator(COLON) ? this.value(depth, itemsInUse) : undefined;
      if (value === undefined) return undefined;
      map[name] = value;
    }
    this.position += 1;
    return map;
  }

  #number(): Json | undefined {
    const { bytes, position } = this;
    let at = position;
    let number = 0;
    let code = bytes[at];
    for (; code >= ZERO && code <= NINE; code = bytes[++at]) number = 10 * number + (code - ZERO);
    const digits = at - position;
    const isPadded = digits > 1 && bytes[position] === ZERO;
    if ((CLASSES[code] & ENDS_TOKEN) === 0 || digits > DIGITS_MAX || isPadded)
      return code === POINT && !isPadded ? this.#fraction(at) : this.#otherNumber();
    this.position = at;
    return digits <= SMALL_DIGITS ? number | 0 : number;
  }

  /** Most numbers with a point are times, which would only fill the cache of tokens. */
  #fraction(point: number): Json | undefined {
    const { bytes, position } = this;
    let at = point + 1;
    while (bytes[at] >= ZERO && bytes[at] <= NINE) at++;
    if (at === point + 1 || (CLASSES[bytes[at]] & ENDS_TOKEN) === 0) return this.#otherNumber();
    this.position = at;
    return exactNumber(bytes.toString('latin1', position, at));
  }

  #otherNumber(): Json | undefined {
    const token = this.#token(this.position);
    return token !== undefined && NUMBER.test(token) ? exactNumber(token) : undefined;
  }

  /** Every read is invoked with this value, so it bypasses the cache of tokens. */
  #null(): null | undefined {
    const { bytes, position } = this;
    const end = position + (this.#isEdn ? 'nil'.length : 'null'.length);
    this.position = end;
    const isNull =
      bytes[position + 1] === (this.#isEdn ? LETTER_I : LETTER_U) &&
      bytes[position + 2] === LETTER_L &&
      bytes[end - 1] === LETTER_L;
    return isNull && (CLASSES[bytes[end]] & ENDS_TOKEN) !== 0 ? null : undefined;
  }

  #boolean(): boolean | undefined {
    const token = this.#token(this.position);
    return token === 'true' || token === 'false' ? token === 'true' : undefined;
  }

  #token(start: number): string | undefined {
    const token = this.#readCached(start, IN_TOKEN);
    return this.position > start && (CLASSES[this.bytes[this.position]] & ENDS_TOKEN) !== 0
      ? token
      : undefined;
  }

  #string(): string | undefined {
    const { bytes } = this;
    const start = this.position + 1;
    const short = this.#readCached(start, IN_STRING);
    if (short !== undefined && bytes[this.position++] === QUOTE) return short;
    return this.#otherString(start);
  }

  #otherString(start: number): string | undefined {
    const { bytes } = this;
    const end = bytes.indexOf(QUOTE, start);
    if (end === -1) return undefined;
    this.position = end + 1;
    const text = bytes.toString('utf8', start, end);
    return NOT_PLAIN.test(text) ? undefined : text;
  }

  /** Reads the bytes of this class, unless they are too many for the cache. */
  #readCached(start: number, inside: number): string | undefined {
    const { bytes } = this;
    let end = start;
    let high = 0;
    let low = 0;
    for (let code = bytes[end]; (CLASSES[code] & inside) !== 0; code = bytes[++end]) {
      if (end - start === CACHED_LENGTH_MAX) return undefined;
      high = (high << 8) | (low >>> 24);
      low = (low << 8) | code;
    }
    this.position = end;
    const slot = Math.imul(low ^ Math.imul(high, 31), HASH_MULTIPLIER) >>> (32 - CACHE_BITS);
    if (end - start < 8 && ENDINGS[2 * slot] === high && ENDINGS[2 * slot + 1] === low) return CACHE[slot];
    ENDINGS[2 * slot] = high;
    ENDINGS[2 * slot + 1] = low;
    return lookUpOrCache(slot, bytes, start, end);
  }
}

/** Tuples and transactions are short, and a literal is much faster than `slice`. */
function copyItems(items: readonly Json[], at: number, end: number): Json[] {
  if (end - at === 3) return [items[at], items[at + 1], items[at + 2]];
  if (end - at === 2) return [items[at], items[at + 1]];
  return end - at === 4 ? [items[at], items[at + 1], items[at + 2], items[at + 3]] : items.slice(at, end);
}

function lookUpOrCache(slot: number, bytes: Buffer, start: number, end: number): string {
  const known = CACHE[slot];
  if (known.length === end - start) {
    let at = start;
    while (at < end && bytes[at] === known.charCodeAt(at - start)) at += 1;
    if (at === end) return known;
  }
  const text = bytes.toString('latin1', start, end);
  // None of the literals ends in a digit, as most unique values do.
  CACHE[slot] = bytes[end - 1] > NINE ? (LITERALS.get(text) ?? text) : text;
  return CACHE[slot];
}
