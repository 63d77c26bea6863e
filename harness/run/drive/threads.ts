/**
 * Performs client operations, and records invocations and completions in the order in which they happen. As in Jepsen,
 * a *thread* performs one operation at a time, and a *process* is the thread's name in the history.
 *
 * An invocation is always written to the history's file before its request is sent. That costs two writes for each
 * operation, so fast real runs work in *batches*: the responses that arrive in one turn of the event loop are written
 * together, and so are the invocations that follow them.
 */
import type { Json } from '../../base/json.ts';
import type { Time } from '../../base/time.ts';
import type { Invocation } from '../../client/client.ts';
import type { ClientWorker } from '../../client/worker.ts';
import { Workers } from '../../generator/context.ts';
import type { Draft, Operation } from '../../history/operation.ts';
import type { Recorder } from '../../history/recorder.ts';
import { currentHost, runOnHost } from '../../simulator/guard/host.ts';

/** The index of an entry that is not in the history, such as an entry after the run was cut short. */
export const UNRECORDED_INDEX = -1;

export interface ThreadsOptions {
  readonly seed: string;
  readonly time: Time;
  readonly clients: readonly ClientWorker[];
  readonly record: (entry: Omit<Operation, 'index'>, isRecorded: boolean) => Operation;
  /** Turns batches on. It is the recorder behind `record`: `hold` defers its writes until the next `flush`. */
  readonly batches?: Pick<Recorder, 'hold' | 'flush'> | undefined;
}

export interface SendOptions {
  /** Default: the client chooses. */
  readonly node?: string | undefined;
  readonly timeoutMs?: number | undefined;
  /** Default: true. */
  readonly isRecorded?: boolean;
  readonly observe?: ((entry: Operation, thread: number) => void) | undefined;
}

export class Threads {
  readonly workers: Workers;
  readonly #options: ThreadsOptions;
  /**
   * The simulated host of the clients, if there is one. An event of a node, such as a sync, can start an operation,
   * which must not use that node's sockets and timers, or real ones.
   */
  readonly #host = currentHost();
  readonly #inFlight = new Set<Promise<unknown>>();
  readonly #writes: { invocations?: Promise<void> | undefined; completions?: Promise<void> | undefined } = {};

  constructor(options: ThreadsOptions) {
    this.#options = options;
    this.workers = new Workers(options.clients.length, options.seed);
  }

  /** Returns the completion. The thread must be idle. Rejects if an entry cannot be recorded, or `observe` throws. */
  perform(thread: number, invocation: Invocation, options: SendOptions = {}): Promise<Operation> {
    const performed = runOnHost(this.#host, () => this.#perform(thread, invocation, options)).finally(() =>
      this.#inFlight.delete(performed),
    );
    this.#inFlight.add(performed);
    return performed;
  }

  async awaitIdle(): Promise<void> {
    while (this.#inFlight.size > 0) await Promise.allSettled(this.#inFlight);
  }

  async #perform(thread: number, { f, value, key }: Invocation, options: SendOptions): Promise<Operation> {
    const { time, clients, batches, record } = this.#options;
    const { timeoutMs, isRecorded = true, observe } = options;
    const client = clients[thread];
    const add = (
      outcome: Pick<Operation, 'type' | 'error'> & { value?: Json; node?: string | undefined },
    ): Operation => {
      // The entry is built field by field, because spreading objects of many shapes is slow.
      const entry: Omit<Draft, 'index'> = {
        time: time.now(),
        process: this.workers.processOf(thread),
        type: outcome.type,
        f,
        value: outcome.value === undefined ? value : outcome.value,
      };
      if (key !== undefined) entry.key = key;
      if (outcome.error !== undefined) entry.error = outcome.error;
      if (outcome.node !== undefined) entry.node = outcome.node;
      batches?.hold();
      const operation = record(entry, isRecorded);
      observe?.(operation, thread);
      return operation;
    };

    this.workers.occupy(thread);
    client.invocationIndex = add({ type: 'invoke', node: options.node }).index;
    if (batches !== undefined) await this.#write('invocations', () => Promise.resolve());
    const outcome = await client.perform(
      key === undefined ? { f, value } : { f, value, key },
      timeoutMs,
      options.node,
    );
    this.workers.release(thread);
    const completion = add(outcome);
    // An operation with an unknown outcome may still be running, so its thread continues as a new process.
    if (outcome.type === 'info') client.become(this.workers.retire(thread) as number);
    if (batches !== undefined) await this.#write('completions', () => time.sleep(0));
    return completion;
  }

  /** Joins the pending write of this batch, or starts one. The batch takes entries until `collect` has resolved. */
  #write(batch: 'invocations' | 'completions', collect: () => Promise<void>): Promise<void> {
    return (this.#writes[batch] ??= collect().then(() => {
      this.#writes[batch] = undefined;
      this.#options.batches?.flush();
    }));
  }
}
