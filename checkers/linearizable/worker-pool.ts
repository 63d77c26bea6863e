/**
 * Searches several parts at once in worker threads. A thread that does not answer soon after the deadline is
 * terminated, whatever its model is doing, and a thread that dies is replaced.
 *
 * The columns of calls are in shared memory, so most are sent without a copy. The part's values are copied, and so are
 * the columns with their ids, which are renumbered. With the original ids, each thread would allocate room for the
 * millions of values of a long history to search one small part.
 */
import type { Json } from '../../harness/base/json.ts';
import { moduleBeside } from '../../harness/base/module-url.ts';
import { startThread, type Thread } from '../../harness/base/threads/thread.ts';
import type { ModelReference } from '../models/load.ts';
import { ABSENT, type CallColumns } from './calls.ts';
import type { Deadline } from './deadline.ts';
import { emptyOutcome, type PartOutcome, type PartSettings } from './part-search.ts';
import type { Part } from './split.ts';
import { NIL, type ValueList } from '../common/values.ts';

/** Milliseconds between checks of the deadline. */
const LOOK_MS = 20;
const BYTES_A_MIB = 1 << 20;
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
  /** Called with each part's position and outcome, as they come. */
  readonly onOutcome: (position: number, outcome: PartOutcome) => void;
}

/** Searches all parts once. Never rejects because of a part. */
export async function searchInWorkers(request: PoolRequest): Promise<void> {
  const threads = Math.min(request.threads, request.parts.length);
  const waiting = request.parts.map((part, position) => ({ part, position }));
  await Promise.all(
    Array.from({ length: threads }, async () => {
      let searcher: Searcher | undefined;
      for (let item = waiting.shift(); item !== undefined; item = waiting.shift()) {
        searcher ??= new Searcher(request);
        const outcome = await searcher.search(item.part);
        if (searcher.isLost) {
          await searcher.end();
          searcher = undefined;
        }
        request.onOutcome(item.position, outcome);
        if (request.deadline.remainingMs < 0) break;
      }
      await searcher?.end();
    }),
  );
}

/** A thread that searches one part after another. */
class Searcher {
  /** The thread died or did not answer in time. */
  isLost = false;
  readonly #request: PoolRequest;
  readonly #thread: Thread<WorkerTask>;
  #answer = Promise.withResolvers<PartOutcome>();

  constructor(request: PoolRequest) {
    this.#request = request;
    const { reference, settings, deadline } = request;
    const data: WorkerStart = { reference, settings, deadline: deadline.moment };
    this.#thread = startThread<WorkerTask, PartOutcome>(moduleBeside(import.meta.url, './worker'), {
      data,
      heapMib: HEAP_BASE_MIB + Math.ceil(settings.memoryBytes / BYTES_A_MIB),
      onMessage: (outcome) => this.#answer.resolve(outcome),
      onEnded: (why) => this.#lose(`the search ended early: ${why}`),
    });
  }

  async search(part: Part): Promise<PartOutcome> {
    const { deadline, graceMs, steps = Infinity } = this.#request;
    this.#answer = Promise.withResolvers();
    this.#thread.post(taskOf(part, steps));
    const look = setInterval(() => {
      if (deadline.remainingMs >= -graceMs) return;
      this.#lose('the time was up, and the search was ended because it did not stop by itself');
    }, LOOK_MS);
    try {
      return await this.#answer.promise;
    } finally {
      clearInterval(look);
    }
  }

  end(): Promise<void> {
    return this.#thread.end();
  }

  #lose(why: string): void {
    this.isLost = true;
    this.#answer.resolve(emptyOutcome(why));
  }
}

export function taskOf({ key, calls }: Part, steps: number): WorkerTask {
  const { columns, functions, values } = calls;
  const named = values.list([columns.argument, columns.result, columns.key]);
  const numbers = new Map(named.ids.map((id, place) => [id, place + 1]));
  numbers.set(NIL, NIL);
  const renumbered = (column: Int32Array): Int32Array => column.map((id) => numbers.get(id) ?? ABSENT);
  return {
    key,
    columns: {
      ...columns,
      argument: renumbered(columns.argument),
      result: renumbered(columns.result),
      key: renumbered(columns.key),
    },
    functions,
    values: { ids: named.ids.map((id) => numbers.get(id) ?? NIL), values: named.values },
    steps,
  };
}
