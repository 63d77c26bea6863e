/**
 * The wire format between nodes: length, checksum, kind, and JSON text. The length comes first. So the receiver knows
 * how much memory a frame needs before it reads the frame, and can refuse lengths that no correct node sends.
 *
 * The checksum has two reasons. TCP's own checksum misses about one damaged packet in ten thousand (Stone and
 * Partridge, SIGCOMM 2000). And a fault that damages messages must be noticed here, not repaired by a lower layer.
 *
 *     4 bytes   length of what follows, big-endian
 *     4 bytes   CRC-32 of what follows
 *     1 byte    kind
 *     n bytes   JSON, UTF-8
 *     m bytes   only with a binary part: a zero, which JSON text never has, and the part
 */
import { crc32 } from 'node:zlib';
import { attempt } from '../../base/attempt.ts';
import type { Json } from '../../base/json.ts';
import { LIMITS } from '../../base/limits.ts';

export const FRAME = {
  /** The first frame of a connection, `{ from, to }`: the sender, and the node that it wants to reach. */
  hello: 1,
  message: 2,
  /** A probe of the harness, `{ nonce }`. The receiver remembers it, and the program never sees it. */
  probe: 3,
  /** The only frame that travels back: the number of bytes that the receiver has read on this connection. */
  ack: 4,
} as const;

/** A decoded frame. The reader must refuse kinds that are not in `FRAME`. */
export interface Frame {
  readonly kind: number;
  readonly body: Json;
  readonly bytes?: Uint8Array;
}

/** Maximum length of a frame, in bytes after the length field. */
export const FRAME_BYTES_MAX = LIMITS.message.most;

export const REQUEST_BYTES_MAX = LIMITS.request.most;

const NO_FRAMES = Buffer.alloc(0);
const LENGTH_FIELD_BYTES = 4;
const OFFSET = { checksum: 4, kind: 8, body: 9 } as const;
/** Minimum length of a frame: checksum, kind, and one character of JSON. */
const FRAME_BYTES_MIN = OFFSET.body - LENGTH_FIELD_BYTES + 1;

export class DamagedFrame extends Error {
  override readonly name = 'DamagedFrame';
}

export function encodeFrame(kind: number, body: Json, bytes?: Uint8Array): Buffer {
  // A value without a JSON form, such as undefined, arrives as null.
  const text = (JSON.stringify(body) as string | undefined) ?? 'null';
  const textEnd = OFFSET.body + Buffer.byteLength(text);
  const size = frameSize(textEnd - OFFSET.body, bytes);
  requireFitting(size);
  const frame = Buffer.allocUnsafe(size);
  frame.writeUInt32BE(size - LENGTH_FIELD_BYTES, 0);
  frame.writeUInt8(kind, OFFSET.kind);
  frame.write(text, OFFSET.body, 'utf8');
  if (bytes !== undefined) {
    frame.writeUInt8(0, textEnd);
    frame.set(bytes, textEnd + 1);
  }
  frame.writeUInt32BE(crc32(frame.subarray(OFFSET.kind)), OFFSET.checksum);
  return frame;
}

export function frameSize(textBytes: number, bytes?: Uint8Array): number {
  return OFFSET.body + textBytes + (bytes === undefined ? 0 : 1 + bytes.length);
}

export function requireFitting(size: number): void {
  const length = size - LENGTH_FIELD_BYTES;
  if (length > FRAME_BYTES_MAX)
    throw new RangeError(`a message of ${length} bytes exceeds ${FRAME_BYTES_MAX}`);
}

export function readFrameKind(frame: Buffer): number {
  return frame.readUInt8(OFFSET.kind);
}

/** Throws a `DamagedFrame` if the checksum is wrong, and a SyntaxError if the body is not JSON. */
export function decodeFrame(frame: Buffer): Frame {
  const checked = frame.subarray(OFFSET.kind);
  if (crc32(checked) !== frame.readUInt32BE(OFFSET.checksum))
    throw new DamagedFrame(`a frame of ${frame.length} bytes is not what was sent: its checksum is wrong`);
  const kind = readFrameKind(frame);
  const separator = frame.indexOf(0, OFFSET.body);
  const textEnd = separator < 0 ? frame.length : separator;
  const body = JSON.parse(frame.toString('utf8', OFFSET.body, textEnd)) as Json;
  if (separator < 0) return { kind, body };
  // A plain Uint8Array, as simulated nodes get. A Buffer's `slice` does not copy, and a view exposes the whole frame.
  return { kind, body, bytes: new Uint8Array(frame.subarray(separator + 1)) };
}

/** A copy of a complete frame with one bit of the body flipped. `place`, in [0, 1), selects the bit. */
export function flipBodyBit(frame: Buffer, place: number): Buffer {
  const copy = Buffer.from(frame);
  const bit = Math.floor(place * 8 * (frame.length - OFFSET.body));
  const at = OFFSET.body + (bit >> 3);
  copy.writeUInt8(copy.readUInt8(at) ^ (1 << (bit & 7)), at);
  return copy;
}

/** Splits the byte stream of one connection into frames. The bytes arrive in pieces of any size. */
export class FrameSplitter {
  /** Set once `pass` has found that the stream does not consist of frames. */
  isOpaque = false;
  #chunks: Buffer[] = [];
  #buffered = 0;
  #neededBytes = LENGTH_FIELD_BYTES;

  /** Returns the frames that this piece completes, in one buffer (see `splitFrames`). Throws for an invalid length. */
  push(chunk: Buffer): Buffer {
    this.#chunks.push(chunk);
    this.#buffered += chunk.length;
    if (this.#buffered < this.#neededBytes) return NO_FRAMES;
    // Joins the pieces only when a frame is complete, so that a long frame in many pieces is copied once.
    const bytes = this.#chunks.length === 1 ? chunk : Buffer.concat(this.#chunks);
    let end = 0;
    for (;;) {
      this.#neededBytes = measureFrame(bytes, end);
      if (bytes.length < end + this.#neededBytes) break;
      end += this.#neededBytes;
    }
    this.#chunks = end < bytes.length ? [bytes.subarray(end)] : [];
    this.#buffered = bytes.length - end;
    return bytes.subarray(0, end);
  }

  /** For proxies: as `push`, but from an invalid length on, all bytes are returned as they come. */
  pass(chunk: Buffer): Buffer {
    if (this.isOpaque) return chunk;
    const frames = attempt(() => this.push(chunk));
    this.isOpaque = frames === undefined;
    return frames ?? this.takeRest();
  }

  /** Removes and returns the bytes of an incomplete frame, or bytes that are not a frame. */
  takeRest(): Buffer {
    const rest = Buffer.concat(this.#chunks);
    this.#chunks = [];
    this.#buffered = 0;
    this.#neededBytes = LENGTH_FIELD_BYTES;
    return rest;
  }
}

export function splitFrames(bytes: Buffer): Buffer[] {
  const frames: Buffer[] = [];
  for (let at = 0; at < bytes.length;) {
    const end = at + measureFrame(bytes, at);
    frames.push(bytes.subarray(at, end));
    at = end;
  }
  return frames;
}

/** Length of the frame at this offset, or of its length field while that is incomplete. */
function measureFrame(bytes: Buffer, at: number): number {
  if (bytes.length < at + LENGTH_FIELD_BYTES) return LENGTH_FIELD_BYTES;
  const length = bytes.readUInt32BE(at);
  if (length < FRAME_BYTES_MIN || length > FRAME_BYTES_MAX)
    throw new Error(`a frame claims ${length} bytes, which is not a valid length`);
  return LENGTH_FIELD_BYTES + length;
}
