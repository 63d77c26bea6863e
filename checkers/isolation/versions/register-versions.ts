/**
 * Finds the versions of each register: its initial value, and the last value that each transaction wrote. The steps are
 * sorted by key first. So the table that matches reads with writes holds one key at a time, and stays in the cache.
 */
import type { Json } from '../../../harness/base/json.ts';
import { Ints, release, startsOf } from '../columns.ts';
import { ReadFindings } from './read-findings.ts';
import { ABORTED, NEVER, READ, WRITE, type Transactions } from './transactions.ts';
import { NO_WRITER, VersionBuilder, type Versions } from './versions.ts';

const NONE = -1;

/** A row holds one step in ROW_SIZE integers. These are the offsets of its fields. */
const STEP = 0;
const TRANSACTION = 1;
const VALUE = 2;
const ACTION = 3;
const ROW_SIZE = 4;

/** The values of ACTION. Writes include their transaction's outcome, which would cost a cache miss to look up. */
const NOTHING = 0;
const HAS_READ = 1;
const ABORTED_WRITE = 2;
const CRASHED_WRITE = 3;
const COMMITTED_WRITE = 4;
const isWrite = (action: number): boolean => action >= ABORTED_WRITE;

/**
 * The number of first transactions that only set up the initial state, as PolySI and IsoVista record it. They write
 * nothing but the initial value, and have committed before any other transaction begins.
 */
export function countSetups(
  { length, invoked, returned, firstStep, endStep, steps }: Transactions,
  isInitial: (step: number) => boolean,
): number {
  let count = 0;
  let lastReturn = 0;
  for (let transaction = 0; transaction + 1 < length; transaction++) {
    for (let step = firstStep.at(transaction); step < endStep.at(transaction); step++) {
      if (steps.f.at(step) !== WRITE || !isInitial(step)) return count;
    }
    lastReturn = Math.max(lastReturn, returned.at(transaction));
    if (lastReturn < invoked.at(transaction + 1)) count = transaction + 1;
  }
  return count;
}

function writeAction(returned: number): number {
  if (returned === ABORTED) return ABORTED_WRITE;
  return returned === NEVER ? CRASHED_WRITE : COMMITTED_WRITE;
}

/** One row for each step, sorted by key. The writes of the first `setups` transactions count as nothing. */
function buildRows({ steps, returned }: Transactions, starts: Int32Array, setups: number): Int32Array {
  const rows = new Int32Array(ROW_SIZE * steps.key.length);
  const next = starts.slice();
  for (let step = 0; step < steps.key.length; step++) {
    const row = ROW_SIZE * next[steps.key.at(step)]++;
    const transaction = steps.transaction.at(step);
    const f = steps.f.at(step);
    rows[row + STEP] = step;
    rows[row + TRANSACTION] = transaction;
    rows[row + VALUE] = steps.argument.at(step);
    if (f === READ) rows[row + ACTION] = HAS_READ;
    else if (f === WRITE && transaction >= setups) rows[row + ACTION] = writeAction(returned.at(transaction));
    else rows[row + ACTION] = NOTHING;
  }
  return rows;
}

/** A hash table of one key's values. Each value has a slot in the columns. */
class ValueTable {
  /** The row that wrote the value, and that of a second transaction which may have written it too. */
  readonly write: Int32Array;
  readonly secondWrite: Int32Array;
  readonly version: Int32Array;
  readonly #value: Int32Array;
  /** The generation in which each slot was filled. A new generation empties the table without clearing it. */
  readonly #filledIn: Int32Array;
  #generation = 0;
  #shift = 0;

  constructor(valuesMax: number) {
    const slots = 4 * (valuesMax + 1);
    this.write = new Int32Array(slots);
    this.secondWrite = new Int32Array(slots);
    this.version = new Int32Array(slots);
    this.#value = new Int32Array(slots);
    this.#filledIn = new Int32Array(slots);
  }

  /** Empties the table, and makes room for this many values. */
  reset(values: number): void {
    this.#generation += 1;
    // A hash keeps its top bits, which gives at least twice as many slots as values.
    this.#shift = Math.clz32(2 * values + 1);
  }

  /** Finds the value's slot by linear probing, or fills a new one. The mask wraps around at the end of the table. */
  slotOf(value: number): number {
    let slot = Math.imul(value, 0x9e3779b1 | 0) >>> this.#shift;
    for (; this.#filledIn[slot] === this.#generation; slot = (slot + 1) & (-1 >>> this.#shift)) {
      if (this.#value[slot] === value) return slot;
    }
    this.#filledIn[slot] = this.#generation;
    this.#value[slot] = value;
    this.write[slot] = this.secondWrite[slot] = this.version[slot] = NONE;
    return slot;
  }
}

/** Values are integer codes here (registers.ts). `initial` is the code of the initial value. */
export class RegisterVersions {
  readonly #transactions: Transactions;
  readonly #initial: number;
  readonly #decode: (code: number) => Json;
  readonly #findings: ReadFindings;
  readonly #builder: VersionBuilder;
  /** The value of each version. */
  readonly #codes: Ints;
  readonly #starts: Int32Array;
  readonly #rows: Int32Array;
  readonly #table: ValueTable;

  constructor(transactions: Transactions, initial: number, decode: (code: number) => Json) {
    const { steps, keys } = transactions;
    const starts = startsOf(steps.key.values, keys.size);
    this.#transactions = transactions;
    this.#initial = initial;
    this.#decode = decode;
    this.#findings = new ReadFindings(transactions, 'wrote');
    this.#builder = new VersionBuilder(steps.key.length);
    this.#codes = new Ints(steps.key.length);
    this.#starts = starts;
    const setups = countSetups(transactions, (step) => steps.argument.at(step) === initial);
    this.#rows = buildRows(transactions, starts, setups);
    const stepsPerKeyMax = starts.subarray(1).reduce((max, end, key) => Math.max(max, end - starts[key]), 0);
    this.#table = new ValueTable(stepsPerKeyMax);
  }

  find(): Versions {
    const { keys, returned } = this.#transactions;
    const starts = this.#starts;
    const codes = this.#codes;
    const decode = this.#decode;
    // A crashed transaction took effect if any key shows it. So all keys are scanned before versions are made.
    if (returned.values.includes(NEVER)) {
      for (let key = 0; key < keys.size; key++)
        this.#markObservedWriters(ROW_SIZE * starts[key], ROW_SIZE * starts[key + 1]);
    }
    for (let key = 0; key < keys.size; key++)
      this.#makeVersions(key, ROW_SIZE * starts[key], ROW_SIZE * starts[key + 1]);
    release(this.#rows);
    return this.#builder.end((version) => decode(codes.at(version)));
  }

  #markObservedWriters(start: number, end: number): void {
    const rows = this.#rows;
    const table = this.#table;
    this.#enterWrites(start, end);
    for (let row = start; row < end; row += ROW_SIZE) {
      if (rows[row + ACTION] !== HAS_READ || rows[row + VALUE] === this.#initial) continue;
      const slot = table.slotOf(rows[row + VALUE]);
      const hasOneWriter = table.write[slot] !== NONE && table.secondWrite[slot] === NONE;
      if (hasOneWriter) this.#transactions.observe(rows[table.write[slot] + TRANSACTION]);
    }
  }

  /** Finds the row that wrote each value, preferring one that did not abort. A second one makes reads ambiguous. */
  #enterWrites(start: number, end: number): void {
    const rows = this.#rows;
    const table = this.#table;
    table.reset((end - start) / ROW_SIZE);
    for (let row = start; row < end; row += ROW_SIZE) {
      if (!isWrite(rows[row + ACTION])) continue;
      const slot = table.slotOf(rows[row + VALUE]);
      const other = table.write[slot];
      if (other === NONE || rows[other + ACTION] === ABORTED_WRITE) table.write[slot] = row;
      else if (rows[row + TRANSACTION] !== rows[other + TRANSACTION] && rows[row + ACTION] !== ABORTED_WRITE)
        table.secondWrite[slot] = row;
    }
  }

  /** The row's transaction, if the row is a write that took effect. */
  #writerOf(row: number): number {
    const action = this.#rows[row + ACTION];
    const writer = this.#rows[row + TRANSACTION];
    const tookEffect =
      action === COMMITTED_WRITE || (action === CRASHED_WRITE && this.#transactions.tookEffect(writer));
    return tookEffect ? writer : NO_WRITER;
  }

  #makeVersions(key: number, start: number, end: number): void {
    const rows = this.#rows;
    const initial = this.#builder.begin();
    this.#codes.push(this.#initial);
    this.#builder.endOrder();
    this.#enterWrites(start, end);
    let latest = NO_WRITER;
    let version = initial;
    for (let row = start; row < end; row += ROW_SIZE) {
      const writer = this.#writerOf(row);
      if (writer === NO_WRITER) continue;
      const value = rows[row + VALUE];
      // Only the last write of a transaction is a version. Its earlier values lead to the same version.
      if (writer === latest) this.#codes.set(version, value);
      else version = this.#addVersion(writer, value);
      this.#table.version[this.#table.slotOf(value)] = version;
      latest = writer;
    }
    for (let row = start; row < end; row += ROW_SIZE)
      if (rows[row + ACTION] === HAS_READ) this.#addRead(key, row, initial);
  }

  #addVersion(writer: number, value: number): number {
    this.#codes.push(value);
    return this.#builder.add(writer);
  }

  #addRead(key: number, row: number, initial: number): void {
    const rows = this.#rows;
    const table = this.#table;
    const readStep = rows[row + STEP];
    const reader = rows[row + TRANSACTION];
    const value = rows[row + VALUE];
    const slot = table.slotOf(value);
    const version = table.version[slot];
    const write = table.write[slot];
    const writeStep = write === NONE ? NONE : rows[write + STEP];
    const writer = write === NONE ? NO_WRITER : this.#writerOf(write);
    if (table.secondWrite[slot] !== NONE) {
      this.#findings.ambiguous(key, writeStep, rows[table.secondWrite[slot] + STEP]);
    } else if (value === this.#initial) {
      const isRewritten = write !== NONE && rows[write + ACTION] !== ABORTED_WRITE;
      if (isRewritten) this.#findings.initialValueRewritten(key, writeStep);
      else this.#builder.read(reader, initial, readStep);
    } else if (version === NONE) {
      // No write that took effect has this value. It gets a version without a writer, so that it is reported once.
      this.#findings.unexplained(key, reader, this.#decode(value), writeStep);
      table.version[slot] = this.#addVersion(NO_WRITER, value);
      this.#builder.read(reader, table.version[slot], readStep);
    } else if (writer === reader) {
      // A read of the transaction's own write gives no dependency.
      if (writeStep > readStep) this.#findings.futureRead(key, reader, this.#decode(value));
    } else {
      const isWritersLastValue = this.#codes.at(version) === value;
      if (isWritersLastValue) this.#builder.read(reader, version, readStep);
      else this.#findings.intermediate(key, reader, writer, this.#decode(value));
    }
  }
}
