/**
 * One connection to a peer, from dialling to its end. The receiver acknowledges the bytes that it has read, and the
 * sender drops the connection if an acknowledgement takes too long. Otherwise the kernel would retransmit with longer
 * and longer pauses, and a link that was cut for ten seconds would stay dead long after it healed.
 */
import { connect, type LookupFunction, type Socket } from 'node:net';
import { performance } from 'node:perf_hooks';
import { isJsonObject } from '../../base/json.ts';
import type { Address } from '../config.ts';
import type { ConnectionEnd } from './connections.ts';
import { decodeFrame, FRAME, splitFrames, FrameSplitter } from './frames.ts';

const CONNECT_TIMEOUT_MS = 500;

/** Bounds of the timeout for an acknowledgement, in milliseconds. Within them, it adapts to the link. */
export const PATIENCE_MS = { min: 500, max: 4000 } as const;

export interface Destination extends Address {
  /** Resolves a host name. Default: the system's resolver. */
  readonly lookup?: LookupFunction;
}

export interface ConnectionEvents {
  /** The peer has answered the hello, and the connection accepts bytes. Comes at most once. */
  opened(): void;
  /** A full buffer has drained, and the connection accepts bytes again. */
  writable(): void;
  /** The connection has ended. `silent` may mean that the link was only too slow. Comes once, as the last event. */
  ended(end: ConnectionEnd): void;
}

export class PeerConnection {
  readonly #socket: Socket;
  readonly #events: ConnectionEvents;
  readonly #splitter = new FrameSplitter();
  #endReason: ConnectionEnd = 'unreachable';
  #established = false;
  #ackTimeoutMs: number;
  #bytesWritten = 0;
  #bytesAcknowledged = 0;
  #waitingSince = 0;
  #timer: NodeJS.Timeout | undefined;

  constructor(destination: Destination, hello: Buffer, ackTimeoutMs: number, events: ConnectionEvents) {
    this.#events = events;
    this.#ackTimeoutMs = ackTimeoutMs;
    this.#socket = connect({ ...destination, noDelay: true });
    this.#socket.setTimeout(CONNECT_TIMEOUT_MS, () => this.#socket.destroy());
    this.#socket.on('connect', () => {
      this.#socket.setTimeout(0);
      this.#endReason = 'broken';
      this.write(hello);
    });
    this.#socket.on('data', (chunk: Buffer) => this.#readAcknowledgements(chunk));
    this.#socket.on('drain', () => events.writable());
    // 'close' follows and reports the end.
    this.#socket.on('error', ({ syscall }: NodeJS.ErrnoException) => {
      if (syscall === 'getaddrinfo') this.#endReason = 'unresolved';
    });
    this.#socket.on('close', () => {
      clearTimeout(this.#timer);
      events.ended(this.#endReason);
    });
  }

  /** Whether the peer has answered the hello. */
  get established(): boolean {
    return this.#established;
  }

  get open(): boolean {
    return this.#established && this.#socket.writable;
  }

  /** Whether the connection accepts bytes now. If not, `writable` is called later. */
  get writable(): boolean {
    return this.open && !this.#socket.writableNeedDrain;
  }

  /** Sends complete frames. They are lost if the connection breaks. */
  write(frames: Buffer): void {
    this.#socket.write(frames);
    this.#bytesWritten += frames.length;
    if (this.#timer === undefined) this.#awaitAcknowledgement();
  }

  destroy(): void {
    this.#socket.destroy();
  }

  /** Closes the connection after sending what was written. Ignores later acknowledgements. */
  close(): void {
    this.#endReason = 'closed';
    this.#socket.destroySoon();
  }

  #readAcknowledgements(chunk: Buffer): void {
    const acknowledged = this.#lastAcknowledged(chunk);
    if (acknowledged <= this.#bytesAcknowledged) return;
    this.#bytesAcknowledged = acknowledged;
    // The timeout grows with the round-trip time of the link, like TCP's own retransmission timeout.
    const waitedMs = performance.now() - this.#waitingSince;
    this.#ackTimeoutMs = Math.min(PATIENCE_MS.max, Math.max(this.#ackTimeoutMs, 2 * waitedMs));
    clearTimeout(this.#timer);
    this.#timer = undefined;
    if (acknowledged < this.#bytesWritten) this.#awaitAcknowledgement();
    if (!this.#established) {
      this.#established = true;
      this.#events.opened();
    }
  }

  #lastAcknowledged(chunk: Buffer): number {
    try {
      const frames = splitFrames(this.#splitter.push(chunk)).map(decodeFrame);
      const body = frames.findLast(({ kind }) => kind === FRAME.ack)?.body;
      return isJsonObject(body) && typeof body['bytes'] === 'number' ? body['bytes'] : 0;
    } catch {
      // The process at this address is not one of our nodes.
      this.#socket.destroy();
      return 0;
    }
  }

  #awaitAcknowledgement(): void {
    this.#waitingSince = performance.now();
    this.#timer = setTimeout(() => {
      const before = this.#bytesAcknowledged;
      // After a pause of this process, acknowledgements may have arrived without being read. The next round of the
      // event loop reads them, so the decision waits until then.
      setImmediate(() => {
        if (this.#bytesAcknowledged > before || this.#socket.destroyed) return;
        this.#endReason = 'silent';
        this.#socket.destroy();
      });
    }, this.#ackTimeoutMs);
  }
}
