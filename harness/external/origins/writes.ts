/**
 * Runs in an instance, and notes the line behind each write to a socket, for any driver that uses promises.
 *
 * The stack of a write misleads: pools and drivers send from their queues, often while they serve another caller. But
 * a driver makes a promise when it is called, and settles that promise while it reads the response. So the line behind
 * a write is the one that made the promise which its response settles. If that is ambiguous, there is no line.
 */
import { Socket } from 'node:net';
import { promiseHooks } from 'node:v8';
import { captureCallSites } from '../../base/stack.ts';
import type { TracedWrite } from '../../cluster/access.ts';
import { type Call, findCommonFrame, findFrame } from './frames.ts';

/** The writes to a socket between two reads, and the promises that the following reads have settled. */
interface Exchange {
  readonly writes: { readonly start: number; readonly end: number; readonly call: Call }[];
  readonly settled: Call[];
  /** The local port, which a socket has only while it is connected. */
  port: number | undefined;
  hasResponse?: boolean;
}

const READS = new Set<unknown>(['data', 'readable', 'error', 'close']);

/** Begins to trace. The returned function ends that, and returns the writes. */
export function traceWrites(): () => Omit<TracedWrite, 'from'>[] {
  const calls = new WeakMap<Promise<unknown>, Call>();
  const sockets = new Map<Socket, Exchange[]>();
  let count = 0;
  let running: Call | undefined;
  let reading: Exchange | undefined;
  const noteCall = (): Call => ({ order: count++, sites: captureCallSites(noteCall), parent: running });
  const stopHooks = promiseHooks.createHook({
    init: (promise) => void calls.set(promise, noteCall()),
    before: (promise) => void (running = calls.get(promise)),
    after: () => void (running = undefined),
    settled(promise) {
      const call = calls.get(promise);
      if (call !== undefined && reading !== undefined && precedes(call, reading)) reading.settled.push(call);
    },
  }) as () => void;
  const restoreWrite = wrapMethod('write', (socket, write) => {
    const start = socket.bytesWritten;
    const result = write();
    const exchanges = sockets.get(socket) ?? [];
    if (exchanges.length === 0 || exchanges.at(-1)?.hasResponse === true)
      exchanges.push({ writes: [], settled: [], port: socket.localPort });
    exchanges.at(-1)?.writes.push({ start, end: socket.bytesWritten, call: noteCall() });
    sockets.set(socket, exchanges);
    return result;
  });
  const restoreEmit = wrapMethod('emit', (socket, emit, event) => {
    const exchange = READS.has(event) ? sockets.get(socket)?.at(-1) : undefined;
    if (exchange === undefined) return emit();
    const outer = reading;
    exchange.port = socket.localPort ?? exchange.port;
    exchange.hasResponse = true;
    reading = exchange;
    try {
      return emit();
    } finally {
      reading = outer;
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
  const frames = settled.map(findFrame);
  const common = findCommonFrame(frames);
  return writes.map(({ start, end, call }) => {
    // In a pipeline, a write is still certain if the line that made it also waits for a response.
    const own = findFrame(call);
    return { port, start, end, frame: common ?? frames.find((frame) => findCommonFrame([frame, own])) };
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
