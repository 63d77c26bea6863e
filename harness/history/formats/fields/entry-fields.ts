/**
 * Reads the fields of one entry. Our recorder writes them in exactly one way. Other programs name clients by text,
 * count time from 1970, and leave out fields that they do not need. Other names for the fields are translated before
 * (translation.ts).
 */
import type { UsageError } from '../../../base/errors.ts';
import type { Json } from '../../../base/json.ts';
import { ASKING, splitTuple } from '../independent.ts';
import type { Draft, Operation, OperationType, ProcessId } from '../../operation.ts';
import type { ProcessNumbers } from '../process-numbers.ts';
import type { Processes } from '../../processes.ts';
import type { SourceName } from '../source.ts';
import { unitNamed, type Times } from './times.ts';
import { isType } from './vocabulary.ts';

/** An event with Jepsen's names for its fields. */
export type Entry = Readonly<Record<string, Json | undefined>>;

export const EXPECTED_FUNCTION =
  "the function's name (select its field with --field f=<name>, or skip such lines with --skip-lines <pattern>)";

interface HistoryContext {
  readonly source: SourceName;
  /** Whether our recorder wrote the entries. */
  readonly own: boolean;
  readonly numbers: ProcessNumbers;
  readonly processes: Pick<Processes, 'open'>;
  readonly times: Times;
  readonly timeless: boolean;
  readonly note: (sentence: string) => void;
  readonly hint: (sentence: string) => void;
}

export class EntryFields {
  readonly #isOwnFormat: boolean;
  readonly #context: HistoryContext;
  readonly #times: Times;
  #processless = false;
  /** Set if the first entry has no time. */
  #usesPositionsAsTimes = false;
  /** Whether any read succeeded with a value, and whether any succeeded without one. */
  #hasReadWithValue = false;
  #hasReadWithoutValue = false;
  /** The first process that is neither a client nor named nemesis. */
  #firstNonClient: string | undefined;

  constructor(context: HistoryContext) {
    this.#context = context;
    this.#isOwnFormat = context.own;
    this.#times = context.times;
  }

  get areTimed(): boolean {
    return !this.#usesPositionsAsTimes;
  }

  get areProcessless(): boolean {
    return this.#processless;
  }

  /** Reads the operation that follows `latest`. With `independent`, clients' values are tuples of key and value. */
  read(entry: Entry, line: number, latest: Operation | undefined, independent: boolean): Draft {
    const { type } = entry;
    if (!isType(type)) throw this.#malformed(line, 'type', 'one of invoke, ok, fail, info', type);
    const operation: Draft = {
      index: latest === undefined ? 0 : latest.index + 1,
      time: this.#readTime(entry, line, latest),
      process: this.#readProcess(entry, type, line, latest === undefined),
      type,
      f: '',
      value: null,
    };
    operation.f = this.#readFunction(entry, operation, line);
    this.#readKeyAndValue(operation, entry, line, independent);
    const { error, node } = entry;
    if (error !== undefined && error !== null) operation.error = error;
    if (node !== undefined && node !== null) operation.node = this.#readNode(node, line);
    return operation;
  }

  /**
   * Converts the times of the first operations to nanoseconds: several entries are needed to recognise their unit.
   * `name` is the name of their field in the file. Returns whether this call converted them.
   */
  settleTimes(operations: readonly Draft[], name: string): boolean {
    if (this.#isOwnFormat || this.#usesPositionsAsTimes || this.#times.isSettled) return false;
    const count = operations.length;
    const first = operations[0].time;
    const last = operations[count - 1].time;
    const note = this.#times.settle({ first, last, count, unit: unitNamed(name) });
    for (const operation of operations) operation.time = this.#times.convert(operation.time) ?? 0;
    if (note !== undefined) this.#context.note(note);
    return true;
  }

  #readTime({ time }: Entry, line: number, latest: Operation | undefined): number {
    if (this.#usesPositionsAsTimes) return latest === undefined ? 0 : latest.index + 1;
    if (this.#isOwnFormat) {
      if (Number.isSafeInteger(time)) return time as number;
      const expected = 'an integer number of nanoseconds since the start of the test';
      throw this.#malformed(line, 'time', expected, time);
    }
    if (time !== undefined && time !== null) {
      const read = this.#times.read(time);
      if (read !== undefined) return read;
      throw this.#malformed(line, 'time', this.#times.describeExpected(time), time);
    }
    if (latest !== undefined) {
      this.#context.note('some entries have no time: they were given the time of the entry before');
      return latest.time;
    }
    this.#usesPositionsAsTimes = true;
    // Missing times are expected in a format that has none.
    if (!this.#context.timeless) {
      this.#context.hint('not every entry has a time: positions in the file were used instead');
    }
    return 0;
  }

  #readProcess({ process }: Entry, type: OperationType, line: number, isFirst: boolean): ProcessId {
    if (process === 'nemesis') return process;
    if (this.#isOwnFormat) {
      if (Number.isSafeInteger(process) && (process as number) >= 0) return process as number;
      throw this.#malformed(line, 'process', 'a non-negative integer, or nemesis', process);
    }
    if (process === undefined && (this.#processless || isFirst)) {
      this.#processless = true;
      this.#context.note('no entry has a process: all were read as operations of one client, process 0');
      return 0;
    }
    if (process === ':nemesis') return 'nemesis';
    const isName = typeof process === 'string' ? process !== '' : Number.isInteger(process);
    if (isName && !this.#processless) {
      const { numbers, note } = this.#context;
      const isClient = type !== 'info' || typeof process === 'number' || numbers.has(process as string);
      if (isClient) return numbers.of(process as number | string);
      this.#firstNonClient ??= JSON.stringify(process);
      note(
        `${this.#firstNonClient} has an info entry without an invocation: such entries were treated as faults ` +
          '(nemesis entries), and not checked',
      );
      return 'nemesis';
    }
    const expected = this.#processless
      ? 'none, as in the entries before'
      : "a client's number or name, or nemesis";
    throw this.#malformed(line, 'process', expected, process);
  }

  #readFunction({ f, value }: Entry, operation: Draft, line: number): string {
    if (typeof f === 'string' && f !== '') return this.#isOwnFormat || !f.startsWith(':') ? f : f.slice(1);
    if (f !== undefined || this.#isOwnFormat) throw this.#malformed(line, 'f', "the function's name", f);
    const invocation = this.#invocationOf(operation);
    if (invocation !== undefined) return invocation.f;
    if (isTransaction(value)) {
      this.#context.note(
        'entries without a function were read as txn, because their values are lists of micro-operations',
      );
      return 'txn';
    }
    throw this.#malformed(line, 'f', EXPECTED_FUNCTION, f);
  }

  /** Sets value and key: as given, split from a tuple, or copied from the invocation. */
  #readKeyAndValue(operation: Draft, { key, value }: Entry, line: number, independent: boolean): void {
    if (key !== undefined) operation.key = key;
    if (value === undefined) {
      if (this.#isOwnFormat) throw this.#malformed(line, 'value', 'a value (null for none)', value);
      this.#inherit(operation);
    } else if (independent && operation.process !== 'nemesis' && key === undefined) {
      operation.value = value;
      if (!splitTuple(operation, this.#invocationOf(operation))) {
        const expected =
          'an independent tuple [key value] (completions must repeat the key; use --key field to read values ' +
          'unchanged)';
        throw this.#malformed(line, 'value', expected, value);
      }
    } else {
      operation.value = value;
    }
    const isFirstOfItsKind = value === undefined ? !this.#hasReadWithoutValue : !this.#hasReadWithValue;
    if (isFirstOfItsKind && operation.type === 'ok' && ASKING.has(operation.f))
      this.#noteRead(value !== undefined);
  }

  /**
   * Warns if some reads succeeded with a value and others without. Some writers leave out fields that are zero or
   * empty, and such a value looks like nil.
   */
  #noteRead(hasValue: boolean): void {
    if (hasValue) this.#hasReadWithValue = true;
    else this.#hasReadWithoutValue = true;
    if (!this.#hasReadWithValue || !this.#hasReadWithoutValue) return;
    this.#context.note('some reads succeeded without a value: they were treated as returning nil');
  }

  /** Fills in a missing value from the invocation, unless the operation succeeded. */
  #inherit(operation: Draft): void {
    const invocation = this.#invocationOf(operation);
    if (invocation === undefined) return;
    if (invocation.key !== undefined) operation.key = invocation.key;
    if (operation.type !== 'ok') operation.value = invocation.value;
  }

  #invocationOf({ process, type }: Draft): Operation | undefined {
    return process === 'nemesis' || type === 'invoke' ? undefined : this.#context.processes.open(process);
  }

  #readNode(node: Json, line: number): string {
    if (typeof node === 'string') return node;
    if (typeof node === 'number' && !this.#isOwnFormat) return String(node);
    throw this.#malformed(line, 'node', "a node's name", node);
  }

  #malformed(line: number, field: string, expected: string, got: unknown): UsageError {
    return this.#context.source.malformedField(line, field, expected, got);
  }
}

/** The steps of a transaction as it is invoked: with what it writes, and without what it read. */
export function withoutReadValues(steps: Json): Json {
  if (!Array.isArray(steps)) return steps;
  return (steps as readonly (readonly Json[])[]).map(([f, key, value = null]) => {
    return [f, key, f === 'r' || f === 'read' ? null : value];
  });
}

/** Whether the value looks like a list of micro-operations: `[["append", 4, 2], ["r", 5, null]]`. */
export function isTransaction(value: Json | undefined): boolean {
  return (
    Array.isArray(value) && value.every((item: Json) => Array.isArray(item) && typeof item[0] === 'string')
  );
}
