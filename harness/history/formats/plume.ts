/**
 * Plume's text format for transactions, which PolySI, AWDIT and others also use: `w(key,value,session,txn)` and
 * `r(key,value,session,txn)`, one per line. The lines with the same session and number are one transaction. The
 * number -1 marks aborted transactions. Value 0 is the initial value of a key, so it is read as nil.
 *
 * The format has no times. Each session is sequential, and nothing orders one session against another, so the entries
 * are read in one of the orders that fit the sessions. The format cannot express transactions with an unknown
 * outcome, nor the nemesis. Adjacent aborted transactions of one session are read as one.
 *
 * Most files have each transaction in one piece, and are streamed. If sessions take turns within their transactions,
 * the file is read again and regrouped in memory.
 */
import { UsageError } from '../../base/errors.ts';
import type { Json } from '../../base/json.ts';
import type { HistoryBuilder } from './builder.ts';
import { OutOfOrder } from './fields/order.ts';
import type { HistoryFormat, HistoryParser } from './format.ts';
import type { StepSink } from '../operation.ts';
import { ProcessNumbers } from './process-numbers.ts';
import type { SourceName, TextBlock } from './source.ts';

const LINE = /^\s*([rw])\((-?\d+),\s*(-?\d+),\s*(\d+),\s*(-1|\d+)\)\s*$/;
const ABORTED = -1;
const INITIAL = 0;

const [NEWLINE, SPACE, OPEN, CLOSE, COMMA, ZERO, LETTER_R, LETTER_W] = Buffer.from('\n (),0rw');
/** Numbers with this many digits are always exact. */
const DIGITS_MAX = 15;
const NOT_PLAIN = -1;
const INITIAL_CAPACITY = 1 << 14;

/** An integer, or its text if a number would round it and could make two different values equal. */
type Integer = number | string;

/**
 * The number and the first line of each committed transaction, to find one whose lines are apart. Sorting finds it with
 * far less memory than a set of all numbers. Plain lists would make V8 enlarge its heap by megabytes.
 */
class TransactionStarts {
  /** Each transaction has two places: its number, and then its line. */
  #pairs = new Float64Array(INITIAL_CAPACITY);
  #length = 0;
  /** The numbers that `#pairs` has rounded, by place. */
  readonly #long = new Map<number, string>();

  add(txn: Integer, line: number): void {
    const { buffer, length } = this.#pairs;
    if (this.#length === length) this.#pairs = new Float64Array(buffer.transfer(2 * buffer.byteLength));
    if (typeof txn === 'string') this.#long.set(this.#length, txn);
    this.#pairs[this.#length++] = Number(txn);
    this.#pairs[this.#length++] = line;
  }

  findRepeat(source: SourceName): UsageError | undefined {
    const pairs = this.#pairs;
    const sorted = new Float64Array(this.#length / 2).map((_, at) => pairs[2 * at]).sort();
    const repeated = new Set<number>();
    for (let at = 1; at < sorted.length; at++) if (sorted[at] === sorted[at - 1]) repeated.add(sorted[at]);
    const begun = new Map<Integer, number>();
    for (let at = 0; at < this.#length && repeated.size > 0; at += 2) {
      const txn = this.#long.get(at) ?? pairs[at];
      const earlier = begun.get(txn);
      if (earlier !== undefined) {
        return source.malformed(
          pairs[at + 1],
          `transaction ${txn} began on line ${earlier}: its lines must be consecutive and belong to one session`,
        );
      }
      if (repeated.has(pairs[at])) begun.set(txn, pairs[at + 1]);
    }
    // The check needs the memory before the garbage collector would free it.
    if (this.#length > INITIAL_CAPACITY) for (const { buffer } of [pairs, sorted]) buffer.transfer(0);
    return undefined;
  }
}

type Step = readonly [f: 'r' | 'w', key: Json, value: Json];

interface Transaction {
  readonly session: Integer;
  readonly txn: Integer;
  readonly line: number;
  readonly steps: Step[];
}

/** Reads the lines, and gives their steps to a sink. */
class StepParser implements HistoryParser {
  readonly #builder: HistoryBuilder;
  readonly #sink: StepSink;
  readonly #processOf: (session: Integer) => number;
  /** The four numbers of the current line. */
  readonly #fields = new Float64Array(4);
  /** The transaction that the next line may continue. */
  #session: Integer = -1;
  #txn: Integer = ABORTED;
  readonly #starts = new TransactionStarts();
  /** If the file is regrouped: all transactions, and the latest committed one of each session. */
  readonly #regrouped: Transaction[] | undefined;
  readonly #latest = new Map<Integer, Transaction>();
  line = 0;

  constructor(builder: HistoryBuilder, sink: StepSink) {
    this.#builder = builder;
    this.#sink = sink;
    // An order is set only in the second reading, after `end` has thrown `OutOfOrder`.
    this.#regrouped = builder.options.order === undefined ? undefined : [];
    const numbers = new ProcessNumbers(() => true);
    this.#processOf = (session) => {
      const process = numbers.of(session);
      if (process !== session) builder.note('sessions with very large IDs were renumbered');
      return process;
    };
  }

  take({ bytes }: TextBlock): void {
    for (let start = 0; start <= bytes.length;) {
      this.line += 1;
      const end = this.#scanPlainLine(bytes, start);
      start = (end === NOT_PLAIN ? this.#parseLine(bytes, start) : end) + 1;
    }
  }

  end(): void {
    for (const { session, txn, line, steps } of this.#regrouped ?? []) {
      this.line = line;
      this.#enterTransaction(session, txn);
      for (const [f, key, value] of steps.splice(0)) this.#sink.step(f === 'w', key, value);
    }
    const error = this.#starts.findRepeat(this.#builder.source);
    if (error !== undefined) throw this.#regrouped === undefined ? new OutOfOrder(error) : error;
  }

  /** Reads a line of four plain numbers straight from its bytes. Returns where it ends, or NOT_PLAIN. */
  #scanPlainLine(bytes: Buffer, start: number): number {
    const { length } = bytes;
    const fields = this.#fields;
    let at = start + 2;
    if (at >= length || bytes[start + 1] !== OPEN) return NOT_PLAIN;
    for (let field = 0; field < 4; field++) {
      if (field > 0 && at < length && bytes[at] === SPACE) at++;
      const first = at;
      let number = 0;
      for (; at < length; at++) {
        const digit = bytes[at] - ZERO;
        if (digit < 0 || digit > 9) break;
        number = 10 * number + digit;
      }
      if (at === first || at === length || at - first > DIGITS_MAX) return NOT_PLAIN;
      if (bytes[at++] !== (field < 3 ? COMMA : CLOSE)) return NOT_PLAIN;
      fields[field] = number;
    }
    const isWrite = bytes[start] === LETTER_W;
    if ((!isWrite && bytes[start] !== LETTER_R) || (at < length && bytes[at] !== NEWLINE)) return NOT_PLAIN;
    this.#step(isWrite, fields[0], fields[1], fields[2], fields[3]);
    return at;
  }

  /** Reads any other line. Returns where it ends. */
  #parseLine(bytes: Buffer, start: number): number {
    const newline = bytes.indexOf(NEWLINE, start);
    const end = newline === -1 ? bytes.length : newline;
    const text = bytes.toString('utf8', start, end);
    if (text.trim() === '') return end;
    const match = LINE.exec(text);
    if (match === null) {
      throw this.#builder.source.malformed(
        this.line,
        `expected r(key,value,session,txn) or w(key,value,session,txn), got ${text.slice(0, 60)}`,
      );
    }
    const [key, value, session, txn] = match.slice(2).map(parseInteger);
    this.#step(match[1] === 'w', key, value, session, txn);
    return end;
  }

  #step(isWrite: boolean, key: Integer, given: Integer, session: Integer, txn: Integer): void {
    const value = given === INITIAL ? null : given;
    if (this.#regrouped === undefined) {
      this.#enterTransaction(session, txn);
      this.#sink.step(isWrite, key, value);
      return;
    }
    let transaction = this.#latest.get(session);
    if (transaction?.txn !== txn) {
      transaction = { session, txn, line: this.line, steps: [] };
      this.#regrouped.push(transaction);
      if (txn !== ABORTED) this.#latest.set(session, transaction);
    }
    transaction.steps.push([isWrite ? 'w' : 'r', key, value]);
  }

  #enterTransaction(session: Integer, txn: Integer): void {
    if (txn === this.#txn && session === this.#session) return;
    this.#session = session;
    this.#txn = txn;
    this.#sink.begin(this.#processOf(session), txn !== ABORTED);
    if (txn !== ABORTED) this.#starts.add(txn, this.line);
  }
}

function parseInteger(digits: string): Integer {
  const number = Number(digits);
  return Number.isSafeInteger(number) ? number : digits;
}

/** Makes an invocation and a completion of each transaction, for checks that take operations. */
function entryParser(builder: HistoryBuilder): HistoryParser {
  let open: { process: number; type: 'ok' | 'fail'; line: number; steps: Step[] } | undefined;
  const finishOpen = (): void => {
    if (open === undefined) return;
    const { process, type, line, steps } = open;
    const invokedSteps = steps.map(([f, key, value]) => [f, key, f === 'r' ? null : value]);
    builder.add({ process, type: 'invoke', f: 'txn', value: invokedSteps }, line);
    builder.add({ process, type, f: 'txn', value: steps }, line);
  };
  const parser: StepParser = new StepParser(builder, {
    begin(process, hasCommitted) {
      finishOpen();
      open = { process, type: hasCommitted ? 'ok' : 'fail', line: parser.line, steps: [] };
    },
    step: (isWrite, key, value) => void open?.steps.push([isWrite ? 'w' : 'r', key, value]),
  });
  return {
    take: (block) => parser.take(block),
    end() {
      parser.end();
      finishOpen();
    },
  };
}

export const plume = {
  name: 'plume',
  dialect: 'foreign',
  timeless: true,
  detect: (head) => /^\s*[rw]\(-?\d+,\s*-?\d+,\s*\d+,\s*(-1|\d+)\)\s*(\n|$)/.test(head),
  parser: entryParser,
  stepParser: (builder, sink): HistoryParser => new StepParser(builder, sink),
} as const satisfies HistoryFormat;
