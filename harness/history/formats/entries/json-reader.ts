/** Reads JSON values one by one. The reader finds the end of a value by its brackets, and JSON.parse does the rest. */
import { exactNumber } from '../../../base/decimal.ts';
import { messageOf } from '../../../base/errors.ts';
import type { Json } from '../../../base/json.ts';
import { closingQuote, DEPTH_MAX, FormReader, TOO_DEEP } from './form-reader.ts';

const BETWEEN = /[\s,]*/y;
const TOKEN = /[^][^\s,\]}]*/y;
const MAY_BE_INEXACT = /[\d.]{16}|\d[eE][+-]?\d{3,}(?:[\s,\]}]|$)/;
const SHOWN_MAX = 60;

/** JSON.parse for histories, with `exactNumber`. Throws a SyntaxError if the text is not JSON or nests too deep. */
export function parseExact(text: string): Json {
  if (text.length > DEPTH_MAX && endOf(text, 0) === 'too deep') throw new SyntaxError(TOO_DEEP);
  return (MAY_BE_INEXACT.test(text) ? JSON.parse(text, reviveExactly) : JSON.parse(text)) as Json;
}

function reviveExactly(_name: string, value: unknown, context?: { readonly source?: string }): unknown {
  return typeof value === 'number' && context?.source !== undefined ? exactNumber(context.source) : value;
}

/** The position behind the next string, list or object. */
export function endOf(text: string, start: number): number | 'open' | 'too deep' {
  let depth = 0;
  for (let at = start; at < text.length; at++) {
    const character = text[at];
    if (character === '"') at = closingQuote(text, at);
    else if (character === '[' || character === '{') depth += 1;
    else if (character === ']' || character === '}') depth -= 1;
    else continue;
    if (at === -1) break;
    if (depth > DEPTH_MAX) return 'too deep';
    if (depth <= 0) return at + 1;
  }
  return 'open';
}

export class JsonReader extends FormReader {
  static readonly notation = 'json';

  /** Commas count as blanks, because writers that append entries leave one too many or too few. */
  skip(): number {
    this.match(BETWEEN);
    return this.position;
  }

  enter(): string | undefined {
    this.skip();
    if (this.accept('[')) return ']';
    return this.accept('{') ? '}' : undefined;
  }

  form(): Json {
    return this.#read('a JSON value', 'the text ends before this value is complete');
  }

  override name(): Json {
    const name = this.form();
    if (this.skip() === this.text.length) throw this.ends('expected a colon and a value');
    if (typeof name === 'string' && this.accept(':')) return name;
    throw this.fail('expected the name of a field in quotes, and a colon');
  }

  override entry(): Json {
    const expected = 'an operation as a JSON object';
    const start = this.skip();
    if (this.text[start] === '{')
      return this.#read(expected, 'expected a closing }: this operation is never closed');
    throw this.fail(`expected ${expected}, got ${this.match(TOKEN)?.[0].slice(0, SHOWN_MAX) ?? ''}`, start);
  }

  #read(expected: string, neverClosed: string): Json {
    const { text } = this;
    const start = this.skip();
    const isToken = start < text.length && !'"[{'.includes(text[start]);
    if (isToken) this.match(TOKEN);
    const end = isToken ? this.position : endOf(text, start);
    if (end === 'open') throw this.ends(neverClosed);
    if (end === 'too deep') throw this.fail(TOO_DEEP);
    this.position = end;
    try {
      return parseExact(text.slice(start, end));
    } catch (error) {
      throw this.fail(`expected ${expected}: ${messageOf(error)}`, start);
    }
  }
}
