/**
 * Watches the sockets of clients, to catch drivers that retry by themselves. After a lost answer, such a driver sends
 * the request again, the system carries it out twice, and the history blames the system.
 *
 * Node.js announces each socket that it opens, and the asynchronous context tells which client opened it. A request
 * counts as repeated if a connection that had worked ended without an answer to it, and the same bytes then go out on
 * another one. This misses drivers that number their requests, or that have sockets in native code.
 *
 * The proxies (clients/proxies.ts) learn here which sockets are in a handshake, and whether clients go round them.
 */
import { AsyncLocalStorage } from 'node:async_hooks';
import { subscribe } from 'node:diagnostics_channel';
import type { Socket } from 'node:net';
import { withoutStack } from '../base/stack.ts';
import type { ClientSockets, CountedTraffic } from '../cluster/access.ts';
import { SocketTraffic } from './exchanges/traffic.ts';
import { captureUncaught } from './uncaught.ts';
import { findVisit, outsideVisit } from './visit.ts';

/** Shorter requests are heartbeats, which look alike on every connection. */
const REQUEST_BYTES_MIN = 18;

const owner = new AsyncLocalStorage<WatchedSockets>();

subscribe('net.client.socket', (message) => {
  const { socket } = message as { socket: Socket };
  const client = owner.getStore();
  // An operation may use a socket that `setup` has opened.
  if (client !== undefined || findVisit() !== undefined) watchSocket(socket, client);
});

function watchSocket(socket: Socket, client: WatchedSockets | undefined): void {
  const traffic = new SocketTraffic(socket);
  client?.add(socket, traffic);
  socket.once('close', () => traffic.close());
  let name: string | undefined;
  socket.once('lookup', (_error, _address, _family, host) => (name = host));
  socket.on('connectionAttempt', (address, port) => {
    traffic.dial(address, name, port);
    client?.noteDialled([address, name ?? address], port);
  });
  // Node.js resets `write` right after it announces a socket, so wrap that method afterwards.
  queueMicrotask(() => {
    const { bytesWritten } = socket;
    if (bytesWritten > 0) {
      traffic.write(bytesWritten);
      if (client !== undefined) client.step.requests++;
    }
    const write = socket.write.bind(socket) as (...parameters: unknown[]) => boolean;
    socket.write = (chunk: string | Uint8Array, ...rest: unknown[]) => {
      traffic.write(Buffer.byteLength(chunk));
      client?.noteWrite(socket, chunk);
      return write(chunk, ...rest);
    };
  });
}

/** Counts and sends a request of the HTTP helpers. */
export async function sending<T extends { readonly isSent: boolean }>(request: () => Promise<T>): Promise<T> {
  const step = owner.getStore()?.step ?? { requests: 0 };
  step.requests++;
  const outcome = await request();
  if (!outcome.isSent) step.requests--;
  return outcome;
}

/** The sockets of the HTTP helpers are shared by all clients, and so are not watched. */
export const unwatched = <T>(open: () => T): T => owner.exit(() => outsideVisit(open));

/** Aborts when the connection of the calling client closes. */
export const findClientSignal = (): AbortSignal | undefined => owner.getStore()?.closed.signal;

/** Creates the error of a failed request. Of a client's errors, which are frequent, only the message is used. */
export function createRequestError(create: () => Error): Error {
  return owner.getStore() === undefined ? create() : withoutStack(create);
}

/** What the clients of one cluster were seen to do. */
export class ClientWatch {
  /** The kinds of operations whose requests a driver has repeated. */
  readonly repeated = new Set<string>();
  /** `host:port` of each connection that a driver has dialled, by name and by number. */
  readonly dialled = new Set<string>();
  /** The clients that are within `connect`. */
  readonly connecting = new Set<WatchedSockets>();
  hasSucceeded = false;
  /** Gets the errors of these clients' drivers that nothing has caught. */
  readonly uncaught: (error: unknown) => void;

  constructor(uncaught: (error: unknown) => void) {
    this.uncaught = uncaught;
    captureUncaught((error) => owner.getStore()?.takeUncaught(error) ?? false);
  }

  /** Warnings for a run's reports. */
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
interface Step {
  readonly name: string;
  /** Requests and writes that may have reached a node. */
  requests: number;
  /** The connections that had received data before this step. Newer ones may repeat a handshake, which is no retry. */
  readonly working: WorkingSocket[];
}

interface WorkingSocket {
  readonly socket: Socket;
  /** The step's latest request on it, and how many bytes had been read when that was sent. */
  request: Buffer | string | undefined;
  bytesRead: number;
}

export class WatchedSockets implements ClientSockets {
  step: Step = { name: '', requests: 0, working: [] };
  readonly closed = new AbortController();
  readonly #open = new Map<Socket, SocketTraffic>();
  readonly #watch: ClientWatch;

  constructor(watch: ClientWatch) {
    this.#watch = watch;
  }

  async during<T>(name: string, work: () => Promise<T>): Promise<T> {
    const working: WorkingSocket[] = [];
    for (const [socket, traffic] of this.#open) {
      traffic.markStart();
      if (socket.bytesRead > 0) working.push({ socket, request: undefined, bytesRead: 0 });
    }
    this.step = { name, requests: 0, working };
    if (name === 'connect') this.#watch.connecting.add(this);
    try {
      const result = await owner.run(this, work);
      this.#watch.hasSucceeded ||= name !== 'connect';
      return result;
    } finally {
      this.#watch.connecting.delete(this);
    }
  }

  takeUncaught(error: unknown): true {
    this.#watch.uncaught(error);
    return true;
  }

  hasPort(port: number | undefined): boolean {
    return [...this.#open.keys()].some(({ localPort }) => localPort === port);
  }

  hasSent(beyond = 0): boolean {
    return this.step.requests > beyond;
  }

  listTraffic(): CountedTraffic[] {
    return [...this.#open.values()].flatMap((traffic) => traffic.countSinceStart() ?? []);
  }

  add(socket: Socket, traffic: SocketTraffic): void {
    this.#open.set(socket, traffic);
    socket.once('close', () => this.#open.delete(socket));
  }

  noteDialled(hosts: readonly string[], port: number): void {
    for (const host of hosts) this.#watch.dialled.add(`${host}:${port}`);
  }

  destroy(): void {
    for (const socket of this.#open.keys()) socket.destroy();
  }

  noteWrite(socket: Socket, chunk: string | Uint8Array): void {
    const { step } = this;
    step.requests++;
    for (const known of step.working) {
      if (known.socket === socket) {
        if (Buffer.byteLength(chunk) < REQUEST_BYTES_MIN) continue;
        // A driver may reuse its buffer.
        known.request = typeof chunk === 'string' ? chunk : Buffer.from(chunk);
        known.bytesRead = socket.bytesRead;
      } else if (known.request !== undefined) {
        const isLost = known.socket.destroyed && known.socket.bytesRead === known.bytesRead;
        if (isLost && Buffer.from(chunk).includes(known.request)) this.#watch.repeated.add(step.name);
      }
    }
  }
}
