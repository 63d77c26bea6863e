import assert from 'node:assert/strict';
import { createRandom } from '../../../../../../harness/base/random.ts';
import { clients, invocationsOf, limit, simulate } from '../../../../../../harness/generator/index.ts';
import { Keys } from '../../../../../../harness/run/drive/load/keys.ts';
import { register } from '../../../../../../targets/workloads/register.ts';

describe('the keys of a run in steps', () => {
  const createKeys = () => new Keys(register.generator({ concurrency: 1 }).operationsOnKey);
  const updateNew = (keys, outcome) => {
    const key = keys.pickNew();
    keys.beginUpdate('n1', key);
    keys.endUpdate('n1', key, outcome);
    return key;
  };

  it('should stay new after a refusal, but not after any other outcome', () => {
    const keys = createKeys();
    const used = ['fail', 'fail', 'ok', 'info', 'ok'].map(
      (outcome) => updateNew(keys, outcome).operations.key,
    );
    assert.deepEqual(used, [0, 0, 0, 1, 2]);
  });

  it('should be read once at each node, and again after a fault of that node', () => {
    const keys = createKeys();
    const key = updateNew(keys, 'ok');
    const countUnshown = (node) => keys.pickUnreadAt(node, createRandom(1)).length;
    keys.noteRead('n1', key);
    assert.deepEqual(['n1', 'n2'].map(countUnshown), [0, 1]);
    keys.forgetReads('n1');
    assert.equal(countUnshown('n1'), 1);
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
