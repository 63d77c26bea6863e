/**
 * The text of a history, with its name: cuts it into blocks of whole lines, and makes errors that point to a line. It
 * uses blocks because a large history does not fit into one JavaScript string (about 512 MB), and a streamed one may
 * not even fit into memory.
 */
import { UsageError } from '../../base/errors.ts';
import { Utf8Converter, WRONG_ENCODING, findInvalidLine } from '../../base/read-text.ts';
import { LIMITS } from '../../base/limits.ts';
import { withNewlines, withoutUnseen } from './plain-text.ts';

const NEWLINE = 0x0a;
const RETURN = 0x0d;
const QUOTE = 0x22;
const BACKSLASH = 0x5c;
const CLOSE_MAP = 0x7d;
const GOT_LENGTH_MAX = 60;
/**
 * A block holds a few hundred operations. Those of larger blocks live so long that the garbage collector copies them,
 * and smaller blocks cost more than they save.
 */
const BLOCK_BYTES = 1 << 17;
export const LENGTH_MAX = { bytes: LIMITS.historyEntry.most, words: LIMITS.historyEntry.words };
export const LINE_TOO_LONG = `the line is longer than ${LENGTH_MAX.words}: write one operation per line`;
/** The beginning of JSON or EDN, which may have a whole history on one line. */
const BRACKETED = /^\s*(#[\w.]+\s*)?([[(]\s*(#[\w.]+\s*)?)?\{\s*[":]/;
const BRACKETED_BYTES = 200;
/** No string of JSON can hold this text. Looking for it in the tail of a block saves a pass over all quotes. */
const BETWEEN_OBJECTS = /\}, ?\{"\w+":/;

/** An error in a history. `field` is the field of the entry that is at fault, if one is. */
export class Malformed extends UsageError {
  field: string | undefined;
}

/** The name of a history in errors, and the errors that point into it. */
export class SourceName {
  readonly name: string;

  constructor(name: string) {
    this.name = name;
  }

  /** An error at this line, counted from 1. */
  malformed(line: number, message: string, field?: string): UsageError {
    return Object.assign(new Malformed(`${this.name}:${line}: ${message}`), { field });
  }

  malformedField(line: number, field: string, expected: string, got: unknown): UsageError {
    return this.malformed(line, `field "${field}": expected ${expected}, got ${abridged(got)}`, field);
  }
}

/** Whole lines, without the newline at the end of the last one. */
export class TextBlock {
  /** Encoded as UTF-8. The next block overwrites them, so a parser copies what it keeps. */
  readonly bytes: Buffer;
  /** Whether the last line has no newline, as after its writer was killed. Only the last block can be torn. */
  readonly torn: boolean;
  /**
   * Number of NUL bytes behind the text, which were removed. A power failure leaves them when a file has grown but
   * its data was not yet written.
   */
  readonly zeros: number;
  /** Whether the last line goes on in the next block. Only long lines of JSON and EDN are cut, behind a brace. */
  readonly continues: boolean;

  constructor(bytes: Buffer, torn: boolean, zeros = 0, continues = false) {
    this.bytes = bytes;
    this.torn = torn;
    this.zeros = zeros;
    this.continues = continues;
  }

  get text(): string {
    return this.bytes.toString();
  }
}

/** A line is not valid text, and its number is unknown. Reading the file again, and counting lines, finds it. */
export class UncountedLine extends UsageError {}

/** Bytes that wait for more. They stay in one buffer, so that reading leaves no garbage. */
export class HeldBytes {
  #buffer = Buffer.alloc(0);
  #length = 0;

  get length(): number {
    return this.#length;
  }

  /** Valid until the next change. */
  get bytes(): Buffer {
    return this.#buffer.subarray(0, this.#length);
  }

  add(bytes: Uint8Array): void {
    const length = this.#length + bytes.length;
    if (length > this.#buffer.length) {
      const larger = Buffer.allocUnsafe(2 * length);
      larger.set(this.bytes);
      this.#buffer = larger;
    }
    this.#buffer.set(bytes, this.#length);
    this.#length = length;
  }

  drop(count: number): void {
    this.#buffer.copyWithin(0, count, this.#length);
    this.#length -= count;
  }
}

/** Cuts bytes into blocks of plain text. The blocks are the same for pieces of any size. */
export class BlockCutter {
  readonly #source: SourceName;
  readonly #blockBytes: number;
  readonly #countsLines: boolean;
  readonly #converter: Utf8Converter;
  readonly #held = new HeldBytes();
  /** Number of held bytes in which no block can end. */
  #searched = 0;
  #isFirst = true;
  #isBracketed: boolean | undefined;
  /** The held length at which to search for a brace again. A search with every piece would take quadratic time. */
  #nextBraceSearch = 0;
  /** Number of lines before the held bytes. Undefined if lines are not counted. */
  #linesBefore: number | undefined = 0;

  /**
   * @param countsLines whether to count lines, which costs a tenth of the time to read our own format
   * @param blockBytes usual size of a block; only tests change it
   */
  constructor(name: string, countsLines: boolean, blockBytes = BLOCK_BYTES) {
    this.#source = new SourceName(name);
    this.#countsLines = countsLines;
    this.#blockBytes = blockBytes;
    this.#converter = new Utf8Converter(name);
  }

  /**
   * Takes the next piece, and yields the blocks that are now complete. Throws a UsageError for a line that is too
   * long or not valid text, or an `UncountedLine` if lines are not counted.
   */
  *take(piece: Buffer): Generator<TextBlock, void> {
    yield* this.#takeText(this.#converter.take(piece));
  }

  /** Yields the rest after the last piece. Throws like `take`. */
  *rest(): Generator<TextBlock, void> {
    yield* this.#takeText(this.#converter.take(Buffer.alloc(0), true));
    if (this.#held.length > 0) yield this.#createBlock(this.#held.bytes, true);
  }

  *#takeText(text: Buffer): Generator<TextBlock, void> {
    const held = this.#held;
    for (let start = 0; start < text.length;) {
      const wanted = this.#searched + this.#blockBytes - held.length;
      held.add(text.subarray(start, start + wanted));
      start += wanted;
      if (start >= text.length) return;
      const end = this.#blockEnd(held.bytes);
      if (end > 0) {
        yield this.#createBlock(held.bytes.subarray(0, end), false);
        held.drop(end);
        this.#nextBraceSearch = 0;
      }
      this.#searched = held.length;
    }
  }

  /** The offset at which the next block ends, or 0 if it needs more bytes. */
  #blockEnd(held: Buffer): number {
    this.#isBracketed ??= BRACKETED.test(held.toString('latin1', 0, BRACKETED_BYTES));
    // A short first block, such as `[` before a long line, would not show the format.
    const from = Math.max(this.#searched, this.#blockBytes >> 1);
    if (held.includes(NEWLINE, from)) return held.lastIndexOf(NEWLINE) + 1;
    if (this.#isBracketed && held.length >= this.#nextBraceSearch) {
      const end = findCutAfterBrace(held);
      if (end > this.#blockBytes >> 1) return end;
      this.#nextBraceSearch = 2 * held.length;
    }
    if (held.length <= LENGTH_MAX.bytes) return 0;
    throw this.#malformed(newlinesIn(held) + 1, LINE_TOO_LONG);
  }

  /** @param line counted from the first held line */
  #malformed(line: number, message: string): UsageError {
    if (this.#linesBefore === undefined) return new UncountedLine(`${this.#source.name}: ${message}`);
    return this.#source.malformed(this.#linesBefore + line, message);
  }

  #createBlock(held: Buffer, last: boolean): TextBlock {
    const isOnlyBlock = last && this.#isFirst;
    this.#isFirst = false;
    const zeros = last ? countTrailingZeros(held) : 0;
    if (zeros > 0 && zeros === held.length && isOnlyBlock) {
      throw this.#source.malformed(
        1,
        "expected text, got NUL bytes only: the file's content was lost, possibly in a power failure",
      );
    }
    const lines = withNewlines(held.subarray(0, held.length - zeros), isOnlyBlock, held);
    const invalidLine = findInvalidLine(lines, last);
    if (invalidLine !== undefined) throw this.#malformed(invalidLine, WRONG_ENCODING);
    this.#linesBefore = this.#countsLines ? (this.#linesBefore ?? 0) + newlinesIn(lines) : undefined;
    const bytes = withoutUnseen(lines);
    if (bytes[bytes.length - 1] === NEWLINE) return new TextBlock(bytes.subarray(0, -1), false, zeros);
    // Without a newline, the last block is torn, and any other was cut within a line that continues.
    return new TextBlock(bytes, last, zeros, !last);
  }
}

/** The offset behind a late closing brace of the last line, or 0. `withoutUnseen` needs strings to stay uncut. */
function findCutAfterBrace(bytes: Buffer): number {
  const start = bytes.lastIndexOf(NEWLINE) + 1;
  // The line ends of old Macs are recognised only in a whole text.
  if (bytes.includes(RETURN, start)) return 0;
  const tail = Math.max(start, bytes.length - (bytes.length >> 4));
  const between = bytes.toString('latin1', tail).search(BETWEEN_OBJECTS);
  if (between !== -1) return tail + between + 1;
  let end = 0;
  let isInString = false;
  for (let at = start; at < bytes.length; at++) {
    const byte = bytes[at];
    if (byte === QUOTE) isInString = !isInString;
    else if (byte === BACKSLASH) at += 1;
    else if (byte === CLOSE_MAP && !isInString) end = at + 1;
  }
  return end;
}

function countTrailingZeros(bytes: Buffer): number {
  let end = bytes.length;
  while (end > 0 && bytes[end - 1] === 0) end -= 1;
  return bytes.length - end;
}

function newlinesIn(bytes: Buffer): number {
  let count = 0;
  for (let at = bytes.indexOf(NEWLINE); at !== -1; at = bytes.indexOf(NEWLINE, at + 1)) count += 1;
  return count;
}

/** A text that is completely in memory. */
export class HistorySource extends SourceName {
  readonly #bytes: Buffer;
  readonly #blockBytes: number | undefined;

  /** @param blockBytes see `BlockCutter` */
  constructor(name: string, bytes: Uint8Array, blockBytes?: number) {
    super(name);
    this.#bytes = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
    this.#blockBytes = blockBytes;
  }

  /** The first block, which is the whole text if that is short. Throws like `blocks`. */
  get head(): string {
    for (const { text } of this.blocks()) return text;
    return '';
  }

  /** The text in blocks. Throws a UsageError if it is not valid text. */
  *blocks(): Generator<TextBlock, void> {
    const cutter = new BlockCutter(this.name, true, this.#blockBytes);
    yield* cutter.take(this.#bytes);
    yield* cutter.rest();
  }

  /** The lines, without their ends. A newline at the end of the text does not start another line. */
  *lines(): Generator<string, void> {
    let begun = '';
    for (const { text, continues } of this.blocks()) {
      begun += text;
      if (continues) continue;
      yield* begun.split('\n');
      begun = '';
    }
  }

  /** Whether the last line has no newline, as after its writer was killed. */
  get torn(): boolean {
    return this.#bytes.length > 0 && this.#bytes[this.#bytes.length - 1] !== NEWLINE;
  }
}

function abridged(value: unknown): string {
  if (value === undefined) return 'nothing';
  const text = JSON.stringify(value);
  return text.length > GOT_LENGTH_MAX ? `${text.slice(0, GOT_LENGTH_MAX)}…` : text;
}
