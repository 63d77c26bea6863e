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
export interface LinkCondition {
  /** While a link is cut, nothing moves and neither side is told. */
  isCut(): boolean;
  /** Limits the bytes per second; undefined: no limit. */
  bucket?(): TokenBucket | undefined;
  /** Splits bytes into parcels. `rest` flushes the buffered bytes when the input ends. */
  shape(bytes: Buffer): readonly Parcel[];
  rest(): readonly Parcel[];
  /** Called when `bytes` bytes were forwarded in place of `sent` bytes of the sender. */
  left?(bytes: number, sent: number): void;
  /** Called when the input has ended and everything was forwarded. */
  ended(): void;
}

/** Maximum bytes buffered for a connection. Beyond that, the sender gets back-pressure. */
const HELD_BYTES_MAX = 16 * 1024 * 1024;

interface Held {
  bytes: Buffer;
  sent: number;
  readonly due: number;
  /** The slot reserved for its next bytes on a rate-limited link. */
  reservation?: Reservation | undefined;
}

/** Moves bytes from one socket to another. Bytes that arrive after the other socket has closed are dropped. */
export class BytePump {
  readonly #source: Socket;
  readonly #sink: Socket;
  readonly #condition: LinkCondition;
  /** In order of arrival. */
  readonly #line: Held[] = [];
  /** Parcels that are held back, the next one to leave first. */
  readonly #heldBack: Held[] = [];
  /** A parcel that is partly forwarded. */
  #leaving: Held | undefined;
  #heldBytes = 0;
  #lastDue = 0;
  #ended = false;
  #told = false;
  #timer: NodeJS.Timeout | undefined;

  constructor(source: Socket, sink: Socket, condition: LinkCondition) {
    this.#source = source;
    this.#sink = sink;
    this.#condition = condition;
    source.on('data', (chunk: Buffer) => this.#take(condition.shape(chunk)));
    source.on('end', () => this.finish());
    sink.on('drain', () => this.proceed());
    sink.on('close', () => this.proceed());
  }

  /** Queues bytes that the proxy itself has generated. */
  add(bytes: Buffer): void {
    this.#take([{ bytes, sent: 0, delayMs: 0, heldBackMs: 0 }]);
  }

  /** Call when the source has ended or broken. `LinkCondition.ended` follows once all earlier bytes are forwarded. */
  finish(): void {
    this.#ended = true;
    this.#told = false;
    this.#take(this.#condition.rest());
  }

  /** Checks the link's state again, and forwards everything that is allowed. */
  proceed(): void {
    clearTimeout(this.#timer);
    if (this.#condition.isCut()) {
      this.#source.pause();
      return;
    }
    if (this.#sink.destroyed) this.#drop();
    this.#sink.cork();
    const waitMs = this.#releaseDue();
    this.#sink.uncork();
    if (waitMs !== undefined && waitMs > 0)
      this.#timer = setTimeout(() => this.proceed(), timerMs(Math.ceil(waitMs)));
    if (this.#ended && this.#next() === undefined && !this.#told) {
      this.#told = true;
      this.#condition.ended();
    } else if (this.#heldBytes <= HELD_BYTES_MAX) {
      this.#source.resume();
    }
  }

  #take(parcels: readonly Parcel[]): void {
    for (const parcel of parcels) this.#hold(parcel);
    if (this.#heldBytes > HELD_BYTES_MAX) this.#source.pause();
    this.proceed();
  }

  #hold({ bytes, sent, delayMs, heldBackMs }: Parcel): void {
    const due = performance.now() + delayMs;
    this.#heldBytes += bytes.length;
    if (heldBackMs > 0) {
      const held = { bytes, sent, due: due + heldBackMs };
      const behind = this.#heldBack.findLastIndex((other) => other.due <= held.due);
      this.#heldBack.splice(behind + 1, 0, held);
      return;
    }
    // Never before an earlier parcel: jitter delays bytes, it does not reorder a stream.
    this.#lastDue = Math.max(this.#lastDue, due);
    this.#line.push({ bytes, sent, due: this.#lastDue });
  }

  /** Forwards everything that is due. Returns the milliseconds until the next parcel is due, if known. */
  #releaseDue(): number | undefined {
    for (let next = this.#next(); next !== undefined; next = this.#next()) {
      if (this.#sink.writableNeedDrain) return undefined;
      const now = performance.now();
      if (next.due > now) return next.due - now;
      next.reservation ??= this.#condition.bucket?.()?.reserve(next.bytes.length, now);
      const { count, due } = next.reservation ?? { count: next.bytes.length, due: now };
      if (due > now) return due - now;
      this.#release(next, count);
    }
    return undefined;
  }

  #next(): Held | undefined {
    if (this.#leaving !== undefined) return this.#leaving;
    const [inLine, heldBack] = [this.#line.at(0), this.#heldBack.at(0)];
    if (inLine === undefined || heldBack === undefined) return inLine ?? heldBack;
    return heldBack.due < inLine.due ? heldBack : inLine;
  }

  #release(next: Held, count: number): void {
    const { bytes } = next;
    const isWhole = count === bytes.length;
    if (this.#leaving === undefined) {
      if (next === this.#line[0]) this.#line.shift();
      else this.#heldBack.shift();
    }
    if (count > 0) this.#sink.write(isWhole ? bytes : bytes.subarray(0, count));
    // How many of the sender's bytes this write covers: all for a lost parcel, none for a duplicate, else `count`.
    const settled = isWhole ? next.sent : Math.min(count, next.sent);
    next.sent -= settled;
    next.reservation = undefined;
    next.bytes = bytes.subarray(count);
    this.#heldBytes -= count;
    this.#leaving = isWhole ? undefined : next;
    this.#condition.left?.(count, settled);
  }

  /** Call when the destination socket is gone. */
  #drop(): void {
    this.#line.length = 0;
    this.#heldBack.length = 0;
    this.#leaving = undefined;
    this.#heldBytes = 0;
  }
}
