/** Archives in the engine's formats, checked with other programs that read and write them. */
import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import * as fc from 'fast-check';
import {
  demultiplex,
  packTexts,
  unpack,
  unpackLive,
} from '../../../../../harness/platform/docker/archive.ts';

function frame(stream: 1 | 2, payload: string): Buffer {
  const bytes = Buffer.from(payload);
  const header = Buffer.from([stream, 0, 0, 0, 0, 0, 0, 0]);
  header.writeUInt32BE(bytes.length, 4);
  return Buffer.concat([header, bytes]);
}

describe('docker archive', () => {
  let directory: string;
  beforeEach(() => (directory = mkdtempSync(join(tmpdir(), 'splitbrain-test-'))));
  afterEach(() => rmSync(directory, { recursive: true }));

  it('should join the streams of an output into one text, in order', async () => {
    await fc.assert(
      fc.property(fc.array(fc.tuple(fc.constantFrom(1, 2), fc.string({ unit: 'grapheme' }))), (frames) => {
        const output = Buffer.concat(frames.map(([stream, payload]) => frame(stream, payload)));
        assert.equal(demultiplex(output), frames.map(([, payload]) => payload).join(''));
      }),
    );
  });

  it('should return the available part of an output that was cut short', () => {
    const output = Buffer.concat([frame(1, 'whole\n'), frame(2, 'half of it')]);
    assert.equal(demultiplex(output.subarray(0, output.length - 6)), 'whole\nhalf');
  });

  it('should create an archive with files of any size that tar can read', async () => {
    const files = ['', 'x', '*filter\nCOMMIT\n', 'y'.repeat(512), 'ü'.repeat(5000)];
    const archive = packTexts(new Map(files.map((text, index) => [`/folder/${index}`, text])));
    await unpack(Readable.from([archive]), directory);
    for (const [index, text] of files.entries())
      assert.equal(readFileSync(join(directory, 'folder', String(index)), 'utf8'), text);
  });

  it('should set the date of the files in an archive', async () => {
    const before = Math.floor(Date.now() / 1000) * 1000;
    await unpack(Readable.from([packTexts(new Map([['/dated', '']]))]), directory);
    assert.ok(statSync(join(directory, 'dated')).mtimeMs >= before);
  });

  it('should name the destination of an invalid archive', async () => {
    const rubbish = Readable.from([Buffer.alloc(2048, 'rubbish')]);
    await assert.rejects(unpack(rubbish, directory), (error: Error) => error.message.includes(directory));
  });

  it('should copy again if an archive breaks off, but not for ever', async () => {
    const whole = packTexts(new Map([['/live', 'x'.repeat(2000)]]));
    const breaking = (times) => () =>
      Promise.resolve(Readable.from([times-- > 0 ? whole.subarray(0, 512) : whole]));
    await assert.rejects(unpackLive(breaking(Infinity), directory), /Cannot unpack/);
    await assert.doesNotReject(unpackLive(breaking(2), directory));
  });
});
