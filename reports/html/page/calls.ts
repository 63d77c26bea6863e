/**
 * Lays out calls (an invocation with its completion) in lanes, one lane for each client thread. A thread runs one call
 * at a time, so its lane is sorted both by start and by end, and binary search finds the visible calls.
 */
import { pairCalls, type Operation } from '../../../harness/history/operation.ts';
import { show } from '../../../harness/history/words.ts';
import { canonical, type Json } from '../../../harness/json.ts';

export type Outcome = 'ok' | 'fail' | 'info';

/** In the order of drawing: `info` comes last, on top of the others. */
export const OUTCOMES: readonly Outcome[] = ['ok', 'fail', 'info'];

export const OUTCOME_WORDS: Readonly<Record<Outcome, string>> = {
  ok: 'ok: it happened',
  fail: 'fail: it certainly did not happen',
  info: 'info: unknown whether it happened',
};

/** A call with its lane. Times in nanoseconds since the start of the test. */
export interface PlacedCall {
  readonly invoke: Operation;
  readonly completion: Operation | undefined;
  readonly outcome: Outcome;
  readonly start: number;
  /** Time of the completion, or the end of the history if there is none. */
  readonly end: number;
  readonly lane: number;
}

export interface Lane {
  readonly number: number;
  /** In order of time. */
  readonly calls: readonly PlacedCall[];
  readonly ends: Float64Array;
}

export function placeCalls(history: readonly Operation[], concurrency: number): PlacedCall[] {
  const last = history.reduce((latest, entry) => Math.max(latest, entry.time), 0);
  const pairs = pairCalls(history);
  const laneOf = assignLanes(pairs, last, concurrency);
  return pairs.map(({ invoke, completion }) => ({
    invoke,
    completion,
    outcome: completion === undefined || completion.type === 'invoke' ? 'info' : completion.type,
    start: invoke.time,
    end: completion?.time ?? last,
    lane: laneOf.get(invoke.process) ?? 0,
  }));
}

/**
 * The lane of a process is its number modulo the number of threads, as Jepsen numbers processes. Histories from other
 * tools may number them differently. If the lane is busy, the process goes to the first free lane.
 */
function assignLanes(
  pairs: ReturnType<typeof pairCalls>,
  last: number,
  concurrency: number,
): Map<Operation['process'], number> {
  const spans = new Map<Operation['process'], { from: number; to: number }>();
  for (const { invoke, completion } of pairs) {
    const to = completion?.time ?? last;
    const span = spans.get(invoke.process);
    if (span === undefined) spans.set(invoke.process, { from: invoke.time, to });
    else span.to = Math.max(span.to, to);
  }
  // Without a known concurrency, there may be no lane yet.
  const busyUntil: (number | undefined)[] = Array.from({ length: concurrency }, () => -Infinity);
  const lanes = new Map<Operation['process'], number>();
  for (const [process, { from, to }] of spans) {
    const free = (lane: number): boolean => (busyUntil[lane] ?? -Infinity) <= from;
    const own = typeof process === 'number' && concurrency > 0 ? process % concurrency : 0;
    const other = free(own) ? own : busyUntil.findIndex((_, lane) => free(lane));
    const lane = other === -1 ? busyUntil.length : other;
    busyUntil[lane] = to;
    lanes.set(process, lane);
  }
  return lanes;
}

/** Keeps lanes without calls, so that filters do not move the other lanes. */
export function toLanes(calls: readonly PlacedCall[], laneCount: number): Lane[] {
  const lanes: PlacedCall[][] = Array.from({ length: laneCount }, () => []);
  for (const call of calls) lanes[call.lane].push(call);
  return lanes.map((members, number) => ({
    number,
    calls: members,
    ends: column(members, (call) => call.end),
  }));
}

/** One number for each call. A loop, because Float64Array.from takes ten times as long. */
export function column(calls: readonly PlacedCall[], pick: (call: PlacedCall) => number): Float64Array {
  const numbers = new Float64Array(calls.length);
  for (let place = 0; place < calls.length; place++) numbers[place] = pick(calls[place]);
  return numbers;
}

export function countLanes(calls: readonly PlacedCall[]): number {
  return calls.reduce((count, call) => Math.max(count, call.lane + 1), 0);
}

/** Position of the first number >= `value` in a sorted array, or the array's length if there is none. */
export function lowerBound(sorted: Float64Array, value: number): number {
  let low = 0;
  let high = sorted.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (sorted[middle] < value) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** The lane's call at `time`, or the nearest one within `tolerance` nanoseconds. */
export function callAt(lane: Lane, time: number, tolerance: number): PlacedCall | undefined {
  const next = lowerBound(lane.ends, time);
  const distance = (call: PlacedCall): number => Math.max(call.start - time, time - call.end, 0);
  return lane.calls
    .slice(Math.max(0, next - 1), next + 1)
    .filter((call) => distance(call) <= tolerance)
    .sort((a, b) => distance(a) - distance(b))[0];
}

/** A key as the reader types it. */
export function keyWords(key: Json): string {
  return typeof key === 'string' ? key : canonical(key);
}

/** Calls to show. An absent field lets all pass. `key` is written by `keyWords`. */
export interface CallFilter {
  readonly lane?: number | undefined;
  readonly key?: string | undefined;
  readonly f?: string | undefined;
  readonly outcomes: ReadonlySet<Outcome>;
}

export function passes(filter: CallFilter, call: PlacedCall): boolean {
  return (
    filter.outcomes.has(call.outcome) &&
    (filter.lane === undefined || filter.lane === call.lane) &&
    (filter.f === undefined || filter.f === call.invoke.f) &&
    (filter.key === undefined || (call.invoke.key !== undefined && filter.key === keyWords(call.invoke.key)))
  );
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
  return shortened(typeof value === 'string' ? value : show(value), 60);
}

/** Cuts a text to a length. Its last `tail` characters stay. */
export function shortened(text: string, lengthMax: number, tail = 0): string {
  if (text.length <= lengthMax) return text;
  return `${text.slice(0, lengthMax - 1 - tail)}…${text.slice(text.length - tail)}`;
}
