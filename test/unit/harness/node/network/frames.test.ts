/**
 * The wire format: however the bytes are cut, the same frames arrive.
 */
import assert from 'node:assert/strict';
import { crc32 } from 'node:zlib';
import * as fc from 'fast-check';
import type { Json } from '../../../../../harness/base/json.ts';
import {
  DamagedFrame,
  flipBodyBit,
  decodeFrame,
  encodeFrame,
  FRAME,
  FRAME_BYTES_MAX,
  splitFrames,
  FrameSplitter,
} from '../../../../../harness/node/network/frames.ts';

/** Cuts bytes into pieces of these sizes, modulo the remaining length. */
function cut(bytes: Buffer, sizes: readonly number[]): Buffer[] {
  const pieces: Buffer[] = [];
  let rest = bytes;
  for (const size of sizes) {
    pieces.push(rest.subarray(0, size));
    rest = rest.subarray(size);
  }
  return [...pieces, rest].filter((piece) => piece.length > 0);
}

describe('frames', () => {
  it('should come out as they went in, however the bytes were cut', async () => {
    const bodies = fc.array(fc.jsonValue({ maxDepth: 2 }), { maxLength: 8 });
    await fc.assert(
      fc.property(bodies, fc.array(fc.integer({ min: 1, max: 40 })), (messages, sizes) => {
        const sent = messages.map((message) => JSON.parse(JSON.stringify(message)) as Json);
        const bytes = Buffer.concat(sent.map((body) => encodeFrame(FRAME.message, body)));
        const splitter = new FrameSplitter();
        const received = cut(bytes, sizes).flatMap((piece) =>
          splitFrames(splitter.push(piece)).map(decodeFrame),
        );
        assert.deepEqual(
          received,
          sent.map((body) => ({ kind: FRAME.message, body })),
        );
      }),
    );
  });

  it('should refuse to write a frame that is too long, and write one that is not', () => {
    assert.throws(() => encodeFrame(FRAME.message, 'x'.repeat(FRAME_BYTES_MAX)), RangeError);
    assert.equal(encodeFrame(FRAME.message, 'x'.repeat(FRAME_BYTES_MAX - 7)).length, FRAME_BYTES_MAX + 4);
  });

  it('should refuse a length that no node sends before its bytes arrive', () => {
    const header = Buffer.alloc(4);
    header.writeUInt32BE(FRAME_BYTES_MAX + 1);
    assert.throws(() => new FrameSplitter().push(header), /claims 16777217 bytes/);
  });

  it('should detect any single damaged bit behind the checksum', async () => {
    const frame = encodeFrame(FRAME.message, { term: 3, entry: 'x' });
    assert.deepEqual(decodeFrame(frame).body, { term: 3, entry: 'x' });
    await fc.assert(
      fc.property(fc.double({ min: 0, max: 1, maxExcluded: true, noNaN: true }), (place) => {
        const other = flipBodyBit(frame, place);
        assert.equal(
          Buffer.compare(other.subarray(0, 9), frame.subarray(0, 9)),
          0,
          'the body alone is damaged',
        );
        assert.throws(() => decodeFrame(other), DamagedFrame);
      }),
    );
    frame.writeUInt8(FRAME.probe, 8);
    assert.throws(() => decodeFrame(frame), DamagedFrame, 'the kind is checked as well');
  });

  it('should refuse what is not JSON', () => {
    const body = Buffer.from('{b"');
    const frame = Buffer.concat([encodeFrame(FRAME.message, 'b').subarray(0, 9), body]);
    frame.writeUInt32BE(crc32(frame.subarray(8)), 4);
    assert.throws(() => decodeFrame(frame), SyntaxError);
  });
});
