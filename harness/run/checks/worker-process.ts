/**
 * A thread in a process of its own, whose messages are awaited one after another. The user's checkers work in such
 * processes, both during a run (follow-in-process.ts) and after it (check-run.ts).
 */
import { EventEmitter, on } from 'node:events';
import { MIB, memoryLeft } from '../../base/threads/memory.ts';
import { type ThreadApart, startThreadApart } from '../../base/threads/thread.ts';

/** The last message of a worker that has died. `why` completes "it ended early: …". */
export interface Crash {
  readonly kind: 'crashed';
  readonly why: string;
}

export interface WorkerProcess<Request, Response> extends ThreadApart<Request> {
  /** Resolves with the oldest message that was not received yet. Never resolves for a message after `end`. */
  receive(): Promise<Response | Crash>;
}

export function startWorkerProcess<Request extends object, Response>(
  module: string,
  options: Omit<Parameters<typeof startThreadApart>[1], 'onMessage' | 'onEnded'>,
): WorkerProcess<Request, Response> {
  const inbox = new EventEmitter();
  const messages = on(inbox, 'message');
  const thread = startThreadApart<Request, Response>(module, {
    ...options,
    onMessage: (message) => inbox.emit('message', message),
    onEnded: (why) => inbox.emit('message', { kind: 'crashed', why }),
  });
  return { ...thread, receive: () => messages.next().then(({ value }) => (value as [Response | Crash])[0]) };
}

/** No spare is kept with less free memory than this, because the next run or its report may need the memory. */
const FREE_BYTES_MIN = 1024 * MIB;

/** Keeps one idle worker, the *spare*, for later work with the same key. It does not keep this process alive. */
export class SpareWorker<Worker extends Pick<ThreadApart<never>, 'idle' | 'end'>> {
  #spare: { readonly worker: Worker; readonly key: string } | undefined;

  /** Undefined if there is no spare with this key. A spare that does not fit is ended. */
  take(key?: string): Worker | undefined {
    const spare = this.#spare;
    this.#spare = undefined;
    process.off('beforeExit', this.#end);
    if (spare?.key === key && memoryLeft() > FREE_BYTES_MIN) return spare?.worker;
    void spare?.worker.end();
    return undefined;
  }

  keep(worker: Worker, key: string): void {
    this.#end();
    this.#spare = { worker, key };
    worker.idle();
    process.on('beforeExit', this.#end);
    if (memoryLeft() <= FREE_BYTES_MIN) this.#end();
  }

  readonly #end = (): void => void this.take();
}
