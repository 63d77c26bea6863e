/**
 * The format of the history, the nodes' logs and the trace inside the page: columns, with numbers for repeated values
 * and differences for times. Compressed, they take a third of the space of rows, and they unpack without loss. Writer
 * and reader share this file because they must agree.
 */
import type { LogEntry } from '../../../harness/history/checker.ts';
import type { Operation } from '../../../harness/history/operation.ts';
import type { Json } from '../../../harness/json.ts';
import type { TraceItem } from './trace-items.ts';

/** A column of JSON values: indices into the distinct values, with -1 for an absent value. */
interface Dictionary {
  readonly distinct: readonly Json[];
  readonly indices: readonly number[];
}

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
    index: differences(history.map((entry) => entry.index)),
    time: differences(history.map((entry) => entry.time)),
    ...dictionaries(history, HISTORY_FIELDS),
  };
}

/** Names each field, because `valuesAt` is several times slower, and a history can have millions of entries. */
export function unpackHistory(columns: HistoryColumns): Operation[] {
  const { process, type, f, value, key, error, node } = columns;
  const times = sums(columns.time);
  const at = ({ distinct, indices }: Dictionary, row: number): Json => distinct[indices[row]];
  return sums(columns.index).map((index, row) => {
    const entry: Partial<Record<keyof Operation, Json>> = {
      index,
      time: times[row],
      process: at(process, row),
      type: at(type, row),
      f: at(f, row),
      value: at(value, row) ?? null,
    };
    if (key.indices[row] >= 0) entry.key = at(key, row);
    if (node.indices[row] >= 0) entry.node = at(node, row);
    if (error.indices[row] >= 0) entry.error = at(error, row);
    return entry as Operation;
  });
}

/** A line of a node's log. */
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
  return { ms: differences(lines.map((line) => line.ms)), ...dictionaries(lines, LOG_FIELDS) };
}

export function unpackLogs(columns: LogColumns): LogLine[] {
  return sums(columns.ms).map((ms, row) => ({ ms, ...valuesAt(row, columns, LOG_FIELDS) }) as LogLine);
}

export interface TraceColumns extends Dictionaries<(typeof TRACE_FIELDS)[number]> {
  readonly time: readonly number[];
  /** Duration of each item, or -1 if it has no end. */
  readonly took: readonly number[];
}

export function packTrace(items: readonly TraceItem[]): TraceColumns {
  return {
    time: differences(items.map((item) => item.time)),
    took: items.map(({ time, end }) => (end === undefined ? -1 : end - time)),
    ...dictionaries(items, TRACE_FIELDS),
  };
}

export function unpackTrace(columns: TraceColumns): TraceItem[] {
  return sums(columns.time).map((time, row) => {
    const took = columns.took[row];
    const end = took < 0 ? {} : { end: time + took };
    return { time, ...end, content: null, ...valuesAt(row, columns, TRACE_FIELDS) } as TraceItem;
  });
}

export function differences(numbers: readonly number[]): number[] {
  return numbers.map((number, row) => (row === 0 ? number : number - numbers[row - 1]));
}

export function sums(numbers: readonly number[]): number[] {
  let sum = 0;
  return numbers.map((difference) => (sum += difference));
}

function dictionaries<Field extends string>(
  rows: readonly Partial<Readonly<Record<Field, Json>>>[],
  fields: readonly Field[],
): Dictionaries<Field> {
  const columns = fields.map((field) => [field, dictionary(rows.map((row) => row[field]))]);
  return Object.fromEntries(columns) as Dictionaries<Field>;
}

function dictionary(values: readonly (Json | undefined)[]): Dictionary {
  const distinct: Json[] = [];
  // Objects are compared by their JSON. They have a map of their own, because a string can have the same text.
  const [simple, objects] = [new Map<Json, number>(), new Map<Json, number>()];
  const indices = values.map((value) => {
    if (value === undefined) return -1;
    const known = typeof value === 'object' && value !== null ? objects : simple;
    const id = known === objects ? JSON.stringify(value) : value;
    const found = known.get(id);
    if (found !== undefined) return found;
    known.set(id, distinct.length);
    return distinct.push(value) - 1;
  });
  return { distinct, indices };
}

/** The fields of one row, without the absent ones. */
function valuesAt<Field extends string>(
  row: number,
  columns: Dictionaries<Field>,
  fields: readonly Field[],
): Partial<Record<Field, Json>> {
  const values: Partial<Record<Field, Json>> = {};
  for (const field of fields) {
    const { distinct, indices } = columns[field];
    if (indices[row] >= 0) values[field] = distinct[indices[row]];
  }
  return values;
}
