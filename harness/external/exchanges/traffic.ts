/**
 * Records which nodes an operation talks to, in any protocol. It counts bytes and keeps none, because a protocol that
 * splitbrain cannot read may carry a password anywhere.
 *
 * A write belongs to the operation in whose asynchronous context it happens, so a pool may pass a socket from client to
 * client. A driver that queues its writes loses that context, and one that adds TLS to an open socket bypasses `write`.
 * For those drivers, the counters of the client's own sockets stand in.
 */
import type { Socket } from 'node:net';
import type { CountedTraffic } from '../../cluster/access.ts';
import { findVisit } from '../visit.ts';
import type { OpenExchange, OperationLog } from './operation-log.ts';

/** The sockets that carry HTTP/1, whose requests http.ts records. */
const httpSockets = new WeakSet<Socket>();

export function ignoreSocket(socket: Socket): void {
  httpSockets.add(socket);
}

export function joinAddress(host: string, port: number): string {
  return host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`;
}

interface OperationTraffic {
  readonly log: OperationLog;
  readonly exchange: OpenExchange;
  readonly traffic: { sent: number; received: number; roundTrips: number };
  /** The socket's `bytesRead` at the latest write. */
  bytesRead: number;
}

export class SocketTraffic {
  readonly #socket: Socket;
  /** The address that was dialled last, by name and by number. */
  #addresses: readonly string[] = ['a socket without a port'];
  #current: OperationTraffic | undefined;
  /** The socket's counters when its client's latest operation began. */
  #before = { written: 0, read: 0 };

  constructor(socket: Socket) {
    this.#socket = socket;
  }

  get carriesHttp(): boolean {
    return httpSockets.has(this.#socket);
  }

  get hasWrittenSinceStart(): boolean {
    return this.#socket.bytesWritten > this.#before.written && !this.carriesHttp;
  }

  /** Call for each address that the socket tries. `name` is the host that was looked up, if any. */
  dial(address: string, name: string | undefined, port: number): void {
    this.#addresses = [name ?? address, address].map((host) => joinAddress(host, port));
    // A driver may write before the socket has dialled.
    const { log, exchange } = this.#current ?? {};
    if (log === undefined || exchange?.isSent !== false) return;
    const dialled = chooseAddress(log, this.#addresses);
    exchange.node = log.context.findNode(dialled);
    exchange.address = exchange.node === undefined ? dialled : undefined;
  }

  write(bytes: number): void {
    const log = findVisit()?.log;
    if (log === undefined) return;
    if (this.#current?.log !== log) this.#current = this.#beginOperation(log);
    const current = this.#current;
    const isAnswered = this.#countReceived(current) > 0;
    if (isAnswered || current.traffic.roundTrips === 0) current.traffic.roundTrips++;
    current.traffic.sent += bytes;
  }

  close(): void {
    const current = this.#current;
    if (current === undefined || this.#countReceived(current) > 0 || current.traffic.received > 0) return;
    current.log.end(current.exchange, this.#socket.errored?.message ?? 'the connection closed');
  }

  markStart(): void {
    this.#before = { written: this.#socket.bytesWritten, read: this.#socket.bytesRead };
  }

  /** Undefined unless the socket has both sent and received since `markStart`. */
  countSinceStart(): CountedTraffic | undefined {
    const sent = this.#socket.bytesWritten - this.#before.written;
    const received = this.#socket.bytesRead - this.#before.read;
    return sent > 0 && received > 0 && !this.carriesHttp
      ? { addresses: this.#addresses, sent, received }
      : undefined;
  }

  #beginOperation(log: OperationLog): OperationTraffic {
    const traffic = { sent: 0, received: 0, roundTrips: 0 };
    const exchange = beginTraffic(log, this.#addresses, traffic);
    const current = { log, exchange, traffic, bytesRead: this.#socket.bytesRead };
    // A socket buffers what is written before it has connected.
    if (this.#socket.connecting) this.#socket.once('connect', () => log.markSent(exchange));
    else log.markSent(exchange);
    log.onReturn(() => this.#countReceived(current));
    return current;
  }

  /** Returns the number of bytes that have arrived since the last call. */
  #countReceived(current: OperationTraffic): number {
    const arrived = this.#socket.bytesRead - current.bytesRead;
    current.bytesRead += arrived;
    current.traffic.received += arrived;
    return arrived;
  }
}

/** For an operation in whose context nothing was written. */
export function addCountedTraffic(log: OperationLog, { addresses, sent, received }: CountedTraffic): void {
  log.markSent(beginTraffic(log, addresses, { sent, received, roundTrips: 1 }));
}

function beginTraffic(
  log: OperationLog,
  addresses: readonly string[],
  traffic: OperationTraffic['traffic'],
): OpenExchange {
  return Object.assign(log.begin(chooseAddress(log, addresses)), { traffic });
}

/** The form of an address by which a node is known, if there is one. */
function chooseAddress(log: OperationLog, addresses: readonly string[]): string {
  return addresses.find((each) => log.context.findNode(each) !== undefined) ?? addresses[0];
}
