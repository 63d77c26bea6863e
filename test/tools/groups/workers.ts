/** Mocha's pool gives a file to any idle worker. This one takes its place, and asks a `FileQueue`. */
import { relative } from 'node:path';
import { BufferedWorkerPool } from 'mocha/lib/nodejs/buffered-worker-pool.cjs';
import { FileQueue, findArea } from './queue.ts';
import type { GroupTiming } from './timing.ts';

const createWorker = (): BufferedWorkerPool => new BufferedWorkerPool({ maxWorkers: 1 });

/** Applies to the next run of Mocha, which must have these files. */
export function assignWorkers(files: readonly string[], jobs: number, timing: GroupTiming): void {
  const queue = new FileQueue(files);
  const workers = Array.from({ length: jobs }, createWorker);
  const starts = new Map<string, (worker: BufferedWorkerPool) => Promise<unknown>>();
  let isTerminated = false;

  async function work(number: number): Promise<void> {
    let area: string | undefined;
    for (let file = queue.take(number); file !== undefined; file = queue.take(number)) {
      const begunMs = performance.now();
      // Timing decides which file comes next, so nothing that the last one has left may reach it.
      if (area !== findArea(file)) {
        await workers[number].terminate();
        workers[number] = createWorker();
      }
      if (isTerminated) return;
      area = findArea(file);
      await starts.get(file)(workers[number]);
      timing.noteEnd(file, performance.now() - begunMs);
    }
  }

  BufferedWorkerPool.create = () => ({
    // Mocha submits all files at once.
    run: (path: string, options: object) =>
      new Promise((resolve, reject) => {
        starts.set(relative('.', path), (worker) => worker.run(path, options).then(resolve, reject));
        if (starts.size === files.length) void Promise.all(workers.map((_, number) => work(number)));
      }),
    terminate(force: boolean) {
      isTerminated = true;
      return Promise.all(workers.map((worker) => worker.terminate(force)));
    },
    // Only for Mocha's debug output.
    stats: () => ({}),
  });
}
