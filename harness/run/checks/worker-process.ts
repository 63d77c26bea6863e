/**
 * A thread in a process of its own, whose messages are awaited one after another. The user's checkers work in such
 * processes, both during a run (follow-in-process.ts) and after it (check-run.ts).
 */
import { EventEmitter, on } from 'node:events';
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
