/**
 * Turns the bytes of users' files into text. A byte order mark selects UTF-16, which Windows programs write, and
 * everything else must be UTF-8. Nothing is guessed, because a wrong guess could make two different values equal.
 */
import { isUtf8 } from 'node:buffer';
import { readFileSync, statSync } from 'node:fs';
import { attempt } from './attempt.ts';
import { UsageError, messageOf } from './errors.ts';
import { LIMITS, withinLimit } from './limits.ts';
import { plural } from './words.ts';

const UTF8_MARK = Buffer.from('\ufeff');
const UTF16_MARKS: Readonly<Partial<Record<string, string>>> = { fffe: 'utf-16le', feff: 'utf-16be' };
const NEWLINE = 0x0a;

/** This message does not quote the invalid line, which may hold a password. */
export const WRONG_ENCODING =
  'expected UTF-8, or UTF-16 with a byte order mark, but the file has another encoding or is binary: save it as UTF-8';

interface TextOptions {
  readonly unpack?: (bytes: Buffer) => Buffer;
  /** What else the user can do about a file that is not text. */
  readonly remedy?: string | undefined;
  /** Replaces invalid bytes, so that the rest can be read. */
  readonly isLenient?: boolean;
}

/** Throws a UsageError that begins with `name`. */
export function readText(file: string, name = file, { unpack, remedy, isLenient }: TextOptions = {}): string {
  let bytes: Buffer;
  try {
    bytes = readFileSync(file);
    bytes = unpack?.(bytes) ?? bytes;
  } catch (error) {
    const isMissing = (error as NodeJS.ErrnoException).code === 'ENOENT';
    const advice = remedy === undefined ? '' : `; ${remedy}`;
    const why = isMissing ? 'there is no such file' : `cannot be read: ${messageOf(error)}${advice}`;
    throw new UsageError(`${name}: ${why}`, { cause: error });
  }
  withinLimit(LIMITS.text, name, bytes.length, plural(bytes.length, 'byte'));
  const text = new Utf8Converter(name).take(bytes, true);
  const line = isLenient === true ? undefined : findInvalidLine(text);
  if (line !== undefined)
    throw new UsageError(`${name}:${line}: ${WRONG_ENCODING}${remedy ? `, or ${remedy}` : ''}`);
  return text.toString();
}

/**
 * For files that are searched, such as for secrets, so that one invalid byte must not hide the rest. Empty unless it is
 * a regular file: some password managers make `.env` a named pipe, which would block.
 */
export function salvageText(file: string): string {
  return attempt(() => (statSync(file).isFile() ? readText(file, file, { isLenient: true }) : '')) ?? '';
}

/** Converts a file that arrives in pieces to UTF-8 without a mark. UTF-8 itself passes through, which costs nothing. */
export class Utf8Converter {
  readonly #name: string;
  /** Collects the first bytes until there are enough to recognize a mark. Undefined once the encoding is known. */
  #head: Buffer | undefined = Buffer.alloc(0);
  #utf16: TextDecoder | undefined;

  constructor(name: string) {
    this.#name = name;
  }

  /** Drops half a character of UTF-16 at the end, which a killed writer can leave. */
  take(piece: Buffer, isLast = false): Buffer {
    let bytes = piece;
    if (this.#head !== undefined) {
      if (this.#head.length > 0) bytes = Buffer.concat([this.#head, piece]);
      if (bytes.length < UTF8_MARK.length && !isLast) {
        this.#head = Buffer.from(bytes);
        return Buffer.alloc(0);
      }
      this.#head = undefined;
      if (UTF8_MARK.equals(bytes.subarray(0, UTF8_MARK.length))) return bytes.subarray(UTF8_MARK.length);
      const encoding = UTF16_MARKS[bytes.toString('hex', 0, 2)];
      if (encoding !== undefined) this.#utf16 = new TextDecoder(encoding, { fatal: true });
    }
    try {
      return this.#utf16 === undefined ? bytes : Buffer.from(this.#utf16.decode(bytes, { stream: true }));
    } catch (error) {
      throw new UsageError(`${this.#name}: ${WRONG_ENCODING}`, { cause: error });
    }
  }
}

/** The number of the first line that is not text in UTF-8. With `isTorn`, the last may end in half a character. */
export function findInvalidLine(lines: Buffer, isTorn = false): number | undefined {
  if (isText(lines, isTorn)) return undefined;
  for (let line = 1, start = 0; ; line++) {
    const end = lines.indexOf(NEWLINE, start);
    if (end === -1 || !isText(lines.subarray(start, end), false)) return line;
    start = end + 1;
  }
}

/** NUL bytes are valid in UTF-8, but they are what UTF-16 without a mark and UTF-32 look like. */
function isText(bytes: Buffer, isTorn: boolean): boolean {
  if (bytes.includes(0)) return false;
  const decodeStart = (): string => new TextDecoder('utf-8', { fatal: true }).decode(bytes, { stream: true });
  return isUtf8(bytes) || (isTorn && attempt(decodeStart) !== undefined);
}
