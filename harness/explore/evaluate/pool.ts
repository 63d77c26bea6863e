/**
 * An evaluator that simulates scenarios in worker processes (pool-worker.ts), by default one per core. If a scenario
 * kills its process, hangs or uses up all memory, that is a failure of the scenario. The process is replaced, and the
 * search goes on. A checker that runs out of memory, or a call of `process.exit()`, says nothing about the system under
 * test, and is not such a failure (death.ts).
 *
 * The workers are processes and not threads for three reasons: a simulation needs the event loop of a main thread, a
 * heap that overflows takes all threads with it, and only a process can be ended whatever it does.
 */
import { availableParallelism } from 'node:os';
import { sum } from '../../base/collections.ts';
import { Pool } from '../../base/threads/pool.ts';
import { formatDuration } from '../../base/time.ts';
import { readWaitedMs } from '../../platform/process-table.ts';
import type { TestbedModules } from '../../run/testbed.ts';
import type { Evaluator } from './evaluate.ts';
import { fitIntoMemory } from './pool-fork.ts';
import { type CurrentRun, SimulatorProcess } from './pool-process.ts';

export interface PoolOptions {
  /** The number of processes. Default: one per core. Fewer start if the memory is too small for them. */
  readonly jobs?: number;
  /** The number of processes that start at once. The others start when there is work for them. Default: all. */
  readonly warm?: number;
  /** A process is ended if it does not respond for this much real time plus the scenario's time limit. */
  readonly stallMs?: number;
  /** The heap limit of each process. Default: an equal share of the memory. */
  readonly heapMib?: number;
  /** Whether V8 counts the code that runs, for `EvaluateOptions.counted`. Counting slows every run down. */
  readonly coverage?: boolean;
}

const DEFAULT_STALL_MS = 60_000;
/** The status line mentions a run that has taken longer than this. */
const SLOW_RUN_MS = 5000;

/** Starts the processes. They load the target, the faults and the checkers from these modules. */
export function poolEvaluator(modules: TestbedModules, poolOptions: PoolOptions = {}): Evaluator {
  const {
    jobs = availableParallelism(),
    warm = jobs,
    stallMs = DEFAULT_STALL_MS,
    coverage = false,
  } = poolOptions;
  const { width, heapMib } = fitIntoMemory(jobs);
  const settings = { stallMs, coverage, heapMib: poolOptions.heapMib ?? heapMib };
  const pool = new Pool(width, () => new SimulatorProcess(settings));
  for (const worker of pool.workers.slice(0, warm)) worker.connect({ kind: 'load', modules, coverage });
  return {
    width,
    evaluate: (scenario, options = {}) =>
      pool.use((worker) => worker.evaluate(options.modules ?? modules, scenario, options)),
    describeSlowRun() {
      const runs = pool.workers.flatMap(({ currentRun }) => currentRun ?? []);
      const oldest = runs.sort((a, b) => a.begunMs - b.begunMs).at(0);
      return oldest && describeIfSlow(oldest);
    },
    waitedMs() {
      const pids = [process, ...pool.workers].flatMap(({ pid }) => pid ?? []);
      // The processes work in parallel, so the wait of one process holds up only its share of the work.
      return sum(pids.map(readWaitedMs)) / width;
    },
    close: () => pool.close(),
  };
}

function describeIfSlow({ seed, begunMs, simulatedMs, isChecking }: CurrentRun): string | undefined {
  const tookMs = performance.now() - begunMs;
  if (tookMs < SLOW_RUN_MS) return undefined;
  const line = `seed ${seed} has taken ${formatDuration(tookMs)}`;
  if (isChecking) return `${line}, and is being checked`;
  return simulatedMs === undefined ? line : `${line}, for ${formatDuration(simulatedMs)} of simulated time`;
}
