/**
 * Watches the sockets of clients, to know whether an operation may have sent anything, and whether its driver has sent
 * a request twice (driver-retries.ts).
 *
 * Node.js announces each socket that it opens, and the asynchronous context tells which client opened it, and which
 * operation writes to it. A driver that queues its writes loses that context. So a write also counts for the client
 * that has opened the socket. A socket is *pooled* once another client has written to it. Its writes count for all
 * running operations of the kinds that use pooled sockets, because a pool may send one request in another's context.
 * HTTP/1 needs none of this: each request is announced in its caller's context (exchanges/http.ts).
 *
 * The proxies (clients/proxies.ts) learn here which sockets are in a handshake, and whether clients go round them.
 */
import { AsyncLocalStorage } from 'node:async_hooks';
import { subscribe } from 'node:diagnostics_channel';
import type { Socket } from 'node:net';
import { getOrInsert } from '../base/collections.ts';
import { withoutStack } from '../base/stack.ts';
import type { ClientSockets, CountedTraffic } from '../cluster/access.ts';
import { currentHost } from '../simulator/guard/host.ts';
import { RetryDetector, type Sender } from './driver-retries.ts';
import { SocketTraffic } from './exchanges/traffic.ts';
import { captureUncaught } from './uncaught.ts';
import { findVisit, outsideVisit } from './visit.ts';

type Writer = { readonly write: (this: Socket, ...parameters: unknown[]) => boolean };

const calls = new AsyncLocalStorage<ClientCall>();
/** By the client or visit that has opened the sockets. A driver reconnects in the context in which it has connected. */
const detectors = new WeakMap<object, RetryDetector>();

subscribe('net.client.socket', (message) => {
  const { socket } = message as { socket: Socket };
  const opener = calls.getStore()?.client;
  const origin = opener ?? findVisit();
  // An operation may use a socket that `setup` or the target's module has opened, but none of a simulated program.
  if (origin === undefined && currentHost() !== undefined) return;
  watchSocket(socket, opener, origin && getOrInsert(detectors, origin, () => new RetryDetector()));
});

// HTTP/2 writes to its socket in native code.
subscribe('http2.client.stream.created', () => void countRequest());

function watchSocket(
  socket: Socket,
  opener: WatchedSockets | undefined,
  retries: RetryDetector | undefined,
): void {
  const traffic = new SocketTraffic(socket);
  opener?.add(socket, traffic);
  socket.once('close', () => traffic.close());
  let name: string | undefined;
  socket.once('lookup', (_error, _address, _family, host) => (name = host));
  socket.on('connectionAttempt', (address, port) => {
    traffic.dial(address, name, port);
    for (const host of [address, name ?? address]) opener?.watch.dialled.add(`${host}:${port}`);
  });
  // Set once the socket is pooled.
  let pool: ClientWatch | undefined;
  function noteWrite(chunk: string | Uint8Array): void {
    const context = calls.getStore();
    const isInFunction = context?.isRunning === true;
    // A write outside a running function, as from a driver's queue, counts for the latest call of the client.
    const sender = isInFunction ? context : (context?.client ?? opener)?.latestCall;
    // Node's HTTP clients never retry by themselves, in whichever context they write.
    if (sender !== undefined) retries?.noteWrite(socket, chunk, sender, isInFunction || traffic.carriesHttp);
    if (traffic.carriesHttp) return;
    traffic.write(Buffer.byteLength(chunk));
    for (const call of [sender, opener?.latestCall]) if (call !== undefined) call.requests++;
    if (sender !== undefined && sender.client !== opener) pool = sender.client.watch;
    if (pool === undefined) return;
    pool.pooledWrites++;
    if (isInFunction) pool.poolUsers.add(context.name);
  }
  // Node.js resets `write` right after it announces a socket, so wrap that method afterwards.
  queueMicrotask(() => {
    const { bytesWritten } = socket;
    if (bytesWritten > 0 && !traffic.carriesHttp) {
      traffic.write(bytesWritten);
      countRequest();
    }
    // The class's method is looked up at each call, because origins/recorder.ts wraps it while sockets are open.
    const prototype = Object.getPrototypeOf(socket) as Writer;
    const { write } = socket as Writer;
    const driverWrite = write === prototype.write ? undefined : write;
    socket.write = (chunk: string | Uint8Array, ...rest: unknown[]) => {
      noteWrite(chunk);
      return (driverWrite ?? prototype.write).call(socket, chunk, ...rest);
    };
  });
}

/** Counts a request of the calling operation. Returns a function to call if the request has certainly not left. */
export function countRequest(): () => void {
  const context = calls.getStore();
  const call = context?.isRunning === true ? context : context?.client.latestCall;
  if (call === undefined) return () => undefined;
  call.requests++;
  return () => {
    call.requests--;
  };
}

export async function sending<T extends { readonly isSent: boolean }>(request: () => Promise<T>): Promise<T> {
  const takeBack = countRequest();
  const outcome = await request();
  if (!outcome.isSent) takeBack();
  return outcome;
}

/** The sockets of the HTTP helpers are shared by all clients, so their writes count for none. */
export const unwatched = <T>(open: () => T): T => calls.exit(() => outsideVisit(open));

/** Aborts when the connection of the calling client closes. */
export const findClientSignal = (): AbortSignal | undefined => calls.getStore()?.client.closed.signal;

/** Creates the error of a failed request. Of a client's errors, which are frequent, only the message is used. */
export function createRequestError(create: () => Error): Error {
  return calls.getStore() === undefined ? create() : withoutStack(create);
}

/** What the clients of one cluster were seen to do. */
export class ClientWatch {
  /** The kinds of operations whose requests a driver has repeated. */
  readonly repeated = new Set<string>();
  /** `host:port` of each connection that a driver has dialled, by name and by number. */
  readonly dialled = new Set<string>();
  readonly connecting = new Set<WatchedSockets>();
  /** The kinds of operations that have written to a pooled socket. */
  readonly poolUsers = new Set<string>();
  pooledWrites = 0;
  hasSucceeded = false;
  /** Gets the errors of these clients' drivers that nothing has caught. */
  readonly uncaught: (error: unknown) => void;

  constructor(uncaught: (error: unknown) => void) {
    this.uncaught = uncaught;
    captureUncaught((error) => calls.getStore()?.client.takeUncaught(error) ?? false);
  }

  get notes(): string[] {
    if (this.repeated.size === 0) return [];
    return [
      `The client's driver retried requests after lost responses (${[...this.repeated].join(', ')}). Unless the ` +
        "system deduplicates them, they take effect twice: turn the driver's retries off.",
    ];
  }

  /** Whether the socket with this local port belongs to a client that is within `connect`. */
  isConnecting(port: number | undefined): boolean {
    return [...this.connecting].some((client) => client.hasPort(port));
  }
}

/** One operation of a client, or its `connect`. */
interface ClientCall extends Sender {
  readonly name: string;
  readonly client: WatchedSockets;
  /** Requests and writes that may have reached a node. */
  requests: number;
  readonly pooledWritesBefore: number;
  isRunning: boolean;
  hasSucceeded: boolean;
}

export class WatchedSockets implements ClientSockets {
  latestCall: ClientCall | undefined;
  readonly closed = new AbortController();
  readonly watch: ClientWatch;
  readonly #open = new Map<Socket, SocketTraffic>();

  constructor(watch: ClientWatch) {
    this.watch = watch;
  }

  async during<T>(name: string, work: () => Promise<T>, onDriverRetry?: () => void): Promise<T> {
    const { watch } = this;
    for (const traffic of this.#open.values()) traffic.markStart();
    const call: ClientCall = {
      name,
      client: this,
      requests: 0,
      pooledWritesBefore: watch.pooledWrites,
      isRunning: true,
      hasSucceeded: false,
      noteRepeat(isByDriver) {
        if (name !== 'connect') watch.repeated.add(name);
        if (isByDriver) onDriverRetry?.();
      },
    };
    this.latestCall = call;
    if (name === 'connect') watch.connecting.add(this);
    try {
      const result = await calls.run(call, work);
      call.hasSucceeded = true;
      watch.hasSucceeded ||= name !== 'connect';
      return result;
    } finally {
      call.isRunning = false;
      watch.connecting.delete(this);
    }
  }

  takeUncaught(error: unknown): true {
    this.watch.uncaught(error);
    return true;
  }

  hasPort(port: number | undefined): boolean {
    return [...this.#open.keys()].some(({ localPort }) => localPort === port);
  }

  hasSent(harmlessRequests = 0): boolean {
    const { latestCall: call, watch } = this;
    if (call === undefined) return false;
    const mayBeInPool = watch.poolUsers.has(call.name) && watch.pooledWrites > call.pooledWritesBefore;
    // The counters also show what bypasses `write`, as when a driver adds TLS to an open socket.
    const hasWritten = [...this.#open.values()].some((traffic) => traffic.hasWrittenSinceStart);
    return call.requests > harmlessRequests || hasWritten || mayBeInPool;
  }

  listTraffic(): CountedTraffic[] {
    return [...this.#open.values()].flatMap((traffic) => traffic.countSinceStart() ?? []);
  }

  add(socket: Socket, traffic: SocketTraffic): void {
    this.#open.set(socket, traffic);
    socket.once('close', () => {
      this.#open.delete(socket);
      if (traffic.hasWrittenSinceStart && this.latestCall !== undefined) this.latestCall.requests++;
    });
  }

  destroy(): void {
    for (const socket of this.#open.keys()) socket.destroy();
  }
}
