/** Mocha's pool gives a file to any idle process. This one takes its place, and starts a process for each batch. */
import { relative } from 'node:path';
import { BufferedWorkerPool } from 'mocha/lib/nodejs/buffered-worker-pool.cjs';
import { splitIntoBatches } from './batches.ts';
import type { GroupTiming } from './timing.ts';

/** Applies to the next run of Mocha, which must have these files. */
export function assignWorkers(files: readonly string[], jobs: number, timing: GroupTiming): void {
  const waiting = splitIntoBatches(files);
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
        await starts.get(file)(worker);
        timing.noteEnd(file, performance.now() - begunMs);
      }
      // If a worker is terminated twice, the first call never resolves.
      if (workers.delete(worker) && !isTerminated) await worker.terminate();
    }
  }

  BufferedWorkerPool.create = () => ({
    // Mocha submits all files at once.
    run: (path: string, options: object) =>
      new Promise((resolve, reject) => {
        starts.set(relative('.', path), (worker) => worker.run(path, options).then(resolve, reject));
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
