/**
 * Splits JSON or EDN into the entries of a history. The entries follow one another, or are the elements of one list,
 * which may stand in a map (wrapper.ts). Line ends do not matter. Only the entry that is being read is in memory.
 *
 * The scanner reads nearly all entries from bytes. Where it stops, the notation's complete reader takes one step on
 * decoded text: over a bracket, a comment or an unusual entry.
 */
import type { HistoryBuilder } from '../builder.ts';
import type { HistoryParser } from '../format.ts';
import { HeldBytes, LENGTH_MAX, type TextBlock } from '../source.ts';
import { EntryScanner } from './entry-scanner.ts';
import { newlinesIn, type FormReader, type Malformed } from './form-reader.ts';
import { endOf } from './json-reader.ts';
import { hasType, Wrapper } from './wrapper.ts';

const LINE_END = Buffer.from('\n');
/** Number of characters that show whether the first map is one entry of several. */
const HEAD_LENGTH = 1 << 14;
const HUGE_BYTES = 1 << 24;

interface ReaderClass {
  readonly notation: 'json' | 'edn';
  new (text: string, malformed: Malformed): FormReader;
}

export type EntrySink = Pick<HistoryBuilder, 'source' | 'add' | 'note' | 'noteTorn'>;

export class EntriesParser implements HistoryParser {
  readonly #Reader: ReaderClass;
  readonly #sink: EntrySink;
  readonly #scanner: EntryScanner;
  readonly #held = new HeldBytes();
  /** The length that the held bytes must reach before the next attempt to read them. */
  #nextAttemptBytes = HEAD_LENGTH;
  /** The offset and the line up to which the held bytes are read. */
  #offset = 0;
  #line = 1;
  #torn = false;
  /** What comes next. `fields`: the wrapper's fields behind its list. */
  #next: 'beginning' | 'entries' | 'fields' | 'nothing' = 'beginning';
  /** The bracket that closes the open list or wrapper, and the line on which the outermost of them begins. */
  #closingBracket: string | undefined;
  #openLine = 1;
  #wrapper: Wrapper | undefined;

  constructor(Reader: ReaderClass, sink: EntrySink) {
    this.#Reader = Reader;
    this.#sink = sink;
    this.#scanner = new EntryScanner(Reader.notation);
  }

  take({ bytes, torn, continues }: TextBlock): void {
    const held = this.#held;
    this.#torn = torn;
    held.add(bytes);
    if (!torn && !continues) held.add(LINE_END);
    if (held.length < this.#nextAttemptBytes && !torn) return;
    // Behind a missing bracket, the rest of a file is one entry. Counting brackets is much cheaper than reading it.
    const isHuge = this.#next === 'entries' && this.#nextAttemptBytes > HUGE_BYTES;
    const isStillOpen = isHuge && endOf(held.bytes.toString('latin1'), 0) === 'open';
    if (!isStillOpen) this.#read();
    if (held.length > LENGTH_MAX.bytes) {
      const remedy =
        'look for a missing bracket or quote; a list of operations in a map needs the name "history"';
      throw this.#sink.source.malformed(
        this.#line,
        `the entry is longer than ${LENGTH_MAX.words}: ${remedy}`,
      );
    }
    // Starting the entry again with every block would take quadratic time for an entry that spans many blocks.
    this.#nextAttemptBytes = Math.min(4 * held.length, LENGTH_MAX.bytes + 1);
  }

  end(): void {
    const unfinished = this.#read();
    if (unfinished !== undefined) {
      const isTornLastLine =
        this.#torn && this.#closingBracket === undefined && !this.#held.bytes.includes(LINE_END);
      if (!isTornLastLine) throw unfinished;
      this.#sink.noteTorn(this.#line);
    }
    if (this.#closingBracket === undefined) return;
    // Only a bare list of JSON may stay open, as it does when its writer is killed.
    if (this.#Reader.notation === 'edn' || this.#wrapper !== undefined) {
      throw this.#sink.source.malformed(
        this.#openLine,
        `expected a closing ${this.#closingBracket}: it is never closed`,
      );
    }
    this.#sink.note('the list of operations is never closed: the file may be cut off');
  }

  /** Reads all that is complete in the held bytes, and drops it. Returns the error for a form that is not complete. */
  #read(): Error | undefined {
    const { bytes } = this.#held;
    this.#offset = 0;
    this.#scanner.begin(bytes);
    this.#scan();
    const unfinished = this.#offset < bytes.length ? this.#readText(bytes) : undefined;
    this.#held.drop(Math.min(this.#offset, bytes.length));
    return unfinished;
  }

  #scan(): void {
    const scanner = this.#scanner;
    const { cursor } = scanner;
    cursor.position = this.#offset;
    cursor.lines = this.#line;
    for (;;) {
      cursor.skipGap();
      this.#offset = cursor.position;
      this.#line = cursor.lines;
      const entry = this.#next === 'entries' ? scanner.scan() : undefined;
      if (entry === undefined) return;
      this.#sink.add(entry, this.#line);
    }
  }

  /**
   * Alternates between the reader and the scanner. Positions are converted, because the reader counts characters and
   * the scanner counts bytes.
   */
  #readText(bytes: Buffer): Error | undefined {
    const text = bytes.toString('utf8', this.#offset);
    const isAscii = text.length === bytes.length - this.#offset;
    const linesBefore = this.#line - 1;
    const { source } = this.#sink;
    const reader = new this.#Reader(text, (line, why) => source.malformed(linesBefore + line, why));
    try {
      for (let start = 0; reader.skip() < text.length; start = reader.position) {
        // If the reader has skipped a comment, the scanner gets the first try at what follows.
        if (reader.position === start) this.#readOneStep(reader);
        const passed = text.slice(start, reader.position);
        const offset = this.#offset + (isAscii ? passed.length : Buffer.byteLength(passed));
        this.#offset = offset;
        this.#line += newlinesIn(passed);
        this.#scan();
        reader.position += isAscii
          ? this.#offset - offset
          : bytes.toString('utf8', offset, this.#offset).length;
      }
      return undefined;
    } catch (error) {
      if (reader.unfinished && error instanceof Error) return error;
      throw error;
    }
  }

  /** Changes nothing if the text ends too early, so that the step can be repeated with more text. */
  #readOneStep(reader: FormReader): void {
    if (this.#next === 'nothing') throw reader.fail('expected nothing after the collection of operations');
    if (this.#next === 'beginning') this.#begin(reader);
    else if (this.#closingBracket !== undefined && reader.accept(this.#closingBracket)) {
      const isInWrapper = this.#wrapper !== undefined && this.#next === 'entries';
      this.#next = isInWrapper ? 'fields' : 'nothing';
      this.#closingBracket = isInWrapper ? '}' : undefined;
    } else if (this.#next === 'fields') this.#wrapper?.passField(reader);
    else this.#sink.add(reader.entry(), this.#line);
  }

  #begin(reader: FormReader): void {
    const start = reader.position;
    const close = reader.enter();
    if (close === '}' && !this.#beginsWithEntry(reader.text.slice(start, start + HEAD_LENGTH))) {
      this.#wrapper = Wrapper.enter(reader);
    }
    this.#next = 'entries';
    this.#openLine = this.#line;
    this.#closingBracket = close === '}' ? this.#wrapper?.close : close;
    // Without a list, the bracket belongs to the first entry.
    if (this.#closingBracket === undefined) reader.position = start;
    if (this.#wrapper === undefined) return;
    this.#sink.note(`operations were read from the field "${this.#wrapper.name}"; no other field was used`);
  }

  /** An entry may have a list such as `ops` too. Unlike a wrapper, it has a type or is followed by others. */
  #beginsWithEntry(head: string): boolean {
    const reader = new this.#Reader(head, (_, why) => new SyntaxError(why));
    try {
      return hasType(reader.form()) || reader.skip() < head.length;
    } catch {
      return false;
    }
  }
}
