/** What the complete readers of JSON and EDN share: their place in a text, their errors, and their limits. */
import type { Json } from '../../../base/json.ts';
import { LIMITS } from '../../../base/limits.ts';

export const DEPTH_MAX = LIMITS.nesting.most;
export const TOO_DEEP = `collections are nested more than ${DEPTH_MAX} deep`;

/** Makes the error for a line of the text, counted from 1. */
export type Malformed = (line: number, message: string) => Error;

export abstract class FormReader {
  readonly text: string;
  position = 0;
  /** After an error: whether the text ended within a form, so that more text might complete it. */
  unfinished = false;
  readonly #malformed: Malformed;

  constructor(text: string, malformed: Malformed) {
    this.text = text;
    this.#malformed = malformed;
  }

  /** Skips what may stand between two forms. Returns the new position. */
  abstract skip(): number;

  abstract form(): Json;

  /** Enters a list or a map, if one comes next. Returns the bracket that closes it. */
  abstract enter(): string | undefined;

  /** Reads the name of a field, in a map that was entered. */
  name(): Json {
    return this.form();
  }

  entry(): Json {
    return this.form();
  }

  accept(characters: string): boolean {
    if (!this.text.startsWith(characters, this.position)) return false;
    this.position += characters.length;
    return true;
  }

  fail(message: string, position = this.position): Error {
    return this.#malformed(1 + newlinesIn(this.text.slice(0, position)), message);
  }

  /** Makes an error for a text that ends too early, and sets `unfinished`. */
  ends(message: string, position = this.position): Error {
    this.unfinished = true;
    return this.fail(message, position);
  }

  protected match(pattern: RegExp): RegExpExecArray | null {
    pattern.lastIndex = this.position;
    const match = pattern.exec(this.text);
    if (match !== null) this.position += match[0].length;
    return match;
  }
}

export function newlinesIn(text: string): number {
  let count = 0;
  for (let at = text.indexOf('\n'); at !== -1; at = text.indexOf('\n', at + 1)) count += 1;
  return count;
}

/** The position of the quote that closes the string at `start`, or -1. */
export function closingQuote(text: string, start: number): number {
  for (let end = text.indexOf('"', start + 1); end !== -1; end = text.indexOf('"', end + 1)) {
    let slashes = 0;
    while (text[end - 1 - slashes] === '\\') slashes += 1;
    if (slashes % 2 === 0) return end;
  }
  return -1;
}
