/** Transactions on a store with deletes and null values: histories that the model rejects, and the same ones mended. */
import assert from 'node:assert/strict';
import { transactionalStore } from '../../../../checkers/commit/store-model.ts';
import { linearizable } from '../../../../checkers/index.ts';
import { alone, history } from '../histories.ts';

const asked = (steps) => steps.map(([f, key, value]) => [f, key, f === 'r' ? null : value]);

async function accepts(...steps) {
  const calls = [[['w', 'x', ['old']]], steps].flatMap((own) => alone(0, 'txn', asked(own), own));
  return (await linearizable(transactionalStore).check(history(...calls), { logs: {}, timeoutMs: 10_000 }))
    .valid;
}

describe('the model of a transactional store', () => {
  it('should show a transaction its own delete, and its write of null or of an empty value', async () => {
    for (const step of [
      ['delete', 'x', null],
      ['w', 'x', null],
      ['w', 'x', 0],
    ]) {
      assert.equal(await accepts(step, ['r', 'x', step[2]]), true);
      assert.equal(await accepts(step, ['r', 'x', ['old']]), false);
    }
  });

  it('should append only to a list, or to nothing', async () => {
    assert.equal(await accepts(['append', 'x', 1], ['r', 'x', ['old', 1]]), true);
    assert.equal(await accepts(['w', 'x', null], ['append', 'x', 1], ['r', 'x', [1]]), true);
    assert.equal(await accepts(['w', 'x', null], ['append', 'x', 1], ['r', 'x', ['old', 1]]), false);
    assert.equal(await accepts(['w', 'x', false], ['append', 'x', 1]), false);
  });
});
