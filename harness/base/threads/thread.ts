/**
 * Worker threads, for all code that runs outside the main event loop. A thread runs a module and exchanges messages. It
 * can be terminated whatever it is doing, which is the only way to enforce a deadline on code that never returns. A
 * thread that ends by itself is reported once, whether it threw, ran out of memory or called `process.exit`.
 *
 * The heap limit of V8 is not enough: one large allocation at that limit aborts the whole process, and typed arrays do
 * not count. So a thread is watched, and ended before it gets there.
 */
import type { IOType } from 'node:child_process';
import type { Socket } from 'node:net';
import { fileURLToPath } from 'node:url';
import type { Worker } from 'node:worker_threads';
import { messageOf } from '../errors.ts';
import { onUserExit } from './exit-guard.ts';
import { MIB, OUT_OF_MEMORY, memoryLeft, memoryLimit, isOutOfMemory } from './memory.ts';
import { moduleBeside } from '../module-url.ts';
import { findChildStdout } from './stdout.ts';

export interface ThreadOptions<Response> {
  /** Sent to the thread by structured clone; the thread reads it as `insideThread().data`. */
  readonly data: unknown;
  /** The heap that the thread may keep, in MiB. Default: half of the memory. One that needs more may be ended. */
  readonly heapMib?: number;
  /** Size of the heap for new objects in MiB, in addition to `heapMib`. V8 may take 192 by default. */
  readonly youngMib?: number;
  /** Leaves `heapMib` to V8, and does not end the thread when the machine's memory runs short. */
  readonly isUnwatched?: boolean;
  /** The memory of the process that has started this one. Both count towards a container's limit. */
  readonly parentBytes?: number;
  /** Whether the thread reads the standard input of the process. */
  readonly stdin?: boolean;
  readonly onMessage: (message: Response) => void;
  /** Called once if the thread ends before `end` is called; `why` completes "it ended early: …". */
  readonly onEnded: (why: string) => void;
}

/** A running thread, seen from the thread that started it. */
export interface Thread<Request> {
  /** The buffers in `moved` are not copied: they belong to the receiver from now on. */
  post(message: Request, moved?: readonly ArrayBuffer[]): void;
  /** Ends the thread, whatever it is doing. No callback is called afterwards. */
  end(): Promise<void>;
  /** Lets the process exit while the thread still runs. */
  unref(): void;
  /** Says that the thread has no work until the next `post`. Watching its memory would only cost CPU time. */
  idle(): void;
}

export type Channel<Request> = Pick<Thread<Request>, 'post' | 'end'>;

/** The only field of a thread's last message, if a user's code ends it. */
const EXITED = 'splitbrainExited';

export function startThread<Request, Response>(
  module: string,
  {
    data,
    heapMib,
    youngMib,
    isUnwatched = false,
    parentBytes,
    stdin = false,
    onMessage,
    onEnded,
  }: ThreadOptions<Response>,
): Thread<Request> {
  // Most checks start no thread, and need not load this module.
  const { Worker } = process.getBuiltinModule('node:worker_threads');
  // The thread then need not strip and compile again what this one has loaded.
  process.getBuiltinModule('node:module').flushCompileCache();
  // A watched thread gets twice its heap from V8, so that `watchMemory` ends it before V8 aborts the process.
  const heapLimitMib = isUnwatched ? heapMib : Math.min(2 * (heapMib ?? Infinity), memoryLimit() / MIB);
  const worker = new Worker(new URL(module), {
    workerData: data,
    stdin,
    resourceLimits: { maxOldGenerationSizeMb: heapLimitMib, maxYoungGenerationSizeMb: youngMib },
  });
  let hasEnded = false;
  const reportEnd = (why: string): void => {
    if (!hasEnded) onEnded(why);
    hasEnded = true;
  };
  if (worker.stdin !== null) process.stdin.pipe(worker.stdin);
  const startMemoryWatch = (): NodeJS.Timeout | undefined => {
    if (isUnwatched || hasEnded) return undefined;
    return watchMemory(worker, parentBytes, () => {
      void worker.terminate();
      reportEnd(OUT_OF_MEMORY);
    });
  };
  let memoryTimer = startMemoryWatch();
  const stopMemoryWatch = (): void => {
    clearInterval(memoryTimer);
    memoryTimer = undefined;
  };
  worker.on('exit', stopMemoryWatch);
  worker.on('message', (message: Response) => {
    if (typeof message === 'object' && message !== null && EXITED in message)
      reportEnd(String(message[EXITED]));
    else if (!hasEnded) onMessage(message);
  });
  worker.on('error', (error) =>
    reportEnd(!isUnwatched && isOutOfMemory(error) ? OUT_OF_MEMORY : messageOf(error)),
  );
  worker.on('exit', (code) => reportEnd(`the worker thread exited with code ${code}`));
  return {
    post(message, moved) {
      memoryTimer ??= startMemoryWatch();
      worker.postMessage(message, moved);
    },
    async end() {
      hasEnded = true;
      await worker.terminate();
    },
    unref: () => worker.unref(),
    idle: stopMemoryWatch,
  };
}

const WATCH_MS = 25;
/** V8 collects before garbage fills half of the free heap. So beyond this share, half of the heap is live data. */
const HEAP_SHARE = 0.75;
/** Memory that stays free for what a thread takes between two checks: a share of the total, up to a size. */
const RESERVE = { share: 0.15, bytes: 512 * MIB };

function watchMemory(
  worker: Worker,
  parentBytes: number | undefined,
  onLowMemory: () => void,
): NodeJS.Timeout {
  const reserve = Math.min(RESERVE.share * memoryLimit(), RESERVE.bytes);
  const before = process.memoryUsage.rss();
  return setInterval(() => {
    // On a full machine, the thread is ended only if it has taken more than is left.
    const takenBytes = process.memoryUsage.rss() - before;
    if (memoryLeft(parentBytes) < Math.min(reserve, takenBytes)) onLowMemory();
    worker.getHeapStatistics().then(
      (heap) => {
        if (heap.used_heap_size > HEAP_SHARE * heap.heap_size_limit) onLowMemory();
      },
      () => undefined,
    );
  }, WATCH_MS).unref();
}

/** The first message to thread-host.ts. The host passes later objects to its thread, and calls `idle` for `'idle'`. */
export type HostStart = Omit<ThreadOptions<never>, 'onMessage' | 'onEnded'> & { readonly module: string };
export type HostMessage<Response> = { readonly response: Response } | { readonly why: string };

interface ApartOptions<Response> extends ThreadOptions<Response> {
  /** Opens the pipe for `write`. */
  readonly hasInput?: boolean;
}

export interface ThreadApart<Request> extends Channel<Request> {
  /** Sends bytes that the thread takes with `readInput`. In a message, they would be copied five times. */
  write(bytes: Uint8Array): void;
  /** Like `Thread.idle`. Until then, the thread does not keep this process alive either. */
  idle(): void;
}

/** The pipe of `ThreadApart.write`. Standard input would stop blocking as soon as a preloaded module touches it. */
const INPUT_DESCRIPTOR = 3;

/** The first line of a crash report of V8 or C++. */
const CRASH_REPORT = /<--- Last few GCs|FATAL ERROR|# Fatal|terminate called/;

/**
 * Like `startThread`, but in a process of its own. The caller then survives even if V8 aborts or the kernel kills it.
 * Starting takes about 50 ms more, and no memory can be shared.
 *
 * @param descriptor an open file that the thread needs under the same number
 */
export function startThreadApart<Request extends object, Response>(
  module: string,
  { onMessage, onEnded, hasInput = false, ...options }: ApartOptions<Response>,
  descriptor?: number,
): ThreadApart<Request> {
  const { fork } = process.getBuiltinModule('node:child_process');
  process.getBuiltinModule('node:module').flushCompileCache();
  // The position in this list is the descriptor's number in the child.
  const stdio: (number | IOType)[] = [0, findChildStdout(), 'pipe'];
  for (let at = INPUT_DESCRIPTOR; at <= Math.max(INPUT_DESCRIPTOR, descriptor ?? 0); at++)
    stdio.push(at === descriptor ? at : 'ignore');
  if (hasInput) stdio[INPUT_DESCRIPTOR] = 'pipe';
  const host = fork(fileURLToPath(moduleBeside(import.meta.url, './thread-host')), {
    stdio: [...stdio, 'ipc'],
    serialization: 'advanced',
    // The debugger's port is taken.
    execArgv: process.execArgv.filter((flag) => !flag.startsWith('--inspect')),
  });
  const closed = new Promise((resolve) => host.on('close', resolve));
  let hasEnded = false;
  let crashOutput = '';
  let why: string | undefined;
  host.stderr?.setEncoding('utf8').on('data', (text: string) => {
    if (crashOutput !== '' || CRASH_REPORT.test(text)) crashOutput += text;
    else process.stderr.write(text);
  });
  host.on('message', (message: HostMessage<Response>) => {
    if ('why' in message) {
      why = message.why;
      host.kill('SIGKILL');
    } else if (!hasEnded) onMessage(message.response);
  });
  host.on('error', (error) => (why ??= error.message));
  host.on('close', (code, signal) => {
    // A SIGKILL that this code has not sent is taken for the kernel's out-of-memory killer.
    if (signal === 'SIGKILL' || isOutOfMemory(crashOutput)) why ??= OUT_OF_MEMORY;
    if (!hasEnded) onEnded(why ?? `the worker process exited with ${signal ?? `code ${String(code)}`}`);
  });
  // A failure to send is ignored, because the event `close` reports the dead process.
  const send = (message: Request | HostStart | 'idle'): void => void host.send(message, () => undefined);
  // A process that could not be started has no `stdio`.
  const pipe = host.pid === undefined ? null : (host.stdio[INPUT_DESCRIPTOR] as Socket | null);
  pipe?.on('error', () => undefined);
  const setHandles = (how: 'ref' | 'unref'): void => {
    for (const handle of [host, host.channel, host.stderr as Socket | null, pipe]) handle?.[how]();
  };
  send({ module, ...options, parentBytes: process.memoryUsage.rss() });
  return {
    post(message) {
      setHandles('ref');
      send(message);
    },
    write: (bytes) => void pipe?.write(bytes),
    idle() {
      send('idle');
      setHandles('unref');
    },
    async end() {
      hasEnded = true;
      setHandles('ref');
      host.kill('SIGKILL');
      await closed;
    },
  };
}

/** Waits for the next bytes of `ThreadApart.write`. */
export function readInput(length: number): Uint8Array {
  const bytes = new Uint8Array(length);
  for (let filled = 0; filled < length;) {
    const read = process.getBuiltinModule('node:fs').readSync(INPUT_DESCRIPTOR, bytes.subarray(filled));
    if (read === 0) throw new Error('the input of the worker process ended early');
    filled += read;
  }
  return bytes;
}

/** The other end of a thread, for the module that runs in it. */
export interface InsideThread<Data, Request, Response> {
  readonly data: Data;
  readonly post: (message: Response, moved?: readonly ArrayBuffer[]) => void;
  /** Calls this for each message from now on, and keeps the thread alive until it is ended. */
  readonly listen: (take: (message: Request) => void) => void;
  /** Waits for the next message, and keeps the thread alive only until then. */
  readonly receive: () => Promise<Request>;
}

/** Gives the module that runs in a thread its data, and its channel to the parent. */
export function insideThread<Data, Request = never, Response = never>(): InsideThread<
  Data,
  Request,
  Response
> {
  const threads = process.getBuiltinModule('node:worker_threads');
  const port = threads.parentPort;
  if (port === null) throw new Error('this module runs only in a thread that startThread started');
  onUserExit((why) => port.postMessage({ [EXITED]: why }));
  return {
    data: threads.workerData as Data,
    post: (message, moved = []) => port.postMessage(message, [...moved]),
    listen: (take) => void port.on('message', take),
    receive: () => new Promise((resolve) => port.once('message', resolve)),
  };
}
