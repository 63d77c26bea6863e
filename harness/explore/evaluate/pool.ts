/**
 * An evaluator that simulates scenarios in worker processes (pool-worker.ts), by default one per core. If a scenario
 * kills its process, hangs or uses up all memory, that is a failure of the scenario. The process is replaced, and the
 * search goes on. A checker that runs out of memory, or a call of `process.exit()`, says nothing about the system under
 * test, and is not such a failure.
 *
 * The workers are processes and not threads for three reasons: a simulation needs the event loop of a main thread, a
 * heap that overflows takes all threads with it, and only a process can be ended whatever it does.
 */
import { availableParallelism } from 'node:os';
import { sum } from '../../base/collections.ts';
import { MIB, memoryLimit } from '../../base/threads/memory.ts';
import { Pool } from '../../base/threads/pool.ts';
import { formatDuration } from '../../base/time.ts';
import { readWaitedMs } from '../../platform/process-table.ts';
import type { TestbedModules } from '../../run/testbed.ts';
import type { Evaluator } from './evaluate.ts';
import { type CurrentRun, type ProcessSettings, SimulatorProcess } from './pool-process.ts';

export interface PoolOptions extends Partial<ProcessSettings> {
  /** The number of processes. Default: one per core. Fewer start if the memory is too small for them. */
  readonly jobs?: number;
  /** The number of processes that start at once. The others start when there is work for them. Default: all. */
  readonly warm?: number;
}

const DEFAULT_STALL_MS = 60_000;
const SLOW_RUN_MS = 5000;
const MEMORY_SHARE = 0.75;
/** The memory that a process needs besides its heap: Node.js itself, compiled code and new objects. */
const OVERHEAD_MIB = 160;
const HEAP_MIB = { min: 128, max: 2048 };

export function poolEvaluator(modules: TestbedModules, poolOptions: PoolOptions = {}): Evaluator {
  const { jobs = availableParallelism(), warm = jobs, ...given } = poolOptions;
  // The processes together must fit into the memory, so that a simulation that leaks overflows only its own heap.
  const totalMib = (MEMORY_SHARE * memoryLimit()) / MIB;
  const width = Math.min(jobs, Math.max(1, Math.floor(totalMib / (HEAP_MIB.min + OVERHEAD_MIB))));
  const heapMib = Math.min(HEAP_MIB.max, Math.max(HEAP_MIB.min, Math.floor(totalMib / width) - OVERHEAD_MIB));
  const settings = { stallMs: DEFAULT_STALL_MS, coverage: false, heapMib, ...given };
  const pool = new Pool(width, () => new SimulatorProcess(settings));
  for (const worker of pool.workers.slice(0, warm)) worker.connect({ kind: 'load', modules });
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
