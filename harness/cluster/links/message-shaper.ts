/**
 * Decides what a link does to each message of a connection: whether it is lost, duplicated, damaged or held back while
 * later ones overtake it, and how late it is. A message is a frame of the nodes' wire format
 * (harness/node/network/frames.ts). The hello frame that opens a connection passes unchanged, and so do bytes that are
 * not frames.
 *
 * It affects whole messages and not packets, because TCP would repair a lost packet before the program could notice.
 */
import { flipBodyBit, FRAME, splitFrames, FrameSplitter, readFrameKind } from '../../node/network/frames.ts';
import type { LinkShape } from '../cluster.ts';
import type { Gate } from './gate.ts';

export interface Parcel {
  /** Empty when the bytes are lost. */
  readonly bytes: Buffer;
  /** How many of the sender's bytes this parcel stands for. Differs from its length if it is lost or a duplicate. */
  readonly sent: number;
  readonly delayMs: number;
  /** Extra milliseconds of delay, in which later parcels may overtake this one. */
  readonly heldBackMs: number;
}

const NOTHING = Buffer.alloc(0);

export class MessageShaper {
  readonly #splitter = new FrameSplitter();
  readonly #gate: Gate;

  constructor(gate: Gate) {
    this.#gate = gate;
  }

  /** Splits bytes into parcels. Incomplete frames are buffered. */
  shape(chunk: Buffer): Parcel[] {
    const frames = this.#splitter.pass(chunk);
    const { shape } = this.#gate;
    if (this.#splitter.isOpaque || !shapesMessages(shape)) return this.#delayOnly(frames);
    return splitFrames(frames).flatMap((frame) => this.#shapeFrame(frame, shape));
  }

  rest(): Parcel[] {
    return this.#delayOnly(this.#splitter.takeRest());
  }

  #shapeFrame(frame: Buffer, shape: LinkShape): Parcel[] {
    const kind = readFrameKind(frame);
    if (kind !== FRAME.message && kind !== FRAME.probe) return this.#delayOnly(frame);
    const { loss = 0, duplicate = 0, corrupt = 0 } = shape;
    if (this.#happens(loss))
      return [{ bytes: NOTHING, sent: frame.length, delayMs: this.#gate.drawDelayMs(), heldBackMs: 0 }];
    const bytes = this.#happens(corrupt) ? flipBodyBit(frame, this.#gate.random.next()) : frame;
    const parcels = [this.#parcel(bytes, frame.length, shape)];
    if (this.#happens(duplicate)) parcels.push(this.#parcel(bytes, 0, shape));
    return parcels;
  }

  #parcel(bytes: Buffer, sent: number, { reorder }: LinkShape): Parcel {
    const heldBackMs = reorder !== undefined && this.#happens(reorder.share) ? reorder.byMs : 0;
    return { bytes, sent, delayMs: this.#gate.drawDelayMs(), heldBackMs };
  }

  #delayOnly(bytes: Buffer): Parcel[] {
    if (bytes.length === 0) return [];
    return [{ bytes, sent: bytes.length, delayMs: this.#gate.drawDelayMs(), heldBackMs: 0 }];
  }

  #happens(probability: number): boolean {
    return probability > 0 && this.#gate.random.chance(probability);
  }
}

function shapesMessages({ loss, duplicate, reorder, corrupt, jitterMs }: LinkShape): boolean {
  return [loss, duplicate, reorder, corrupt, jitterMs].some((disturbance) => disturbance !== undefined);
}
