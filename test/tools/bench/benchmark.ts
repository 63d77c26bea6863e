/** The types for benchmarks, and a function that measures: the median of a few runs after one to warm up. */

/** One number of a benchmark. */
export interface Measurement {
  readonly name: string;
  /** Number of operations in one run. */
  readonly operations: number;
  /** Median milliseconds of a run. */
  readonly ms: number;
  /** Milliseconds of the very first run, before any code was compiled. */
  readonly firstMs?: number;
  /** Most milliseconds that a run should take. */
  readonly goalMs?: number;
  /** The result in a few words, and the algorithm that found it. */
  readonly outcome?: string;
  /** The result in numbers, for machines. */
  readonly values?: Readonly<Record<string, number>>;
  /** Set if the result is wrong or took too much memory. */
  readonly wrong?: string;
  /** Peak memory of the process in MiB. */
  readonly peakMiB?: number;
}

/** To add a benchmark, write a file in test/tools/bench and add a line to run.ts. */
export interface Benchmark {
  readonly name: string;
  /** Long benchmarks yield their measurements one by one. */
  run(): Measurement[] | Promise<Measurement[]> | AsyncIterable<Measurement>;
}

const RUNS = 5;

/** Processor time of all threads of this process. Other busy processes disturb it less than the wall clock. */
export function cpuMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1000;
}

/** Runs `work` once to warm up and five times for the median. `now` gives milliseconds. */
export async function measure(
  name: string,
  operations: number,
  work: () => unknown,
  now: () => number = () => performance.now(),
): Promise<Measurement> {
  await work();
  const times: number[] = [];
  for (let run = 0; run < RUNS; run++) {
    const start = now();
    await work();
    times.push(now() - start);
  }
  return { name, operations, ms: medianOf(times) };
}

export function medianOf(times: readonly number[]): number {
  return times.toSorted((a, b) => a - b)[Math.floor(times.length / 2)];
}
