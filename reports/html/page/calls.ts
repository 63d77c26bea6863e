/**
 * Lays out calls (an invocation with its completion) in lanes, one lane for each client thread. A thread runs one call
 * at a time, so its lane is sorted both by start and by end, and binary search finds the visible calls.
 */
import type { History, Operation } from '../../../harness/history/operation.ts';
import { show } from '../../../harness/history/words.ts';
import { canonical, type Json } from '../../../harness/base/json.ts';
import { lowerBound } from '../../../harness/base/searching.ts';
import { CallTable, OUTCOMES, type Outcome, type PlacedCall } from './call-table.ts';
import { entriesOf } from './columns.ts';

export const OUTCOME_WORDS: Readonly<Record<Outcome, string>> = {
  ok: 'ok: it happened',
  fail: 'fail: it certainly did not happen',
  info: 'info: unknown whether it happened',
};

/** Builds the table from a plain history instead of the page's columns. */
export function placeCalls(history: History, concurrency: number): CallTable {
  return new CallTable(entriesOf(history), concurrency);
}

export type RowFilter = (row: number) => boolean;

export interface Lane {
  readonly number: number;
  readonly table: CallTable;
  /** The rows of the lane's calls, in order of time, and the ends of these calls. */
  readonly rows: Int32Array;
  readonly ends: Float64Array;
}

/** Keeps lanes without calls, so that filters do not move the other lanes. */
export function toLanes(table: CallTable, isShown: RowFilter = () => true): Lane[] {
  const counts = new Int32Array(table.laneCount);
  for (let row = 0; row < table.length; row++) if (isShown(row)) counts[table.lanes[row]]++;
  const lanes = [...counts].map((count, number) => ({
    number,
    table,
    rows: new Int32Array(count),
    ends: new Float64Array(count),
  }));
  for (let row = table.length - 1; row >= 0; row--) {
    if (!isShown(row)) continue;
    const { number, rows, ends } = lanes[table.lanes[row]];
    const place = --counts[number];
    rows[place] = row;
    ends[place] = table.ends[row];
  }
  return lanes;
}

/** The lane's call at `time`, or the nearest one within `tolerance` nanoseconds. */
export function callAt(lane: Lane, time: number, tolerance: number): PlacedCall | undefined {
  const next = lowerBound(lane.ends, time);
  const distance = (call: PlacedCall): number => Math.max(call.start - time, time - call.end, 0);
  return [...lane.rows.subarray(Math.max(0, next - 1), next + 1)]
    .map((row) => lane.table.at(row))
    .filter((call) => distance(call) <= tolerance)
    .sort((a, b) => distance(a) - distance(b))[0];
}

/** A key as the reader types it. */
export function keyWords(key: Json): string {
  return typeof key === 'string' ? key : canonical(key);
}

/** Selects the calls to show. An absent field matches every call. `key` has the form that `keyWords` returns. */
export interface CallFilter {
  readonly lane?: number | undefined;
  readonly key?: string | undefined;
  readonly f?: string | undefined;
  readonly outcomes: ReadonlySet<Outcome>;
}

export function rowFilter(table: CallTable, { lane, key, f, outcomes }: CallFilter): RowFilter {
  const [keyAt, fAt] = [table.invoked('key'), table.invoked('f')];
  const isKey = (own: Json | undefined): boolean => own !== undefined && keyWords(own) === key;
  return (row) =>
    outcomes.has(OUTCOMES[table.outcomes[row]]) &&
    (lane === undefined || lane === table.lanes[row]) &&
    (f === undefined || f === fAt(row)) &&
    (key === undefined || isKey(keyAt(row)));
}

/** `write x: 7`, `read x → 7`, `cas [1,2]`. */
export function callWords({ invoke, completion, outcome }: PlacedCall): string {
  const argument = invoke.value === null ? '' : short(invoke.value);
  const key = invoke.key === undefined ? '' : ` ${short(invoke.key)}${argument === '' ? '' : ':'}`;
  const result = outcome === 'ok' && completion !== undefined ? short(completion.value) : '';
  const answer = result === '' || result === argument ? '' : ` → ${result}`;
  return `${invoke.f}${key}${argument === '' ? '' : ` ${argument}`}${answer}`;
}

function short(value: Operation['value']): string {
  // A label has no room for the noise of binary fractions, as in 0.30000000000000004. The details have all digits.
  const round = (digits: string): string => String(Number(Number(digits).toPrecision(12)));
  return shortened(typeof value === 'string' ? value : show(value).replaceAll(/\d+\.\d{13,}/g, round), 60);
}

/** Cuts a text to a length. Its last `tail` characters stay. */
export function shortened(text: string, lengthMax: number, tail = 0): string {
  if (text.length <= lengthMax) return text;
  return `${text.slice(0, lengthMax - 1 - tail)}…${text.slice(text.length - tail)}`;
}
