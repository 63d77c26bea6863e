/**
 * Keeps the acknowledgements of a connection correct for its sender while messages on it are lost or duplicated. A
 * receiver acknowledges the bytes that it has read (harness/node/network/frames.ts), and a sender waits until all its
 * bytes are acknowledged (harness/node/network/peer-connection.ts). So a dropped message must count as read, and a
 * duplicate must not.
 *
 * Until a message is lost or duplicated, acknowledgements pass unread.
 */
import { isJsonObject } from '../../base/json.ts';
import { decodeFrame, encodeFrame, FRAME, splitFrames, FrameSplitter } from '../../node/network/frames.ts';

/** A run of forwarded bytes: how many the receiver gets, and how many of the sender's bytes they represent. */
interface Segment {
  received: number;
  sent: number;
}

export class Acknowledgements {
  readonly #splitter = new FrameSplitter();
  readonly #unacknowledged: Segment[] = [];
  readonly #acknowledged: Segment = { received: 0, sent: 0 };
  #hasAlteredStream = false;
  /** The receiver's last acknowledgement, not yet parsed. */
  #latest: Buffer | undefined;
  #readByReceiver = 0;
  #lastToldSender = 0;

  /** Records that `received` bytes were forwarded to the receiver in place of `sent` bytes of the sender. */
  left(received: number, sent: number): void {
    if (received !== sent) this.#hasAlteredStream = true;
    const last = this.#unacknowledged.at(-1);
    if (last !== undefined && last.received === last.sent && received === sent) {
      last.received += received;
      last.sent += sent;
    } else {
      this.#unacknowledged.push({ received, sent });
    }
  }

  pass(chunk: Buffer): Buffer {
    const frames = this.#splitter.pass(chunk);
    if (this.#splitter.isOpaque) return frames;
    if (frames.length > 0) this.#latest = frames;
    if (!this.#hasAlteredStream) return frames;
    return this.owed() ?? Buffer.alloc(0);
  }

  owed(): Buffer | undefined {
    if (this.#splitter.isOpaque || !this.#hasAlteredStream) return undefined;
    this.#readLatest();
    const bytes = this.#translate();
    if (bytes <= this.#lastToldSender) return undefined;
    this.#lastToldSender = bytes;
    return encodeFrame(FRAME.ack, { bytes });
  }

  /** The rest of a frame that will stay incomplete because the connection ends. */
  takeRest(): Buffer {
    return this.#splitter.takeRest();
  }

  #readLatest(): void {
    const last = this.#latest === undefined ? undefined : splitFrames(this.#latest).at(-1);
    this.#latest = undefined;
    const body = last === undefined ? undefined : decodeFrame(last).body;
    if (isJsonObject(body) && typeof body['bytes'] === 'number') this.#readByReceiver = body['bytes'];
  }

  /** The count to acknowledge to the sender: how many of its bytes the receiver has read or the link has dropped. */
  #translate(): number {
    const acknowledged = this.#acknowledged;
    let first = this.#unacknowledged.at(0);
    while (first !== undefined && acknowledged.received + first.received <= this.#readByReceiver) {
      acknowledged.received += first.received;
      acknowledged.sent += first.sent;
      this.#unacknowledged.shift();
      first = this.#unacknowledged.at(0);
    }
    // Only in a segment without losses or duplicates does each byte that was read stand for one that was sent.
    const isUnaltered = first !== undefined && first.received === first.sent;
    return acknowledged.sent + (isUnaltered ? this.#readByReceiver - acknowledged.received : 0);
  }
}
