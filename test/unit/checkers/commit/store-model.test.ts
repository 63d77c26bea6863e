/** Transactions on a store with deletes and null values: histories that the model rejects, and the same ones mended. */
import assert from 'node:assert/strict';
import { transactionalStore } from '../../../../checkers/commit/store-model.ts';
import { linearizable } from '../../../../checkers/index.ts';
import { alone, history } from '../histories.ts';

const asked = (steps) => steps.map(([f, key, value]) => [f, key, f === 'r' ? null : value]);

const accepts = (...steps) => acceptsAnswer(asked(steps), steps);

async function acceptsAnswer(request, answer) {
  const calls = [...alone(0, 'txn', [['w', 'x', ['old']]]), ...alone(0, 'txn', request, answer)];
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

  it('should reject an answer that drops, adds, alters or reorders steps', async () => {
    const [read, write] = [
      ['r', 'x', ['old']],
      ['w', 'y', 1],
    ];
    const request = asked([read, write]);
    assert.equal(await acceptsAnswer(request, [read, write]), true);
    for (const answer of [
      [read],
      [read, write, write],
      [write, read],
      [read, ['w', 'y', 2]],
      [read, ['append', 'y', 1]],
      [['r', 'z', null], write],
      [read, null],
      {},
      null,
    ])
      assert.equal(await acceptsAnswer(request, answer), false, JSON.stringify(answer));
  });

  it('should append only to a list, or to nothing', async () => {
    assert.equal(await accepts(['append', 'x', 1], ['r', 'x', ['old', 1]]), true);
    assert.equal(await accepts(['w', 'x', null], ['append', 'x', 1], ['r', 'x', [1]]), true);
    assert.equal(await accepts(['w', 'x', null], ['append', 'x', 1], ['r', 'x', ['old', 1]]), false);
    assert.equal(await accepts(['w', 'x', false], ['append', 'x', 1]), false);
  });
});
