/**
 * A pool of threads or processes that each run one task at a time. A worker starts only when it gets a task, and again
 * after a task has killed it. So a worker that cannot start is not restarted for ever.
 */
import { HarnessError } from '../errors.ts';
import type { Channel } from './thread.ts';

const closedError = (): Error => new HarnessError('the workers were stopped before the task finished');

/** A subclass starts the thread or process, and settles `pending` from its messages. */
export abstract class PoolWorker<Task, Result> {
  /** The result of the current task. Undefined while the worker is idle. */
  protected pending: PromiseWithResolvers<Result> | undefined;
  /** The current task's time limit. It is cleared when the task ends. */
  protected timer: NodeJS.Timeout | undefined;
  #channel: Channel<Task> | undefined;
  #stopped: Promise<void> | undefined;
  #isClosed = false;

  protected abstract start(firstTask: Task): Channel<Task>;

  connect(task: Task): Channel<Task> {
    return (this.#channel ??= this.start(task));
  }

  async run(task: Task): Promise<Result> {
    try {
      if (this.#isClosed) throw closedError();
      this.pending = Promise.withResolvers();
      this.connect(task).post(task);
      return await this.pending.promise;
    } finally {
      clearTimeout(this.timer);
      this.pending = this.timer = undefined;
    }
  }

  /** Ends the thread or process, whatever it is doing. The next task starts another. */
  async stop(): Promise<void> {
    this.#stopped = this.#channel?.end() ?? this.#stopped;
    this.#channel = undefined;
    await this.#stopped;
  }

  /** Rejects the current task and all later ones. */
  close(): Promise<void> {
    this.#isClosed = true;
    this.pending?.reject(closedError());
    return this.stop();
  }

  /** Stops the worker. The current task gets this result once the memory is free for the next one. */
  protected abandon(result: Result): void {
    const stopped = this.stop();
    this.pending?.resolve(stopped.then(() => result));
  }
}

export class Pool<Worker extends { close(): Promise<void> }> {
  readonly workers: readonly Worker[];
  /** The most recently used comes first, so that no worker starts while a running one is idle. */
  readonly #idle: Worker[];
  readonly #queue: ((worker: Worker) => void)[] = [];

  constructor(size: number, create: () => Worker) {
    this.workers = Array.from({ length: size }, create);
    this.#idle = [...this.workers];
  }

  /** Lends a worker to `work`. Callers get their turns in the order of their calls. */
  async use<T>(work: (worker: Worker) => Promise<T>): Promise<T> {
    const worker = this.#idle.shift() ?? (await new Promise<Worker>((resolve) => this.#queue.push(resolve)));
    try {
      return await work(worker);
    } finally {
      const next = this.#queue.shift();
      if (next === undefined) this.#idle.unshift(worker);
      else next(worker);
    }
  }

  async close(): Promise<void> {
    await Promise.all(this.workers.map((worker) => worker.close()));
  }
}
