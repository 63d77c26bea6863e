/**
 * history.jsonl, splitbrain's own format: one operation per line as JSON, in order of index, written while the test
 * runs. The writer can be killed at any moment, so the last line may be torn. Any other line that cannot be read is
 * an error.
 */
import { messageOf } from '../../base/errors.ts';
import type { Json } from '../../base/json.ts';
import type { HistoryBuilder } from './builder.ts';
import { EntryScanner } from './entries/entry-scanner.ts';
import { parseExact } from './entries/json-reader.ts';
import type { HistoryFormat, HistoryParser } from './format.ts';
import type { Draft, Operation } from '../operation.ts';
import { HeldBytes, LENGTH_MAX, LINE_TOO_LONG, type TextBlock } from './source.ts';

const NEWLINE = 0x0a;

/** The operation as one line, with a newline. */
export function formatLine(operation: Operation): string {
  return `${JSON.stringify(operation)}\n`;
}

/** The operation, with its fields in the order in which they are written. */
export function ordered(operation: Omit<Operation, 'index'>, index: number): Operation {
  const { time, process, type, f, value, key, error, node } = operation;
  // A field that is added later needs a second allocation, so the usual shapes are literals.
  if (key !== undefined && error === undefined)
    return node === undefined
      ? { index, time, process, type, f, value, key }
      : { index, time, process, type, f, value, key, node };
  const entry: Draft = { index, time, process, type, f, value };
  if (key !== undefined) entry.key = key;
  if (error !== undefined) entry.error = error;
  if (node !== undefined) entry.node = node;
  return entry;
}

/** The scanner reads ordinary lines. JSON.parse handles all others, and reports what is wrong. */
class JsonlParser implements HistoryParser {
  readonly #builder: HistoryBuilder;
  readonly #scanner = new EntryScanner('json');
  /** The beginning of a line that spans several blocks. */
  readonly #partialLine = new HeldBytes();
  #line = 0;

  constructor(builder: HistoryBuilder) {
    this.#builder = builder;
  }

  take({ bytes, torn, continues }: TextBlock): void {
    const partialLine = this.#partialLine;
    if (continues || partialLine.length > 0) partialLine.add(bytes);
    if (partialLine.length > LENGTH_MAX.bytes)
      throw this.#builder.source.malformed(this.#line + 1, LINE_TOO_LONG);
    if (continues) return;
    this.#read(partialLine.length > 0 ? partialLine.bytes : bytes, torn);
    partialLine.drop(partialLine.length);
  }

  #read(bytes: Buffer, torn: boolean): void {
    const scanner = this.#scanner;
    const { cursor } = scanner;
    scanner.begin(bytes);
    for (let start = 0; start <= bytes.length;) {
      this.#line += 1;
      cursor.position = start;
      cursor.lines = 0;
      const entry = scanner.scan();
      const isLine =
        cursor.lines === 0 && (cursor.position === bytes.length || bytes[cursor.position] === NEWLINE);
      if (entry !== undefined && isLine) {
        if (scanner.isWhole(entry)) this.#builder.addChecked(entry, this.#line);
        else this.#builder.add(entry, this.#line);
        start = cursor.position + 1;
      } else {
        const newline = bytes.indexOf(NEWLINE, start);
        const end = newline === -1 ? bytes.length : newline;
        this.#parseLine(bytes.toString('utf8', start, end), torn && newline === -1);
        start = end + 1;
      }
    }
  }

  end(): void {
    // Every line has been read by now.
  }

  #parseLine(line: string, torn: boolean): void {
    if (line.trim() === '') return;
    let entry: Json;
    try {
      entry = parseExact(line);
    } catch (error) {
      const message = `expected one operation as JSON: ${messageOf(error)}`;
      if (!torn) throw this.#builder.source.malformed(this.#line, message);
      this.#builder.noteTorn(this.#line);
      return;
    }
    this.#builder.add(entry, this.#line);
  }
}

/**
 * The first line of our recorder's files. Other programs write the same fields in another order; jepsen-json reads
 * those. If another program writes exactly like our recorder, its files are read as foreign files, with two exceptions:
 * a gap between indices is an error, and Knossos's rule for reads of nil does not apply.
 */
const FIRST_LINE = /^\{"index":\d+,"time":-?\d+,"process":(\d+|"nemesis"),"type":"\w+","f":"/;

export const jsonl = {
  name: 'jsonl',
  dialect: 'own',
  detect: (head) => FIRST_LINE.test(head),
  parser: (builder): HistoryParser => new JsonlParser(builder),
} as const satisfies HistoryFormat;
