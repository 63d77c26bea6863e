/** Mocha's pool gives a file to any idle process. This one takes its place, and starts a process for each batch. */
import { relative } from 'node:path';
import { BufferedWorkerPool } from 'mocha/lib/nodejs/buffered-worker-pool.cjs';
import { measureCpuMs } from './cpu-times.ts';
import type { GroupTiming } from './timing.ts';

/** A pool has no process before its first file, and after a crash. */
function measureWorker(pool: BufferedWorkerPool): number {
  const pid = pool['_pool'].workers[0]?.worker?.pid;
  return pid === undefined ? 0 : measureCpuMs(pid);
}

/**
 * Applies to the next run of Mocha, which must have these files.
 *
 * @param hasBailed leaves out the files that have not begun. Mocha's own `bail` would kill running tests.
 */
export function assignWorkers(
  batches: readonly string[][],
  jobs: number,
  timing: GroupTiming,
  hasBailed: () => boolean,
): void {
  const files = batches.flat();
  const waiting = [...batches];
  const workers = new Set<BufferedWorkerPool>();
  const starts = new Map<string, (worker: BufferedWorkerPool) => Promise<unknown>>();
  let isTerminated = false;

  async function work(): Promise<void> {
    for (let batch = waiting.shift(); batch !== undefined; batch = waiting.shift()) {
      const worker = new BufferedWorkerPool({ maxWorkers: 1 });
      workers.add(worker);
      for (const file of batch) {
        if (isTerminated) return;
        const begunMs = performance.now();
        const usedMs = measureWorker(worker);
        await starts.get(file)(worker);
        timing.noteEnd(file, performance.now() - begunMs, Math.max(0, measureWorker(worker) - usedMs));
      }
      // If a worker is terminated twice, the first call never resolves.
      if (workers.delete(worker) && !isTerminated) await worker.terminate();
    }
  }

  BufferedWorkerPool.create = () => ({
    // Mocha submits all files at once.
    run: (path: string, options: object) =>
      new Promise((resolve, reject) => {
        starts.set(relative('.', path), async (worker) =>
          hasBailed()
            ? resolve({ failureCount: 0, events: [] })
            : worker.run(path, options).then(resolve, reject),
        );
        if (starts.size === files.length) void Promise.all(Array.from({ length: jobs }, work));
      }),
    terminate(force: boolean) {
      isTerminated = true;
      return Promise.all([...workers].map((worker) => worker.terminate(force)));
    },
    // Only for Mocha's debug output.
    stats: () => ({}),
  });
}
