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

/** The fields of a row, which holds one step. */
const STEP = 0;
const BY = 1;
const VALUE = 2;
const DID = 3;
const ROW = 4;

/** The values of `DID`. Writes come with their transaction's outcome, which would cost a cache miss to look up. */
const NOTHING = 0;
const HAS_READ = 1;
const ABORTED_WRITE = 2;
const CRASHED_WRITE = 3;
const COMMITTED_WRITE = 4;

/** Values are codes here: `initial` is one, and `decode` turns them back. */
export function registerVersions(
  transactions: Transactions,
  initial: number,
  decode: (code: number) => Json,
): Versions {
  return new RegisterVersions(transactions, initial, decode).find();
}

/**
 * The number of first transactions that only set up the initial state, as PolySI and IsoVista record it. They write
 * nothing but the initial value, and have committed before any other transaction begins.
 */
export function countSetups(
  { length, invoked, returned, firstStep, endStep, steps }: Transactions,
  isInitial: (step: number) => boolean,
): number {
  let count = 0;
  let end = 0;
  for (let transaction = 0; transaction + 1 < length; transaction++) {
    for (let step = firstStep.at(transaction); step < endStep.at(transaction); step++) {
      if (steps.f.at(step) !== WRITE || !isInitial(step)) return count;
    }
    end = Math.max(end, returned.at(transaction));
    if (end < invoked.at(transaction + 1)) count = transaction + 1;
  }
  return count;
}

/** One row for each step, sorted by key. The writes of the first `setups` transactions count as nothing. */
function rowsOf({ steps, returned }: Transactions, starts: Int32Array, setups: number): Int32Array {
  const rows = new Int32Array(ROW * steps.key.length);
  const next = starts.slice();
  for (let step = 0; step < steps.key.length; step++) {
    const row = ROW * next[steps.key.at(step)]++;
    const by = steps.transaction.at(step);
    const end = returned.at(by);
    const write = end === ABORTED ? ABORTED_WRITE : end === NEVER ? CRASHED_WRITE : COMMITTED_WRITE;
    const f = steps.f.at(step);
    rows[row + STEP] = step;
    rows[row + BY] = by;
    rows[row + VALUE] = steps.argument.at(step);
    rows[row + DID] = f === READ ? HAS_READ : f === WRITE && by >= setups ? write : NOTHING;
  }
  return rows;
}

/** A hash table of one key's values. Each value has a slot in the columns. */
class ValueTable {
  /** The row that wrote the value, and that of a second transaction which may have written it too. */
  readonly write: Int32Array;
  readonly second: Int32Array;
  readonly version: Int32Array;
  readonly #value: Int32Array;
  /** The use of the table in which each slot was filled. */
  readonly #filled: Int32Array;
  #use = 0;
  #shift = 0;

  constructor(valuesMax: number) {
    const slots = 4 * (valuesMax + 1);
    this.write = new Int32Array(slots);
    this.second = new Int32Array(slots);
    this.version = new Int32Array(slots);
    this.#value = new Int32Array(slots);
    this.#filled = new Int32Array(slots);
  }

  /** Empties the table, and makes room for this many values. */
  reset(values: number): void {
    this.#use += 1;
    this.#shift = Math.clz32(2 * values + 1);
  }

  slotOf(value: number): number {
    let slot = Math.imul(value, 0x9e3779b1 | 0) >>> this.#shift;
    for (; this.#filled[slot] === this.#use; slot = (slot + 1) & (-1 >>> this.#shift)) {
      if (this.#value[slot] === value) return slot;
    }
    this.#filled[slot] = this.#use;
    this.#value[slot] = value;
    this.write[slot] = this.second[slot] = this.version[slot] = NONE;
    return slot;
  }
}

class RegisterVersions {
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
    this.#rows = rowsOf(transactions, starts, setups);
    this.#table = new ValueTable(
      starts.subarray(1).reduce((most, end, key) => Math.max(most, end - starts[key]), 0),
    );
  }

  find(): Versions {
    const { keys, returned } = this.#transactions;
    const [starts, codes, decode] = [this.#starts, this.#codes, this.#decode];
    // A crashed transaction took effect if any key shows it. So all keys are scanned before versions are made.
    if (returned.values.includes(NEVER)) {
      for (let key = 0; key < keys.size; key++) this.#observe(ROW * starts[key], ROW * starts[key + 1]);
    }
    for (let key = 0; key < keys.size; key++)
      this.#makeVersions(key, ROW * starts[key], ROW * starts[key + 1]);
    release(this.#rows);
    return this.#builder.end((version) => decode(codes.at(version)));
  }

  /** Records the transactions whose writes were read. */
  #observe(start: number, end: number): void {
    const rows = this.#rows;
    const table = this.#table;
    this.#enterWrites(start, end);
    for (let row = start; row < end; row += ROW) {
      if (rows[row + DID] !== HAS_READ || rows[row + VALUE] === this.#initial) continue;
      const slot = table.slotOf(rows[row + VALUE]);
      const isClear = table.write[slot] !== NONE && table.second[slot] === NONE;
      if (isClear) this.#transactions.observe(rows[table.write[slot] + BY]);
    }
  }

  /** Finds the row that wrote each value, preferring one that did not abort. A second one makes reads ambiguous. */
  #enterWrites(start: number, end: number): void {
    const rows = this.#rows;
    const table = this.#table;
    table.reset((end - start) / ROW);
    for (let row = start; row < end; row += ROW) {
      if (rows[row + DID] < ABORTED_WRITE) continue;
      const slot = table.slotOf(rows[row + VALUE]);
      const other = table.write[slot];
      if (other === NONE || rows[other + DID] === ABORTED_WRITE) table.write[slot] = row;
      else if (rows[row + BY] !== rows[other + BY] && rows[row + DID] !== ABORTED_WRITE)
        table.second[slot] = row;
    }
  }

  /** The row's transaction, if the row is a write that took effect. */
  #writerOf(row: number): number {
    const did = this.#rows[row + DID];
    const by = this.#rows[row + BY];
    return did === COMMITTED_WRITE || (did === CRASHED_WRITE && this.#transactions.tookEffect(by))
      ? by
      : NO_WRITER;
  }

  #makeVersions(key: number, start: number, end: number): void {
    const rows = this.#rows;
    const initial = this.#builder.begin();
    this.#codes.push(this.#initial);
    this.#builder.endOrder();
    this.#enterWrites(start, end);
    let latest = NO_WRITER;
    let version = initial;
    for (let row = start; row < end; row += ROW) {
      const writer = this.#writerOf(row);
      if (writer === NO_WRITER) continue;
      const value = rows[row + VALUE];
      if (writer === latest) this.#codes.set(version, value);
      else version = this.#add(writer, value);
      this.#table.version[this.#table.slotOf(value)] = version;
      latest = writer;
    }
    for (let row = start; row < end; row += ROW)
      if (rows[row + DID] === HAS_READ) this.#addRead(key, row, initial);
  }

  #add(writer: number, value: number): number {
    this.#codes.push(value);
    return this.#builder.add(writer);
  }

  #addRead(key: number, row: number, initial: number): void {
    const rows = this.#rows;
    const table = this.#table;
    const read = rows[row + STEP];
    const reader = rows[row + BY];
    const value = rows[row + VALUE];
    const slot = table.slotOf(value);
    const version = table.version[slot];
    const write = table.write[slot];
    const written = write === NONE ? NONE : rows[write + STEP];
    const writer = write === NONE ? NO_WRITER : this.#writerOf(write);
    if (table.second[slot] !== NONE) this.#findings.ambiguous(key, written, rows[table.second[slot] + STEP]);
    else if (value === this.#initial) {
      if (write === NONE || rows[write + DID] === ABORTED_WRITE) this.#builder.read(reader, initial, read);
      else this.#findings.returning(key, written);
    } else if (version === NONE) {
      this.#findings.unexplained(key, reader, this.#decode(value), written);
      table.version[slot] = this.#add(NO_WRITER, value);
      this.#builder.read(reader, table.version[slot], read);
    } else if (writer === reader) {
      if (written > read) this.#findings.future(key, reader, this.#decode(value));
    } else if (this.#codes.at(version) !== value)
      this.#findings.halfway(key, reader, writer, this.#decode(value));
    else this.#builder.read(reader, version, read);
  }
}
