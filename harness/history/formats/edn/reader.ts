/**
 * Reads EDN, Clojure's data notation, as JSON. Types that JSON lacks are converted in the way that is usual for
 * Jepsen's histories:
 *
 *   keyword `:a/b`, symbol `b`, character `\c`   the strings "a/b", "b", "c"
 *   vector, list                                 array
 *   set                                          {"$set": […]}
 *   map                                          object; keys become strings, composite ones as JSON text
 *   tagged `#tag form`, `#ns{…}`                 the form without its tag
 *   unreadable object `#<Object a@1b>`           its text
 *   digits that a number would round             its text, since rounding could make two different values equal
 *   ratio, ##Inf, ##NaN                          their text
 *
 * Comments and `#_` discards are skipped. https://github.com/edn-format/edn
 */
import { attempt } from '../../../base/attempt.ts';
import { exactNumber } from '../../../base/decimal.ts';
import { canonical, type Json } from '../../../base/json.ts';
import { closingQuote, DEPTH_MAX, FormReader, TOO_DEEP, type Malformed } from '../entries/form-reader.ts';

/** Each map that is a key within a key doubles the backslashes in that key's text. This many mean over 8 levels. */
const KEY_TOO_DEEP = '\\'.repeat(255);
/** The longest hexadecimal number or namespace. Their cost grows faster than their length. */
const TOKEN_MAX = 1000;
const SHOWN_MAX = 60;
const CHARACTER = /\\([A-Za-z0-9]+|[^])/y;
const SMALL_INTEGER = /^-?\d{1,15}$/;
const INTEGER = /^[+-]?\d+N?$/;
const HEXADECIMAL = /^([+-]?)(0[xX][0-9a-fA-F]+)N?$/;
const DECIMAL = /^[+-]?\d+(\.\d*)?([eE][+-]?\d+)?M?$/;
const RATIO = /^[+-]?\d+\/\d+$/;
const ANGLE = /[^<>]*[<>]/y;
const ESCAPE = /\\(u[0-9a-fA-F]{4}|[^])/g;
const ESCAPES: Readonly<Record<string, string | undefined>> = {
  '"': '"',
  '\\': '\\',
  n: '\n',
  r: '\r',
  t: '\t',
  b: '\b',
  f: '\f',
};
const CHARACTERS: Readonly<Record<string, string | undefined>> = {
  newline: '\n',
  return: '\r',
  space: ' ',
  tab: '\t',
  backspace: '\b',
  formfeed: '\f',
};
const PROPERTY = { configurable: true, enumerable: true, writable: true };
const CONSTANTS = new Map<string, Json>([
  ['nil', null],
  ['true', true],
  ['false', false],
]);

/** Classes of ASCII characters: blanks between forms, and characters that end a token. `kindOf` knows the others. */
const BLANK = 1;
const ENDS_TOKEN = 2;
const KINDS = new Uint8Array(128);
for (const character of ' \t\n\r\v\f,') KINDS[character.charCodeAt(0)] = BLANK | ENDS_TOKEN;
for (const character of ';"()[]{}\\') KINDS[character.charCodeAt(0)] = ENDS_TOKEN;

function kindOf(code: number): number {
  if (code < 128) return KINDS[code];
  return /\s/.test(String.fromCharCode(code)) ? BLANK | ENDS_TOKEN : 0;
}

/** Reads all forms of a text. If it is not EDN, throws the error that `malformed` returns. */
export function readEdn(text: string, malformed: Malformed): readonly Json[] {
  const reader = new EdnReader(text, malformed);
  const forms: Json[] = [];
  while (reader.skip() < text.length) forms.push(reader.form());
  return forms;
}

/** The only form of a text. Undefined if the text is not EDN, is empty, or has several forms. */
export function onlyForm(text: string): Json | undefined {
  const forms = attempt(() => readEdn(text, (_, message) => new SyntaxError(message)));
  return forms?.length === 1 ? forms[0] : undefined;
}

export class EdnReader extends FormReader {
  static readonly notation = 'edn';
  #depth = 0;

  /** Steps into a vector, list or map, which may have a tag. Returns its closing bracket, or undefined for none. */
  enter(): string | undefined {
    const start = this.skip();
    if (this.text[start] === '#') {
      if (/^[^#:<]/.test(this.#token(start + 1))) this.skip();
      else this.position = start;
      if (this.position >= this.text.length) throw this.ends('expected a value after a tag', start);
    }
    for (const [open, close] of ['[]', '()', '{}']) if (this.accept(open)) return close;
    this.position = start;
    return undefined;
  }

  /** Reads the form behind a tag or a `#_`. These nest like collections. */
  #taggedForm(): Json {
    if (++this.#depth > DEPTH_MAX)
      throw this.fail(`tags and collections are nested more than ${DEPTH_MAX} deep`);
    const form = this.form();
    this.#depth -= 1;
    return form;
  }

  /** Reads the token at this offset, which may be empty, and stops behind it. */
  #token(start: number): string {
    const text = this.text;
    let end = start;
    while (end < text.length && (kindOf(text.charCodeAt(end)) & ENDS_TOKEN) === 0) end += 1;
    this.position = end;
    return text.slice(start, end);
  }

  /** Skips blanks, commas, comments and discarded forms. Returns the new position. */
  skip(): number {
    const text = this.text;
    for (;;) {
      while (this.position < text.length && (kindOf(text.charCodeAt(this.position)) & BLANK) !== 0)
        this.position += 1;
      if (text.startsWith(';', this.position)) {
        const end = text.indexOf('\n', this.position);
        this.position = end === -1 ? text.length : end;
      } else if (text.startsWith('#_', this.position)) {
        this.position += 2;
        this.#taggedForm();
      } else return this.position;
    }
  }

  form(): Json {
    this.skip();
    switch (this.text.charAt(this.position)) {
      case '':
        throw this.ends('the text ends where a value was expected');
      case '{':
        return this.#map('');
      case '[':
        return this.#sequence(']');
      case '(':
        return this.#sequence(')');
      case '"':
        return this.#string();
      case '\\':
        return this.#character();
      case '#':
        return this.#hashForm();
      default:
        return this.#atom();
    }
  }

  #sequence(close: string): Json[] {
    const start = this.position;
    if (++this.#depth > DEPTH_MAX) throw this.fail(TOO_DEEP);
    this.position += 1;
    const items: Json[] = [];
    while (this.text[this.skip()] !== close) {
      if (this.position >= this.text.length)
        throw this.ends(`expected a closing ${close}: it is never closed`, start);
      items.push(this.form());
    }
    this.position += 1;
    this.#depth -= 1;
    return items;
  }

  #map(namespace: string): Json {
    const start = this.position;
    const items = this.#sequence('}');
    if (items.length % 2 !== 0) throw this.fail('a map has a key without a value', start);
    const map: Record<string, Json> = {};
    for (let index = 0; index < items.length; index += 2) {
      const key = items[index];
      const name = typeof key === 'string' ? key : canonical(key);
      if (name !== key && name.includes(KEY_TOO_DEEP))
        throw this.fail('keys of maps are nested more than 8 deep', start);
      const full = namespace === '' || name.includes('/') ? name : `${namespace}/${name}`;
      const value = items[index + 1];
      // Assigning a property of this name would set the map's prototype.
      if (full === '__proto__') Object.defineProperty(map, full, { ...PROPERTY, value });
      else map[full] = value;
    }
    return map;
  }

  #string(): string {
    const start = this.position;
    const end = closingQuote(this.text, start);
    if (end === -1) throw this.ends('expected a closing ": the string is never closed', start);
    this.position = end + 1;
    const raw = this.text.slice(start + 1, end);
    return raw.includes('\\') ? raw.replaceAll(ESCAPE, (_, code: string) => this.#escape(code, start)) : raw;
  }

  #escape(code: string, start: number): string {
    if (code.length === 'u0000'.length) return String.fromCharCode(parseInt(code.slice(1), 16));
    const character = ESCAPES[code];
    if (character === undefined) throw this.fail(`a string has the unknown escape \\${code}`, start);
    return character;
  }

  #character(): string {
    const start = this.position;
    const name = this.match(CHARACTER)?.[1] ?? '';
    if (name.length === 1) return name;
    if (/^u[0-9a-fA-F]{4}$/.test(name)) return String.fromCharCode(parseInt(name.slice(1), 16));
    const character = Object.hasOwn(CHARACTERS, name) ? CHARACTERS[name] : undefined;
    if (character === undefined) throw this.fail(`unknown character \\${name.slice(0, SHOWN_MAX)}`, start);
    return character;
  }

  #hashForm(): Json {
    const start = this.position;
    this.position += 1;
    const next = this.text[this.position];
    if (next === '{') return { $set: this.#sequence('}') };
    if (next === '"') return this.#string();
    if (next === '<') return this.#unreadable();
    const tag = this.#token(this.position);
    if (tag === '') throw this.fail('expected a tag after #', start);
    if (tag.startsWith('#')) return tag.slice(1);
    if (!tag.startsWith(':')) return this.#taggedForm();
    if (tag.length > TOKEN_MAX) throw this.fail(`a namespace is longer than ${TOKEN_MAX} characters`, start);
    this.skip();
    if (this.position >= this.text.length) throw this.ends(`expected a map after #${tag}`, start);
    if (this.text[this.position] !== '{') throw this.fail(`expected a map after #${tag}`, start);
    return this.#map(tag.slice(1));
  }

  /** Reads an object as Clojure printed it before version 1.7, `#<Name text>`. Such objects may be nested. */
  #unreadable(): string {
    const start = this.position;
    let depth = 0;
    do {
      const mark = this.match(ANGLE)?.[0];
      if (mark === undefined) throw this.ends('expected a closing >: the object is never closed', start);
      depth += mark.endsWith('<') ? 1 : -1;
    } while (depth > 0);
    return this.text.slice(start + 1, this.position - 1);
  }

  #atom(): Json {
    const start = this.position;
    const token = this.#token(start);
    if (token === '') throw this.fail(`unexpected ${this.text[start]}`, start);
    if (token.startsWith(':') && token.length > 1) return token.slice(1);
    if (SMALL_INTEGER.test(token)) return Number(token);
    if (/^[+-]?\d/.test(token)) return this.#number(token, start);
    const constant = CONSTANTS.get(token);
    return constant === undefined ? token : constant;
  }

  #number(token: string, start: number): Json {
    if (INTEGER.test(token)) return exactNumber(token.replace(/N$/, '').replace(/^\+/, ''));
    const hexadecimal = token.length > TOKEN_MAX ? null : HEXADECIMAL.exec(token);
    if (hexadecimal !== null)
      return exactNumber(`${hexadecimal[1]}${BigInt(hexadecimal[2])}`.replace('+', ''));
    if (DECIMAL.test(token)) return exactNumber(token.replace(/M$/, ''));
    if (RATIO.test(token)) return token;
    throw this.fail(`expected a number, got ${token.slice(0, SHOWN_MAX)}`, start);
  }
}
