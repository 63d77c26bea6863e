/**
 * CRC-32, compared with another implementation.
 */
import assert from 'node:assert/strict';
import { crc32 as reference } from 'node:zlib';
import * as fc from 'fast-check';
import { crc32, crc32OfValue } from '../../../../../targets/lib/storage/checksum.ts';

describe('crc32', () => {
  it("should equal another implementation's CRC-32", async () => {
    assert.equal(crc32(new TextEncoder().encode('123456789')), 0xcbf43926);
    await fc.assert(fc.property(fc.uint8Array(), (bytes) => assert.equal(crc32(bytes), reference(bytes))));
  });

  it('should cover the whole canonical text of a value, of any length', () => {
    for (const length of [0, 1017, 1018, 1019, 1022, 1023, 5000, 3]) {
      for (const text of ['x'.repeat(length), `${'x'.repeat(length)}é😀`])
        assert.equal(crc32OfValue(text), reference(`"${text}"`));
    }
    assert.equal(crc32OfValue({ b: 1, a: 2 }), reference('{"a":2,"b":1}'));
  });

  it('should continue the checksum of earlier bytes', async () => {
    const bytes = fc.uint8Array({ size: 'medium' });
    const continues = (a, b) => crc32(b, crc32(a)) === reference(Buffer.concat([a, b]));
    await fc.assert(fc.property(bytes, bytes, continues), { seed: 1 });
  });
});
