/**
 * One direction of one connection through a link proxy. The pump forwards bytes in chunks called parcels
 * (message-shaper.ts). A parcel leaves when it is due, as fast as the link's rate allows, and never while the link is
 * cut. Parcels keep their order, except those that are held back on purpose. Two parcels never interleave.
 */
import type { Socket } from 'node:net';
import { performance } from 'node:perf_hooks';
import type { Parcel } from './message-shaper.ts';
import type { Reservation, TokenBucket } from './token-bucket.ts';
import { timerMs } from '../../base/time.ts';

/** The state of a link as the pump sees it. It may change at any time. */
export interface PumpLink {
  /** While a link is cut, nothing moves and neither side is told. */
  isCut(): boolean;
  bucket?(): TokenBucket | undefined;
  /** Splits bytes into parcels. `flush` returns the bytes that are still buffered when the input ends. */
  shape(bytes: Buffer): readonly Parcel[];
  flush(): readonly Parcel[];
  /** Called when `bytes` bytes were forwarded in place of `sent` bytes of the sender. */
  onForwarded?(bytes: number, sent: number): void;
  /** Called when the input has ended and everything was forwarded. */
  onEnded(): void;
}

/** Maximum bytes buffered for a connection. Beyond that, the sender gets back-pressure. */
const QUEUED_BYTES_MAX = 16 * 1024 * 1024;

interface QueuedParcel {
  bytes: Buffer;
  /** How many of the sender's bytes the parcel still stands for: none if it is a duplicate. */
  sent: number;
  readonly due: number;
  /** The slot reserved for its next bytes on a rate-limited link. */
  reservation?: Reservation | undefined;
}

/** Moves bytes from one socket to another. Bytes that arrive after the other socket has closed are dropped. */
export class BytePump {
  readonly #source: Socket;
  readonly #sink: Socket;
  readonly #link: PumpLink;
  readonly #inOrder: QueuedParcel[] = [];
  /** Parcels that are held back, the next one to leave first. */
  readonly #heldBack: QueuedParcel[] = [];
  #partlySent: QueuedParcel | undefined;
  #queuedBytes = 0;
  #lastDue = 0;
  #mustReportEnd = false;
  #timer: NodeJS.Timeout | undefined;

  constructor(source: Socket, sink: Socket, link: PumpLink) {
    this.#source = source;
    this.#sink = sink;
    this.#link = link;
    source.on('data', (chunk: Buffer) => this.#enqueueAll(link.shape(chunk)));
    source.on('end', () => this.finish());
    sink.on('drain', () => this.proceed());
    sink.on('close', () => this.proceed());
  }

  /** Queues bytes of the proxy's own, which the source has not sent. */
  add(bytes: Buffer): void {
    this.#enqueueAll([{ bytes, sent: 0, delayMs: 0, heldBackMs: 0 }]);
  }

  /** Call when the source has ended or broken. `PumpLink.onEnded` follows once all earlier bytes are forwarded. */
  finish(): void {
    this.#mustReportEnd = true;
    this.#enqueueAll(this.#link.flush());
  }

  /** Forwards what can leave now. Call it whenever the state of the link has changed. */
  proceed(): void {
    clearTimeout(this.#timer);
    if (this.#link.isCut()) {
      this.#source.pause();
      return;
    }
    if (this.#sink.destroyed) this.#discardAll();
    this.#sink.cork();
    const waitMs = this.#releaseDue();
    this.#sink.uncork();
    if (waitMs !== undefined && waitMs > 0)
      this.#timer = setTimeout(() => this.proceed(), timerMs(Math.ceil(waitMs)));
    if (this.#mustReportEnd && this.#next() === undefined) {
      this.#mustReportEnd = false;
      this.#link.onEnded();
    } else if (this.#queuedBytes <= QUEUED_BYTES_MAX) {
      this.#source.resume();
    }
  }

  #enqueueAll(parcels: readonly Parcel[]): void {
    for (const parcel of parcels) this.#enqueue(parcel);
    if (this.#queuedBytes > QUEUED_BYTES_MAX) this.#source.pause();
    this.proceed();
  }

  #enqueue({ bytes, sent, delayMs, heldBackMs }: Parcel): void {
    const due = performance.now() + delayMs;
    this.#queuedBytes += bytes.length;
    if (heldBackMs > 0) {
      const held = { bytes, sent, due: due + heldBackMs };
      const behind = this.#heldBack.findLastIndex((other) => other.due <= held.due);
      this.#heldBack.splice(behind + 1, 0, held);
      return;
    }
    // Never before an earlier parcel: jitter delays bytes, it does not reorder a stream.
    this.#lastDue = Math.max(this.#lastDue, due);
    this.#inOrder.push({ bytes, sent, due: this.#lastDue });
  }

  /** Forwards everything that is due. Returns the milliseconds to wait, or undefined if an event will call again. */
  #releaseDue(): number | undefined {
    for (let next = this.#next(); next !== undefined; next = this.#next()) {
      if (this.#sink.writableNeedDrain) return undefined;
      const now = performance.now();
      if (next.due > now) return next.due - now;
      next.reservation ??= this.#link.bucket?.()?.reserve(next.bytes.length, now);
      const { count, due } = next.reservation ?? { count: next.bytes.length, due: now };
      if (due > now) return due - now;
      this.#release(next, count);
    }
    return undefined;
  }

  #next(): QueuedParcel | undefined {
    if (this.#partlySent !== undefined) return this.#partlySent;
    const inOrder = this.#inOrder.at(0);
    const heldBack = this.#heldBack.at(0);
    if (inOrder === undefined || heldBack === undefined) return inOrder ?? heldBack;
    return heldBack.due < inOrder.due ? heldBack : inOrder;
  }

  #release(next: QueuedParcel, count: number): void {
    const { bytes } = next;
    const isWhole = count === bytes.length;
    if (this.#partlySent === undefined) {
      if (next === this.#inOrder[0]) this.#inOrder.shift();
      else this.#heldBack.shift();
    }
    if (count > 0) this.#sink.write(isWhole ? bytes : bytes.subarray(0, count));
    // A lost parcel has no bytes, but still stands for all that the sender sent.
    const covered = isWhole ? next.sent : Math.min(count, next.sent);
    next.sent -= covered;
    next.reservation = undefined;
    next.bytes = bytes.subarray(count);
    this.#queuedBytes -= count;
    this.#partlySent = isWhole ? undefined : next;
    this.#link.onForwarded?.(count, covered);
  }

  #discardAll(): void {
    this.#inOrder.length = 0;
    this.#heldBack.length = 0;
    this.#partlySent = undefined;
    this.#queuedBytes = 0;
  }
}
