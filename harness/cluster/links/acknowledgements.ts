/**
 * Keeps the acknowledgements of a connection correct for its sender while messages on it are lost or duplicated. A
 * receiver acknowledges the bytes that it has read (harness/node/network/frames.ts), and a sender waits until all its
 * bytes are acknowledged (harness/node/network/peer-connection.ts). So a dropped message must count as read, and a
 * duplicate must not.
 *
 * Until a message is lost or duplicated, acknowledgements pass unread.
 */
import { isJsonObject } from '../../base/json.ts';
import { decodeFrame, encodeFrame, FRAME, framesIn, FrameSplitter } from '../../node/network/frames.ts';

/** A run of forwarded bytes: how many the receiver gets, and how many of the sender's bytes they represent. */
interface Segment {
  received: number;
  sent: number;
}

export class Acknowledgements {
  readonly #splitter = new FrameSplitter();
  /** Forwarded segments that are not known to be acknowledged yet, oldest first. */
  readonly #open: Segment[] = [];
  readonly #done: Segment = { received: 0, sent: 0 };
  /** Whether a message was ever lost or duplicated. */
  #touched = false;
  /** The receiver's last acknowledgement, not yet parsed. */
  #latest: Buffer | undefined;
  /** Number of bytes that the receiver says it has read. */
  #read = 0;
  #told = 0;

  /** Records that `received` bytes were forwarded to the receiver in place of `sent` bytes of the sender. */
  left(received: number, sent: number): void {
    if (received !== sent) this.#touched = true;
    const last = this.#open.at(-1);
    if (last !== undefined && last.received === last.sent && received === sent) {
      last.received += received;
      last.sent += sent;
    } else {
      this.#open.push({ received, sent });
    }
  }

  /** Converts bytes from the receiver into the bytes to pass on to the sender. */
  pass(chunk: Buffer): Buffer {
    const frames = this.#splitter.pass(chunk);
    if (this.#splitter.isOpaque) return frames;
    if (frames.length > 0) this.#latest = frames;
    if (!this.#touched) return frames;
    return this.owed() ?? NOTHING;
  }

  /** An acknowledgement that is still due to the sender; undefined when there is none. */
  owed(): Buffer | undefined {
    if (this.#splitter.isOpaque || !this.#touched) return undefined;
    this.#readLatest();
    const bytes = this.#translate();
    if (bytes <= this.#told) return undefined;
    this.#told = bytes;
    return encodeFrame(FRAME.ack, { bytes });
  }

  /** The rest of a frame that will stay incomplete because the connection ends. */
  takeRest(): Buffer {
    return this.#splitter.takeRest();
  }

  #readLatest(): void {
    const last = this.#latest === undefined ? undefined : framesIn(this.#latest).at(-1);
    this.#latest = undefined;
    const body = last === undefined ? undefined : decodeFrame(last).body;
    if (isJsonObject(body) && typeof body['bytes'] === 'number') this.#read = body['bytes'];
  }

  /** The count to acknowledge to the sender: how many of its bytes the receiver has read or the link has dropped. */
  #translate(): number {
    const done = this.#done;
    for (
      let first = this.#open.at(0);
      first !== undefined && done.received + first.received <= this.#read;
      first = this.#open.at(0)
    ) {
      done.received += first.received;
      done.sent += first.sent;
      this.#open.shift();
    }
    const first = this.#open.at(0);
    const isPlain = first !== undefined && first.received === first.sent;
    return done.sent + (isPlain ? this.#read - done.received : 0);
  }
}

const NOTHING = Buffer.alloc(0);
