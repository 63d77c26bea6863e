import assert from 'node:assert/strict';
import { clients, invocationsOf, limit, simulate } from '../../../../../harness/generator/index.ts';
import { Keys } from '../../../../../harness/steps/run/keys.ts';
import { register } from '../../../../../targets/workloads/register.ts';

describe('the keys of a run in steps', () => {
  /** Each operation ends with the next of these outcomes. */
  const createKeys = (...outcomes) =>
    new Keys(
      { perform: () => Promise.resolve({ type: outcomes.shift() }) },
      register.generator({ concurrency: 1 }).operationsOnKey,
    );

  it('should stay new after a refusal, but not after any other outcome', async () => {
    const outcomes = ['fail', 'fail', 'ok', 'info', 'ok'];
    const keys = createKeys(...outcomes);
    const used = [];
    while (used.length < outcomes.length) {
      const key = keys.pickNew();
      await keys.update('n1', key);
      used.push(key.operations.key);
    }
    assert.deepEqual(used, [0, 0, 0, 1, 2]);
  });

  it('should be read once at each node, and again after a fault of that node', async () => {
    const keys = createKeys('ok', 'ok', 'fail');
    const key = keys.pickNew();
    await keys.update('n1', key);
    await keys.read('n1', key);
    await keys.read('n2', key);
    assert.deepEqual([...key.readAt], ['n1']);
    keys.forgetReads(['n1'], 1);
    assert.deepEqual([...key.readAt], []);
  });

  it('should outlast refusals under a steady load too', () => {
    const countKeys = (type) => {
      const generator = clients(limit(400, register.generator({ concurrency: 1 })));
      const history = simulate(generator, ({ value }) => ({ type, value, tookNs: 1000 }), { clients: 1 });
      return new Set(invocationsOf(history).map(({ key }) => key)).size;
    };
    assert.deepEqual([countKeys('fail'), countKeys('ok')], [1, 3]);
  });
});
