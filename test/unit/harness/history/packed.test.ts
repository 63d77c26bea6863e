/** Packed histories: checkers and reports get exactly the entries that were recorded. */
import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import type { Operation } from '../../../../harness/history/operation.ts';
import { type Block, PackedHistory, pack, unpack } from '../../../../harness/history/formats/packed.ts';
import { anyJson, histories } from './histories.ts';

const entriesIn = (blocks: readonly Block[]) => unpack(blocks.map(({ bytes }) => bytes));

/** No two fields are equal, so a block needs as many codes as it ever can. */
const DISTINCT = Array.from({ length: 10_000 }, (_, at): Operation => ({
  index: 2 * at,
  time: 2 ** 40 + at / 2,
  process: 1e6 + at,
  type: 'fail',
  f: `f${at}`,
  value: [at],
  key: `k${at}`,
  error: { at },
  node: `n${at}`,
}));

describe('packed history', () => {
  it('should give back any history', async () => {
    const fields = { values: anyJson, keys: anyJson, errors: anyJson, times: true, nodes: true };
    await fc.assert(
      fc.property(histories({ ...fields, nemesis: true, echo: false }), (history) => {
        assert.deepEqual(entriesIn(pack(history)), history);
      }),
    );
    assert.deepEqual(entriesIn(pack(DISTINCT)), DISTINCT);
  });

  it('should have each entry once, whenever it is packed or unpacked', async () => {
    const steps = fc.array(fc.constantFrom('small', 'large', 'unsized', 'pack', 'unpack'), {
      size: 'medium',
    });
    await fc.assert(
      fc.property(steps, (taken) => {
        const history = new PackedHistory();
        let live: readonly Operation[] | undefined;
        let added = 0;
        for (const step of taken) {
          if (step === 'pack') history.pack();
          else if (step === 'unpack') live ??= history.operations;
          else history.add(DISTINCT[added++], { small: 100, large: 1e6, unsized: undefined }[step]);
        }
        assert.equal(history.length, added);
        assert.deepEqual(live ?? history.operations, DISTINCT.slice(0, added));
        assert.deepEqual(entriesIn(history.pack()), DISTINCT.slice(0, added));
      }),
    );
  });

  it('should let go of the entries of a long history, but not of a short one', () => {
    for (const length of [10, DISTINCT.length]) {
      const history = new PackedHistory();
      for (const entry of DISTINCT.slice(0, length)) history.add(entry, 100);
      assert.equal(history.operations[0] === DISTINCT[0], length === 10);
    }
  });
});
