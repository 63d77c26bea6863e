/**
 * Lays out calls (an invocation with its completion) in lanes, one lane for each client thread. A thread runs one call
 * at a time, so its lane is sorted both by start and by end, and binary search finds the visible calls.
 */
import type { History, Operation } from '../../../harness/history/operation.ts';
import type { FailedAttempt } from '../../../harness/history/service/repeats.ts';
import { show } from '../../../harness/history/words.ts';
import { lowerBound } from '../../../harness/base/searching.ts';
import { CallTable, OUTCOMES, type Outcome, type PlacedCall } from './call-table.ts';
import { plainEntries } from './columns.ts';
import { isTransaction, matchKey } from './keys.ts';

export const OUTCOME_WORDS: Readonly<Record<Outcome, string>> = {
  ok: 'ok: it happened',
  fail: 'fail: it certainly did not happen',
  info: 'info: unknown whether it happened',
};

export function placeCalls(history: History, concurrency: number): CallTable {
  return new CallTable(plainEntries(history), concurrency);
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
  // Fills each lane from its end, so that `counts` also serves as the position of the next call.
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

/** Selects the calls to show. An absent field matches every call. */
export interface CallFilter {
  readonly lane?: number | undefined;
  readonly node?: string | undefined;
  readonly key?: string | undefined;
  readonly f?: string | undefined;
  readonly outcomes: ReadonlySet<Outcome>;
}

/** Tests each call once and remembers the result, because every picture needs it for up to a million calls. */
export function filterRows(
  table: CallTable,
  { lane, node, key, f, outcomes }: CallFilter,
): { isShown: RowFilter; count: number } {
  const fAt = table.invoked('f');
  const keysAt = table.keyFields();
  const nodeAt = table.nodes();
  const hasKey = key === undefined ? undefined : matchKey(key);
  const isWanted = OUTCOMES.map((outcome) => outcomes.has(outcome));
  const shown = new Uint8Array(table.length);
  let count = 0;
  for (let row = 0; row < table.length; row++) {
    const passes =
      isWanted[table.outcomes[row]] &&
      (lane === undefined || lane === table.lanes[row]) &&
      (f === undefined || f === fAt(row)) &&
      (node === undefined || node === nodeAt(row)) &&
      (hasKey === undefined || hasKey(keysAt(row)));
    if (!passes) continue;
    shown[row] = 1;
    count++;
  }
  return { isShown: (row) => shown[row] === 1, count };
}

/** A repeat of the audit has no process, so a filter by lane hides all repeats. */
export function filterRepeats(filter: CallFilter): (repeat: FailedAttempt) => boolean {
  const { lane, node, key, f, outcomes } = filter;
  const hasKey = key === undefined ? undefined : matchKey(key);
  return (repeat) =>
    outcomes.has(repeat.type) &&
    lane === undefined &&
    (f === undefined || f === repeat.f) &&
    (node === undefined || node === repeat.node) &&
    (hasKey === undefined || hasKey({ ...repeat, value: null }));
}

/** `write x: 7`, `read x → 7`, `cas [1,2]`. */
export function callWords({ invoke, completion, outcome }: PlacedCall): string {
  const argument = invoke.value === null ? '' : formatValue(invoke.value);
  const shownKey = isTransaction(invoke.f, invoke.value) ? undefined : invoke.key;
  const key = shownKey === undefined ? '' : ` ${formatValue(shownKey)}${argument === '' ? '' : ':'}`;
  const result = outcome === 'ok' && completion !== undefined ? formatValue(completion.value) : '';
  const answer = result === '' || result === argument ? '' : ` → ${result}`;
  return `${invoke.f}${key}${argument === '' ? '' : ` ${argument}`}${answer}`;
}

function formatValue(value: Operation['value']): string {
  // A label has no room for the noise of binary fractions, as in 0.30000000000000004. The details have all digits.
  const round = (digits: string): string => String(Number(Number(digits).toPrecision(12)));
  return shortened(typeof value === 'string' ? value : show(value).replaceAll(/\d+\.\d{13,}/g, round), 60);
}

/** Cuts a text to a length. Its last `tail` characters stay. */
export function shortened(text: string, lengthMax: number, tail = 0): string {
  if (text.length <= lengthMax) return text;
  return `${text.slice(0, lengthMax - 1 - tail)}…${text.slice(text.length - tail)}`;
}
