/** The sentences and figures of anomalies. */
import assert from 'node:assert/strict';
import { isolation } from '../../../../checkers/index.ts';
import { drawn } from '../drawn.ts';
import { alone, history } from '../histories.ts';

async function problemsIn(...entries) {
  const checker = isolation({ consistency: ['serializable'] });
  return (await checker.check(history(...entries), { logs: {}, timeoutMs: 60_000 })).problems;
}

/** Each transaction reads one key as empty, and appends to the next one. */
const skew = (...keys) =>
  keys.flatMap((key, place) =>
    alone(place, 'txn', [
      ['r', key, []],
      ['append', keys[(place + 1) % keys.length], 1],
    ]),
  );

describe('pictures of anomalies', () => {
  it('should draw the shortest cycle as a ring with reasons', async () => {
    const [long, short] = [skew('a', 'b', 'c'), skew('x', 'y')];
    for (const entries of [
      [...long, ...short],
      [...short, ...long],
    ]) {
      const [{ sentence, figures }] = await problemsIn(...entries);
      assert.match(sentence, /^Write skew \(G2-item\): /);
      assert.equal(figures[0].members.length, 2);
      for (const { name, lines, arrow, reason } of figures[0].members) {
        assert.deepEqual([lines.length, arrow], [2, 'rw']);
        assert.match(reason, new RegExp(`^${name} read .* without the 1`));
      }
    }
    assert.deepEqual(await problemsIn(...long.slice(2)), []);
  });

  it('should draw an anomaly without a cycle on lanes', async () => {
    const append = (end) => ['invoke', end].map((type) => [0, type, 'txn', [['append', 'x', 1]]]);
    const read = alone(1, 'txn', [['r', 'x', [1]]]);
    const [{ kind, culprit, figures }] = await problemsIn(...append('fail'), ...read);
    assert.deepEqual([kind, culprit], ['aborted read (G1a)', 2]);
    assert.deepEqual(drawn(figures[0]), ['T1 | !r x → [1]', 'T2 | append x 1 (aborted)']);
    assert.deepEqual(await problemsIn(...append('ok'), ...read), []);
  });
});
