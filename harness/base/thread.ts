/**
 * Worker threads, for all code that runs outside the main event loop. A thread runs a module and exchanges messages. It
 * can be terminated whatever it is doing, which is the only way to enforce a deadline on code that never returns. A
 * thread that ends by itself is reported once, whether it threw, ran out of memory or called `process.exit`.
 */
import type { Writable } from 'node:stream';
import { messageOf } from './errors.ts';

export interface ThreadOptions<Answer> {
  /** Sent to the thread by structured clone; the thread reads it as `insideThread().data`. */
  readonly data: unknown;
  /** Largest heap of the thread in MiB. A thread that exceeds it ends; the process goes on. */
  readonly heapMib?: number;
  /** Size of the heap for new objects in MiB, in addition to `heapMib`. */
  readonly youngMib?: number;
  /** Whether the thread gets a standard input of its own, written through `Thread.stdin`. */
  readonly stdin?: boolean;
  readonly onMessage: (message: Answer) => void;
  /** Called once if the thread ends before `end` is called; `why` completes "it ended early: …". */
  readonly onEnded: (why: string) => void;
}

/** A running thread, seen from the thread that started it. */
export interface Thread<Question> {
  /** The buffers in `moved` are not copied: they belong to the receiver from now on. */
  post(message: Question, moved?: readonly ArrayBuffer[]): void;
  /** Ends the thread, whatever it is doing. No callback is called afterwards. */
  end(): Promise<void>;
  /** Lets the process exit while the thread still runs. */
  unref(): void;
  readonly stdin: Writable | null;
}

/** Starts a thread that runs this module, given by its URL. */
export function startThread<Question, Answer>(
  module: string,
  { data, heapMib, youngMib, stdin = false, onMessage, onEnded }: ThreadOptions<Answer>,
): Thread<Question> {
  // Most checks start no thread, and need not load this module.
  const { Worker } = process.getBuiltinModule('node:worker_threads');
  const worker = new Worker(new URL(module), {
    workerData: data,
    stdin,
    resourceLimits: { maxOldGenerationSizeMb: heapMib, maxYoungGenerationSizeMb: youngMib },
  });
  let over = false;
  const ended = (why: string): void => {
    if (!over) onEnded(why);
    over = true;
  };
  worker.on('message', (message: Answer) => {
    if (!over) onMessage(message);
  });
  worker.on('error', (error) => ended(messageOf(error)));
  worker.on('exit', (code) => ended(`its thread exited with code ${code}`));
  return {
    post: (message, moved) => worker.postMessage(message, moved),
    async end() {
      over = true;
      await worker.terminate();
    },
    unref: () => worker.unref(),
    stdin: worker.stdin,
  };
}

/** The other end of a thread, for the module that runs in it. */
export interface InsideThread<Data, Question, Answer> {
  readonly data: Data;
  readonly post: (message: Answer, moved?: readonly ArrayBuffer[]) => void;
  /** Calls this for each message from now on, and keeps the thread alive until it is ended. */
  readonly listen: (take: (message: Question) => void) => void;
}

/** Gives the module that runs in a thread its data, and its channel to the parent. */
export function insideThread<Data, Question = never, Answer = never>(): InsideThread<Data, Question, Answer> {
  const threads = process.getBuiltinModule('node:worker_threads');
  const port = threads.parentPort;
  if (port === null) throw new Error('this module runs only in a thread that startThread started');
  return {
    data: threads.workerData as Data,
    post: (message, moved) => port.postMessage(message, moved),
    listen: (take) => void port.on('message', take),
  };
}
