/**
 * Searches several parts at once in worker threads. A thread that does not answer soon after the deadline is
 * terminated, whatever its model is doing, and a thread that dies is replaced.
 *
 * Most columns are in shared memory and need no copy. The part's values are copied and get new, small ids. With the
 * original ids, each thread would allocate room for all values of a long history to search one small part.
 */
import type { Json } from '../../harness/base/json.ts';
import { moduleBeside } from '../../harness/base/module-url.ts';
import { MIB } from '../../harness/base/threads/memory.ts';
import { Pool, PoolWorker } from '../../harness/base/threads/pool.ts';
import { startThread, type Channel } from '../../harness/base/threads/thread.ts';
import type { ModelReference } from '../models/load.ts';
import { ABSENT, type CallColumns } from './calls.ts';
import type { Deadline } from './deadline.ts';
import { emptyOutcome, type PartOutcome, type PartSettings } from './part-search.ts';
import type { Part } from './split.ts';
import { NIL, type ValueList } from '../common/values.ts';
import { TIMED_OUT } from '../../harness/history/time-up.ts';

const POLL_MS = 20;
const TERMINATED = `${TIMED_OUT}, and its worker thread had to be terminated`;
/** A thread's heap in addition to the memory limit of its search. With too little to start, it kills the process. */
const HEAP_BASE_MIB = 256;

export interface WorkerStart {
  readonly reference: string | ModelReference;
  readonly settings: PartSettings;
  /** Milliseconds of `absoluteNow`. */
  readonly deadline: number;
}

export interface WorkerTask {
  readonly key: Json | undefined;
  readonly columns: CallColumns;
  readonly functions: readonly string[];
  readonly values: ValueList;
  /** Largest number of steps for the verdict. */
  readonly steps: number;
}

export interface PoolRequest extends Omit<WorkerStart, 'deadline'> {
  readonly parts: readonly Part[];
  /** Largest number of steps for the verdict on each part. Default: no limit. */
  readonly steps?: number;
  readonly threads: number;
  readonly deadline: Deadline;
  /** Milliseconds after the deadline at which a thread that has not answered is ended. */
  readonly graceMs: number;
  readonly onOutcome: (position: number, outcome: PartOutcome) => void;
}

/** Searches all parts once. Never rejects because of a part. */
export async function searchInWorkers(request: PoolRequest): Promise<void> {
  const { parts, deadline, steps = Infinity, onOutcome } = request;
  const pool = new Pool(Math.min(request.threads, parts.length), () => new SearchWorker(request));
  let waiting = parts.length;
  const search = (part: Part, position: number): Promise<void> =>
    pool.use(async (worker) => {
      waiting--;
      // Each worker tries its first part even after the deadline. Later parts are skipped then.
      if (position >= pool.workers.length && deadline.remainingMs < 0) return;
      onOutcome(position, await worker.run(createTask(part, steps)));
      // No part is left for this worker, so its memory is freed for the others.
      if (waiting === 0) await worker.stop();
    });
  await Promise.all(parts.map(search)).finally(() => pool.close());
}

class SearchWorker extends PoolWorker<WorkerTask, PartOutcome> {
  readonly #request: PoolRequest;

  constructor(request: PoolRequest) {
    super();
    this.#request = request;
  }

  override run(task: WorkerTask): Promise<PartOutcome> {
    const { deadline, graceMs } = this.#request;
    this.timer = setInterval(() => {
      if (deadline.remainingMs < -graceMs) this.abandon(emptyOutcome(TERMINATED));
    }, POLL_MS);
    return super.run(task);
  }

  protected start(): Channel<WorkerTask> {
    const { reference, settings, deadline } = this.#request;
    return startThread<WorkerTask, PartOutcome>(moduleBeside(import.meta.url, './worker'), {
      data: { reference, settings, deadline: deadline.moment } satisfies WorkerStart,
      heapMib: HEAP_BASE_MIB + Math.ceil(settings.memoryBytes / MIB),
      onMessage: (outcome) => this.pending?.resolve(outcome),
      onEnded: (why) => this.abandon(emptyOutcome(`the search ended early: ${why}`)),
    });
  }
}

export function createTask({ key, calls }: Part, steps: number): WorkerTask {
  const { columns, functions, values } = calls;
  const usedValues = values.list([columns.argument, columns.result, columns.key]);
  const newIds = new Map(usedValues.ids.map((id, place) => [id, place + 1]));
  newIds.set(NIL, NIL);
  const renumbered = (column: Int32Array): Int32Array => column.map((id) => newIds.get(id) ?? ABSENT);
  return {
    key,
    columns: {
      ...columns,
      argument: renumbered(columns.argument),
      result: renumbered(columns.result),
      key: renumbered(columns.key),
    },
    functions,
    values: { ids: usedValues.ids.map((id) => newIds.get(id) ?? NIL), values: usedValues.values },
    steps,
  };
}
