/** Every line of a file is in exactly one split, wherever the borders fall. */
import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { linesOf, readSplit, splitsOf } from '../../../../targets/batch/splits.ts';

async function linesIn(bytes, splitBytes, beyondBytes = 4096) {
  const files = { read: async (_, { offset, length }) => bytes.subarray(offset, offset + length) };
  const splits = splitsOf([{ path: '/in', length: bytes.length }], splitBytes);
  return (
    await Promise.all(splits.map(async (split) => linesOf(await readSplit(files, split, beyondBytes), split)))
  ).flat();
}

describe('splits', () => {
  it('should give every line once, with any line ends and with or without a byte-order mark', async () => {
    const line = fc.string({ unit: fc.constantFrom('a', ' ', 'ü', '😀') });
    const forms = [fc.constantFrom('\n', '\r\n'), fc.constantFrom('', '\uFEFF'), fc.boolean()];
    const property = fc.property(
      fc.array(line),
      fc.nat(20),
      fc.nat(5),
      ...forms,
      async (lines, size, beyond, end, mark, isOpen) => {
        const text = mark + lines.map((each) => each + end).join('') + (isOpen ? 'last' : '');
        assert.deepEqual(
          await linesIn(Buffer.from(text), size + 1, beyond + 1),
          isOpen ? [...lines, 'last'] : lines,
        );
      },
    );
    await fc.assert(property, { seed: 1, numRuns: 300 });
  });

  it('should read a line that spans several splits, and refuse one beyond the limit', async () => {
    const long = 'x'.repeat(50_000);
    assert.deepEqual(await linesIn(Buffer.from(`a\n${long}\nb`), 10_000), ['a', long, 'b']);
    await assert.rejects(linesIn(Buffer.alloc(7e6, 'x'), 2e6), /\/in has a line of more than 4 MiB/);
  });

  it('should name a file that is not UTF-8', async () => {
    await assert.rejects(linesIn(Buffer.from('\uFEFFa\n', 'utf16le'), 100), /\/in is not UTF-8/);
  });

  it('should name the servers of the chunk in which a split begins', () => {
    const chunks = [
      { length: 4, servers: ['n2'] },
      { length: 2, servers: ['n3'] },
    ];
    assert.deepEqual(
      splitsOf([{ path: '/in', length: 6, chunks }], 2).flatMap(({ hosts }) => hosts),
      ['n2', 'n2', 'n3'],
    );
  });
});
