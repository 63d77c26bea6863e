/**
 * The directed link from this node to one peer: a bounded queue, and one connection at a time, which is dialled again
 * when it ends. Messages are delivered at most once. If a connection breaks, the messages written to it are lost, and
 * the queued ones wait for the next connection. A full queue drops its oldest messages, because protocols repeat
 * themselves and the newest message is the most useful.
 */
import { type ConnectionEnd, type PeerConnections, createDialCounts } from './connections.ts';
import { encodeFrame, FRAME } from './frames.ts';
import { PATIENCE_MS, PeerConnection, type Destination } from './peer-connection.ts';
import type { NodeId, NodeLog } from '../program.ts';

export const QUEUE_MAX = { messages: 4096, bytes: 16 * 1024 * 1024 } as const;

/** Bounds of the pause between two connections. It doubles until a connection opens. */
const BACKOFF_MS = { min: 50, max: 200 } as const;

const BATCH_BYTES = 256 * 1024;

export interface PeerLinkOptions {
  readonly from: NodeId;
  readonly to: NodeId;
  readonly destination: Destination;
  readonly log: NodeLog;
}

/** A link, which dials as soon as it is made. */
export class PeerLink {
  readonly #options: PeerLinkOptions;
  readonly #hello: Buffer;
  #queue: Buffer[] = [];
  #queuedBytes = 0;
  #dropped = 0;
  #connection: PeerConnection | undefined;
  #backoffMs: number = BACKOFF_MS.min;
  #ackTimeoutMs: number = PATIENCE_MS.min;
  #redial: NodeJS.Timeout | undefined;
  #flushing = false;
  #closed = false;
  readonly #counts = createDialCounts();

  constructor(options: PeerLinkOptions) {
    this.#options = options;
    this.#hello = encodeFrame(FRAME.hello, { from: options.from, to: options.to });
    this.#dial();
  }

  /** Queues a frame. Frames from the same turn of the event loop leave together. */
  send(frame: Buffer): void {
    this.#queue.push(frame);
    this.#queuedBytes += frame.length;
    while (this.#queue.length > QUEUE_MAX.messages || this.#queuedBytes > QUEUE_MAX.bytes) this.#dropOldest();
    if (this.#flushing || this.#connection?.writable !== true) return;
    this.#flushing = true;
    setImmediate(() => {
      this.#flushing = false;
      this.#flush();
    });
  }

  connections(): PeerConnections['out'] {
    return { ...structuredClone(this.#counts), open: this.#connection?.open === true };
  }

  hangUp(): boolean {
    if (this.#connection?.open !== true) return false;
    this.#connection.close();
    return true;
  }

  close(): void {
    this.#closed = true;
    clearTimeout(this.#redial);
    this.#connection?.destroy();
  }

  #dial(): void {
    this.#counts.dialled++;
    this.#connection = new PeerConnection(this.#options.destination, this.#hello, this.#ackTimeoutMs, {
      opened: () => this.#onOpened(),
      writable: () => this.#flush(),
      ended: (end) => this.#onEnded(end),
    });
  }

  #onOpened(): void {
    this.#counts.opened++;
    this.#backoffMs = BACKOFF_MS.min;
    this.#flush();
  }

  #onEnded(end: ConnectionEnd): void {
    this.#counts.ended[end]++;
    if (this.#closed) return;
    if (this.#connection?.established === true) {
      this.#ackTimeoutMs = PATIENCE_MS.min;
      this.#options.log.info('peer-lost', { peer: this.#options.to, end });
    } else if (end === 'silent') {
      // Not even the hello was acknowledged in time, so the link may only be slow.
      this.#ackTimeoutMs = Math.min(PATIENCE_MS.max, 2 * this.#ackTimeoutMs);
    }
    this.#connection = undefined;
    this.#redial = setTimeout(() => this.#dial(), this.#backoffMs);
    this.#backoffMs = Math.min(BACKOFF_MS.max, 2 * this.#backoffMs);
  }

  #flush(): void {
    while (this.#queue.length > 0 && this.#connection?.writable === true) {
      const batch = this.#takeBatch();
      this.#queuedBytes -= batch.length;
      this.#connection.write(batch);
    }
    if (this.#queue.length === 0 && this.#dropped > 0) {
      this.#options.log.info('peer-queue-drained', { peer: this.#options.to, dropped: this.#dropped });
      this.#dropped = 0;
    }
  }

  #takeBatch(): Buffer {
    let bytes = 0;
    let count = 0;
    for (const frame of this.#queue) {
      if (count > 0 && bytes + frame.length > BATCH_BYTES) break;
      bytes += frame.length;
      count++;
    }
    const frames = this.#queue.splice(0, count);
    return count === 1 ? frames[0] : Buffer.concat(frames, bytes);
  }

  #dropOldest(): void {
    const oldest = this.#queue.shift();
    this.#queuedBytes -= oldest?.length ?? 0;
    this.#dropped++;
    if (this.#dropped === 1)
      this.#options.log.warn('peer-queue-full', { peer: this.#options.to, ...QUEUE_MAX });
  }
}
