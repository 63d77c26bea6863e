/**
 * What a disturbed link does to the packets on it. It knows no protocol, so TCP suffers as on a real network: it sends
 * lost packets again, and slows down. Packets keep their order, unless the shape asks for reordering.
 */
import type { LinkShape } from '../../../cluster/cluster.ts';
import type { Random } from '../../../base/random.ts';
import { timerMs, sleep } from '../../../base/time.ts';

/** The buffer before a link with a limited rate. It drops what does not fit, as a router does. */
const BUFFER_BYTES = 65_536;

export class PacketLine {
  readonly shape: LinkShape;
  readonly #random: Random;
  readonly #deliver: (packet: Buffer) => void;
  /** The time at which the rate-limited link will have sent all buffered packets. */
  #freeAt = 0;
  /** Resolves when the latest packet has arrived. */
  #latest: Promise<unknown> = Promise.resolve();

  constructor(shape: LinkShape, random: Random, deliver: (packet: Buffer) => void) {
    this.shape = shape;
    this.#random = random;
    this.#deliver = deliver;
  }

  send(packet: Buffer): void {
    const { loss = 0, duplicate = 0 } = this.shape;
    if (this.#random.chance(loss)) return;
    this.#carry(packet);
    if (this.#random.chance(duplicate)) this.#carry(packet);
  }

  #carry(packet: Buffer): void {
    const { delayMs = 0, jitterMs = 0, reorder } = this.shape;
    const bufferedMs = this.#bufferedMs(packet.length);
    if (bufferedMs === undefined) return;
    const ms = bufferedMs + delayMs + jitterMs * this.#random.next();
    const deliver = (): void => this.#deliver(packet);
    if (reorder !== undefined && this.#random.chance(reorder.share))
      setTimeout(deliver, timerMs(ms + reorder.byMs));
    else this.#latest = Promise.all([this.#latest, ms > 0 && sleep(ms)]).then(deliver);
  }

  /** The time that a packet spends in the buffer. Undefined if the buffer is full. */
  #bufferedMs(bytes: number): number | undefined {
    const { rate } = this.shape;
    if (rate === undefined) return 0;
    const now = performance.now();
    const ms = Math.max(0, this.#freeAt - now) + (1000 * bytes) / rate;
    if (ms > (1000 * BUFFER_BYTES) / rate) return undefined;
    this.#freeAt = now + ms;
    return ms;
  }
}
