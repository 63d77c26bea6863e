/** How the stock workloads vary their data within a run, and how `with` fixes it. */
import assert from 'node:assert/strict';
import { clients, invocationsOf, perfectOutcomes, simulate } from '../../../../harness/generator/index.ts';
import { getSignatures } from '../../../../harness/run/target/define-workload.ts';
import { listAppend, register, set } from '../../../../targets/workloads/index.ts';
import { withKeys } from '../../../../targets/workloads/variation.ts';

/** The operations of a run, by key. */
function generate(workload, options) {
  const work = clients(workload.generator({ concurrency: 6, ...options }));
  const history = simulate(work, perfectOutcomes, { clients: 6, seed: '1', operationsMax: 3000 });
  return [...Map.groupBy(invocationsOf(history), ({ key }) => String(key)).values()];
}

const countClients = (operations) => new Set(operations.map(({ process }) => process)).size;
const countOperations = ({ length }) => length;
const findWrites = ({ value }) => value.filter(([f]) => f === 'append');
const countSteps = (operations) =>
  Math.max(...operations.map((txn) => (findWrites(txn).length > 0 ? txn.value.length : 0)));
const most = (keys, measure) => Math.max(...keys.map(measure));

describe('variation within a run', () => {
  for (const workload of [register, set, listAppend])
    it(`should vary the life and the clients of keys in ${workload.name}, only if the run varies`, () => {
      const varied = generate(workload, { varies: true });
      assert.ok(varied.filter(({ length }) => length === 15).length > 20);
      assert.ok(most(varied, countOperations) > 150);
      assert.equal(most(varied, countClients), 6);
      const usual = generate(workload, {});
      assert.deepEqual([most(usual, countOperations), most(usual, countClients)], [150, 3]);
    });

  it('should vary the size of transactions, and write no value twice', () => {
    const groups = generate(listAppend, { varies: true });
    for (const size of [2, 4, 8]) assert.ok(groups.map(countSteps).includes(size));
    const writes = groups.flat().flatMap(findWrites).map(String);
    assert.equal(new Set(writes).size, writes.length);
  });

  it("should keep the user's settings against a search, and vary the others", () => {
    for (const workload of [withKeys(register, { keyLife: 0.2 }), listAppend.with({ keyLife: 0.2 })]) {
      const keys = generate(workload, { varies: true, keyLife: 3 });
      assert.deepEqual([most(keys, countOperations), most(keys, countClients)], [30, 6]);
    }
    const groups = generate(listAppend.with({ contention: 0.1, maxSteps: 3, readShare: 0 }), {
      varies: true,
    });
    assert.deepEqual([most(groups, countSteps), most(groups, countClients)], [3, 1]);
    assert.ok(groups.flat().every((txn) => findWrites(txn).length === txn.value.length));
  });

  it('should still check what the client returns', () => {
    assert.ok(getSignatures(withKeys(register, { contention: 2 })).cas);
  });

  it('should refuse a setting that is unknown or out of range', () => {
    assert.throws(() => withKeys(register, { life: 1 }), /register: expected \{ contention, keyLife \}/);
    assert.throws(
      () => withKeys(register, { keyLife: 0 }),
      /keyLife: expected a number from 0.1 to 10, got 0/,
    );
    assert.throws(() => listAppend.with({ readShare: 1 }), /readShare: expected a number from 0 to 0.9/);
  });
});
