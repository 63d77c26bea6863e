/**
 * Latency and throughput in buckets of time. Quantiles are exact (nearest rank over all latencies in the bucket). A
 * histogram would blur the tail, and the tail is where faults show.
 */
import { OUTCOMES, type CallTable, type Outcome } from './call-table.ts';
import { lowerBound } from '../../../harness/base/searching.ts';
import type { RowFilter } from './calls.ts';
import { formatNanos, formatSeconds } from './view.ts';

/** The quantiles in the charts; 1 is the maximum. */
export const QUANTILES: readonly number[] = [0.5, 0.95, 0.99, 1];

const OK = OUTCOMES.indexOf('ok');
const TABLE_ROWS = 20;

export interface Bucket {
  readonly from: number;
  readonly to: number;
  /** Completions per second. */
  readonly rates: Readonly<Record<Outcome, number>>;
  /** Latencies of `ok` operations in nanoseconds, one for each of QUANTILES. Undefined without such operations. */
  readonly latencies: readonly number[] | undefined;
}

/** Calls in order of completion. They are columns, because a frame reads up to a million of them. */
export interface Completed {
  readonly ends: Float64Array;
  readonly latencies: Float64Array;
  /** Positions in OUTCOMES. */
  readonly outcomes: Uint8Array;
}

/** Leaves out calls without a completion: they have no latency. */
export function byCompletion(table: CallTable, isShown?: RowFilter): Completed {
  const rows = isShown === undefined ? table.completed : table.completed.filter(isShown);
  const ends = new Float64Array(rows.length);
  const latencies = new Float64Array(rows.length);
  const outcomes = new Uint8Array(rows.length);
  for (let index = 0; index < rows.length; index++) {
    const row = rows[index];
    ends[index] = table.ends[row];
    latencies[index] = table.ends[row] - table.starts[row];
    outcomes[index] = table.outcomes[row];
  }
  return { ends, latencies, outcomes };
}

export function toBuckets(completed: Completed, end: number, count: number): Bucket[] {
  const length = end / count;
  return Array.from({ length: count }, (_, index) =>
    summarizeBucket(completed, index * length, (index + 1) * length),
  );
}

/** The cells of the table below the charts. Its periods are those of the whole run, whatever `completed` leaves out. */
export function tabulate(table: CallTable, completed: Completed): string[][] {
  const lastRow = table.completed.at(-1);
  const end = (lastRow === undefined ? 0 : table.ends[lastRow]) + 1;
  return toBuckets(completed, end, TABLE_ROWS).map(({ from, to, rates, latencies }) => [
    `${formatSeconds(from)} – ${formatSeconds(to)}`,
    ...OUTCOMES.map((outcome) => rates[outcome].toFixed(1)),
    ...(latencies?.map(formatNanos) ?? QUANTILES.map(() => '–')),
  ]);
}

export function summarizeBucket({ ends, latencies, outcomes }: Completed, from: number, to: number): Bucket {
  const first = lowerBound(ends, from);
  const last = lowerBound(ends, to);
  const counts = OUTCOMES.map(() => 0);
  const successes = new Float64Array(last - first);
  for (let index = first; index < last; index++) {
    if (outcomes[index] === OK) successes[counts[OK]] = latencies[index];
    counts[outcomes[index]]++;
  }
  const [ok, fail, info] = counts.map((count) => (count * 1e9) / (to - from));
  return {
    from,
    to,
    rates: { ok, fail, info },
    latencies: computeQuantiles(successes.subarray(0, counts[OK])),
  };
}

/** Sorts the numbers in place. */
function computeQuantiles(numbers: Float64Array): number[] | undefined {
  if (numbers.length === 0) return undefined;
  numbers.sort();
  return QUANTILES.map((quantile) => numbers[Math.ceil(quantile * numbers.length) - 1]);
}
