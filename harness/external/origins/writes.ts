/**
 * Runs in an instance, and notes the line behind each write to a socket, for any driver that uses promises.
 *
 * The stack of a write misleads: pools and drivers send from their queues, often while they serve another caller. But
 * a driver makes a promise when it is called, and settles that promise while it reads the response. So the line behind
 * a write is the one that made the promise which its response settles. If that is ambiguous, there is no line.
 */
import { executionAsyncResource } from 'node:async_hooks';
import { Socket } from 'node:net';
import { promiseHooks } from 'node:v8';
import { getOrInsert } from '../../base/collections.ts';
import { captureCallSites } from '../../base/stack.ts';
import type { TracedWrite } from '../../cluster/access.ts';
import { type Call, findCommonFrames, findFrames } from './frames.ts';

/** The writes to a socket between two reads, and the promises that the following reads have settled. */
interface Exchange {
  readonly writes: { readonly start: number; readonly end: number; readonly call: Call }[];
  readonly settled: Call[];
  /** The bytes that the socket had read before. */
  readonly bytesRead: number;
  /** The local port, which a socket has only while it is connected. */
  port: number | undefined;
}

const READS = new Set<unknown>(['data', 'readable', 'error', 'close']);

/** Begins to trace. The returned function ends that, and returns the writes. */
export function traceWrites(): () => Omit<TracedWrite, 'from'>[] {
  const calls = new WeakMap<Promise<unknown>, Call>();
  const sockets = new Map<Socket, Exchange[]>();
  const byHandle = new Map<unknown, Socket>();
  let count = 0;
  let running: Promise<unknown> | undefined;
  let emitting: Socket | undefined;
  const noteCall = (): Call => ({
    order: count++,
    sites: captureCallSites(noteCall),
    parent: running && calls.get(running),
  });
  const stopHooks = promiseHooks.createHook({
    init: (promise) => void calls.set(promise, noteCall()),
    before: (promise) => void (running = promise),
    after: () => void (running = undefined),
    settled(promise) {
      // A socket with the option `onread` emits no events.
      const socket = emitting ?? (running ? undefined : byHandle.get(executionAsyncResource()));
      const call = calls.get(promise);
      if (socket === undefined || call === undefined) return;
      // The driver may have sent its next statement during this read.
      const exchange = sockets
        .get(socket)
        ?.findLast(({ bytesRead }) => bytesRead < socket.bytesRead || socket.destroyed);
      if (exchange === undefined || !precedes(call, exchange)) return;
      exchange.port = socket.localPort ?? exchange.port;
      exchange.settled.push(call);
    },
  }) as () => void;
  const restoreWrite = wrapMethod('write', (socket, write) => {
    const { bytesWritten: start, bytesRead, localPort: port } = socket;
    const result = write();
    const exchanges = getOrInsert(sockets, socket, () => []);
    if (exchanges.at(-1)?.bytesRead !== bytesRead)
      exchanges.push({ writes: [], settled: [], bytesRead, port });
    exchanges.at(-1)?.writes.push({ start, end: socket.bytesWritten, call: noteCall() });
    byHandle.set(Reflect.get(socket, '_handle'), socket);
    return result;
  });
  const restoreEmit = wrapMethod('emit', (socket, emit, event) => {
    const outer = emitting;
    if (READS.has(event)) emitting = socket;
    try {
      return emit();
    } finally {
      emitting = outer;
    }
  });
  return () => {
    for (const stop of [stopHooks, restoreWrite, restoreEmit]) stop();
    return [...sockets.values()].flatMap(joinPipelined).flatMap(attribute);
  };
}

function precedes({ order }: Call, { writes }: Exchange): boolean {
  return writes.some(({ call }) => order < call.order);
}

/** Several responses in one exchange show a pipeline. Each may belong to any write since its promise was made. */
function joinPipelined(exchanges: readonly Exchange[]): Exchange[] {
  const joined: Exchange[] = [];
  for (const exchange of exchanges) {
    const { writes, settled } = exchange;
    for (let last = joined.pop(); last !== undefined; last = joined.pop()) {
      if (settled.length < 2 || !settled.some((call) => precedes(call, last))) {
        joined.push(last);
        break;
      }
      writes.unshift(...last.writes);
      settled.unshift(...last.settled);
    }
    joined.push(exchange);
  }
  return joined;
}

function attribute({ writes, settled, port }: Exchange): Omit<TracedWrite, 'from'>[] {
  if (port === undefined) return [];
  const stacks = settled.map(findFrames);
  const common = findCommonFrames(stacks);
  return writes.map(({ start, end, call }) => {
    if (common.length > 0) return { port, start, end, frames: common };
    // In a pipeline, a write is still certain if the line that made it also waits for a response.
    const own = findFrames(call);
    const alike = stacks.filter((stack) => findCommonFrames([stack, own]).length > 0);
    return { port, start, end, frames: findCommonFrames(alike) };
  });
}

/** Returns a function that restores the method. */
function wrapMethod(
  name: 'write' | 'emit',
  around: (socket: Socket, proceed: () => unknown, first: unknown) => unknown,
): () => void {
  const original = Reflect.get(Socket.prototype, name) as (...args: unknown[]) => unknown;
  Reflect.set(Socket.prototype, name, function (this: Socket, ...args: unknown[]) {
    return around(this, () => original.apply(this, args), args[0]);
  });
  return () => void Reflect.set(Socket.prototype, name, original);
}
