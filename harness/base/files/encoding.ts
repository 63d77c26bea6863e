/**
 * Detects the encoding of a text file. UTF-8 is read as it is. UTF-16, which Windows programs write, is converted
 * while it is read. Other encodings are refused, because a wrong guess could make two different values equal.
 */
import { isUtf8 } from 'node:buffer';
import { attempt } from '../attempt.ts';
import { UsageError } from '../errors.ts';

type Encoding = 'utf-8' | 'utf-16le' | 'utf-16be' | 'utf-32';

const MARK = Buffer.from('\ufeff');
const LONGEST_MARK = 4;
const NEWLINE = 0x0a;

/** Number of characters that errors show before and after an invalid character. */
const SHOWN = 12;

/** Converts a text to UTF-8 without a byte order mark. The text can arrive in pieces of any size. */
export class Utf8Converter {
  readonly #name: string;
  /** The first bytes, until there are enough to detect the encoding. */
  #begun: Buffer | undefined = Buffer.alloc(0);
  /** Undefined for UTF-8. */
  #utf16: TextDecoder | undefined;

  /** @param name how errors refer to the text */
  constructor(name: string) {
    this.#name = name;
  }

  /** Converts the next piece. Throws a UsageError for an unsupported encoding. */
  take(piece: Buffer): Buffer {
    if (this.#begun === undefined) return this.#convert(piece);
    const begun = this.#begun.length === 0 ? piece : Buffer.concat([this.#begun, piece]);
    if (begun.length >= LONGEST_MARK) return this.#begin(begun);
    this.#begun = Buffer.from(begun);
    return Buffer.alloc(0);
  }

  /** The rest of the text, after the last piece. Drops half a character at the end, which a killed writer can leave. */
  rest(): Buffer {
    return this.#begun === undefined ? Buffer.alloc(0) : this.#begin(this.#begun);
  }

  #begin(bytes: Buffer): Buffer {
    this.#begun = undefined;
    const encoding = encodingOf(bytes);
    if (encoding === 'utf-32')
      throw new UsageError(
        `${this.#name}: the file is encoded as UTF-32, which is not supported: save it as UTF-8`,
      );
    if (encoding !== 'utf-8') this.#utf16 = new TextDecoder(encoding, { fatal: true });
    return this.#convert(bytes.subarray(startsWith(bytes, MARK) ? MARK.length : 0));
  }

  #convert(bytes: Buffer): Buffer {
    if (this.#utf16 === undefined) return bytes;
    try {
      return Buffer.from(this.#utf16.decode(bytes, { stream: true }));
    } catch (error) {
      const message = `${this.#name}: the file mixes UTF-16 with a different encoding: save it as UTF-8`;
      throw new UsageError(message, { cause: error });
    }
  }
}

/** Checks the byte order mark. Without one, a zero byte in each of the first characters indicates UTF-16. */
function encodingOf(bytes: Buffer): Encoding {
  if (startsWith(bytes, [0xff, 0xfe, 0, 0]) || startsWith(bytes, [0, 0, 0xfe, 0xff])) return 'utf-32';
  const head = bytes.toString('latin1', 0, LONGEST_MARK);
  if (/^(\xff\xfe|[\t-~]\0[\t-~]\0)/.test(head)) return 'utf-16le';
  return /^(\xfe\xff|\0[\t-~]\0[\t-~])/.test(head) ? 'utf-16be' : 'utf-8';
}

function startsWith(bytes: Uint8Array, expected: ArrayLike<number>): boolean {
  for (let at = 0; at < expected.length; at++) if (bytes[at] !== expected[at]) return false;
  return true;
}

/** The first line that is not valid text. */
export interface EncodingFault {
  /** Counted from 1 within the given lines. */
  readonly line: number;
  readonly message: string;
}

/** Finds bytes that are not valid UTF-8 text. With `torn`, the last line may end in half a character. */
export function encodingFault(lines: Buffer, torn: boolean): EncodingFault | undefined {
  if (isText(lines, torn)) return undefined;
  for (let [line, start] = [1, 0]; ; line += 1) {
    const newline = lines.indexOf(NEWLINE, start);
    const text = lines.subarray(start, newline === -1 ? lines.length : newline);
    if (newline === -1 || !isText(text, false)) return { line, message: faultOf(text) };
    start = newline + 1;
  }
}

function isText(bytes: Buffer, torn: boolean): boolean {
  return !bytes.includes(0) && (isUtf8(bytes) || (torn && isBeginningOfUtf8(bytes)));
}

function isBeginningOfUtf8(bytes: Buffer): boolean {
  const decoder = new TextDecoder('utf-8', { fatal: true });
  return attempt(() => decoder.decode(bytes, { stream: true })) !== undefined;
}

function faultOf(line: Buffer): string {
  if (line.includes(0)) {
    return 'expected text, got NUL bytes: the file is binary, corrupt, or in two encodings (UTF-8 and UTF-16)';
  }
  const text = line.toString();
  const at = text.indexOf('\ufffd');
  const shown = text.slice(Math.max(0, at - SHOWN), at + SHOWN).trim();
  return `expected UTF-8, got "${shown}": convert the file, for instance with iconv -f WINDOWS-1252 -t UTF-8`;
}
