/**
 * The format of the history, the nodes' logs and the trace inside the page: columns, with numbers for repeated values
 * and differences for times. Compressed, they take a third of the space of rows, and they unpack without loss. Writer
 * and reader share this file because they must agree.
 */
import type { LogEntry } from '../../../harness/history/checker.ts';
import type { History, Operation } from '../../../harness/history/operation.ts';
import type { Json } from '../../../harness/base/json.ts';
import type { TraceItem } from './diagram/trace-items.ts';

/** A dictionary-encoded column of JSON values. Each row has a code: a position in `distinct` from 1, or 0 if absent. */
interface Dictionary {
  readonly distinct: readonly Json[];
  /**
   * The codes in base 32: one string for each digit, lowest first, with one character for each row. A browser parses a
   * string many times faster than a list of numbers, and the high digits compress to almost nothing.
   */
  readonly digits: readonly string[];
}

/** The 32 digits are the characters from `0` on. JSON escapes none of them. */
const DIGIT_BITS = 5;
const FIRST_DIGIT = 48;

type Dictionaries<Field extends string> = Readonly<Record<Field, Dictionary>>;

const HISTORY_FIELDS = ['process', 'type', 'f', 'value', 'key', 'error', 'node'] as const;
const LOG_FIELDS = ['node', 'level', 'event', 'fields'] as const;
const TRACE_FIELDS = ['kind', 'node', 'to', 'fate', 'type', 'content'] as const;

export interface HistoryColumns extends Dictionaries<(typeof HISTORY_FIELDS)[number]> {
  /** `index` and `time` hold the differences between successive entries. Times in nanoseconds. */
  readonly index: readonly number[];
  readonly time: readonly number[];
}

export function packHistory(history: readonly Operation[]): HistoryColumns {
  return {
    index: history.map(({ index }, row) => index - (row === 0 ? 0 : history[row - 1].index)),
    time: history.map(({ time }, row) => time - (row === 0 ? 0 : history[row - 1].time)),
    ...encodeColumns(history, HISTORY_FIELDS),
  };
}

/** A history that is read field by field, so that the page need not unpack millions of entries. */
export interface Entries {
  readonly length: number;
  column<Field extends keyof Operation>(field: Field): (place: number) => Operation[Field];
}

export function plainEntries(history: History): Entries {
  return { length: history.length, column: (field) => (place) => history[place][field] };
}

export function packedEntries(columns: HistoryColumns): Entries {
  const totals = { index: runningSums(columns.index), time: runningSums(columns.time) };
  const column = (field: keyof Operation): ((place: number) => Json | undefined) => {
    const values = field === 'index' || field === 'time' ? totals[field] : columns[field];
    return 'distinct' in values ? (place) => valueAt(values, place) : (place) => values[place];
  };
  return { length: totals.index.length, column } as Entries;
}

export function entryAt(entries: Entries, place: number): Operation {
  const entry: Partial<Record<keyof Operation, Json>> = { value: null };
  for (const field of ['index', 'time', ...HISTORY_FIELDS] as const) {
    const value = entries.column(field)(place);
    if (value !== undefined) entry[field] = value;
  }
  return entry as Operation;
}

export interface LogLine {
  readonly node: string;
  /** Milliseconds since the test began, by the node's own clock. */
  readonly ms: number;
  readonly level: LogEntry['level'];
  readonly event: string;
  /** The other fields of the entry, as the table shows them. */
  readonly fields: string;
}

export interface LogColumns extends Dictionaries<(typeof LOG_FIELDS)[number]> {
  readonly ms: readonly number[];
}

export function packLogs(lines: readonly LogLine[]): LogColumns {
  return { ms: differences(lines.map((line) => line.ms)), ...encodeColumns(lines, LOG_FIELDS) };
}

export function unpackLogs(columns: LogColumns): LogLine[] {
  return runningSums(columns.ms).map((ms, row) => ({ ms, ...valuesAt(row, columns, LOG_FIELDS) }) as LogLine);
}

const NO_END = -1;

export interface TraceColumns extends Dictionaries<(typeof TRACE_FIELDS)[number]> {
  readonly time: readonly number[];
  /** Duration of each item, or NO_END. */
  readonly took: readonly number[];
}

export function packTrace(items: readonly TraceItem[]): TraceColumns {
  return {
    time: differences(items.map((item) => item.time)),
    took: items.map(({ time, end }) => (end === undefined ? NO_END : end - time)),
    ...encodeColumns(items, TRACE_FIELDS),
  };
}

export function unpackTrace(columns: TraceColumns): TraceItem[] {
  return runningSums(columns.time).map((time, row) => {
    const took = columns.took[row];
    const end = took < 0 ? {} : { end: time + took };
    return { time, ...end, content: null, ...valuesAt(row, columns, TRACE_FIELDS) } as TraceItem;
  });
}

export function differences(numbers: readonly number[]): number[] {
  return numbers.map((number, row) => (row === 0 ? number : number - numbers[row - 1]));
}

export function runningSums(numbers: readonly number[]): number[] {
  const totals = [...numbers];
  for (let row = 1; row < totals.length; row++) totals[row] += totals[row - 1];
  return totals;
}

function encodeColumns<Field extends string>(
  rows: readonly Partial<Readonly<Record<Field, Json>>>[],
  fields: readonly Field[],
): Dictionaries<Field> {
  const codes = new Int32Array(rows.length);
  const columns = fields.map((field) => [field, encodeColumn((row) => rows[row][field], codes)]);
  return Object.fromEntries(columns) as Dictionaries<Field>;
}

/** `codes` has room for the code of each row. All columns share it, because there may be millions of rows. */
function encodeColumn(read: (row: number) => Json | undefined, codes: Int32Array): Dictionary {
  const distinct: Json[] = [];
  // Objects are compared by their JSON. They have a map of their own, because a string can have the same text.
  const scalarCodes = new Map<Json, number>();
  const objectCodes = new Map<Json, number>();
  const encode = (value: Json | undefined): number => {
    if (value === undefined) return 0;
    const isObject = typeof value === 'object' && value !== null;
    const known = isObject ? objectCodes : scalarCodes;
    const id = isObject ? JSON.stringify(value) : value;
    const found = known.get(id);
    if (found !== undefined) return found;
    distinct.push(value);
    known.set(id, distinct.length);
    return distinct.length;
  };
  for (let row = 0; row < codes.length; row++) codes[row] = encode(read(row));
  const digits: string[] = [];
  const bytes = new Uint8Array(codes.length);
  for (let shift = 0; 2 ** shift <= distinct.length; shift += DIGIT_BITS) {
    for (let row = 0; row < bytes.length; row++)
      bytes[row] = FIRST_DIGIT + ((codes[row] >> shift) % 2 ** DIGIT_BITS);
    digits.push(new TextDecoder().decode(bytes));
  }
  return { distinct, digits };
}

function valueAt({ distinct, digits }: Dictionary, row: number): Json | undefined {
  let code = 0;
  for (let index = 0; index < digits.length; index++)
    code |= (digits[index].charCodeAt(row) - FIRST_DIGIT) << (index * DIGIT_BITS);
  return code === 0 ? undefined : distinct[code - 1];
}

/** The fields of one row, without the absent ones. */
function valuesAt<Field extends string>(
  row: number,
  columns: Dictionaries<Field>,
  fields: readonly Field[],
): Partial<Record<Field, Json>> {
  const values: Partial<Record<Field, Json>> = {};
  for (const field of fields) {
    const value = valueAt(columns[field], row);
    if (value !== undefined) values[field] = value;
  }
  return values;
}
