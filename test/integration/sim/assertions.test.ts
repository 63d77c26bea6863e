/** Whole simulated runs of a program with assertions. */
import assert from 'node:assert/strict';
import { moduleBeside } from '../../../harness/base/module-url.ts';
import { judge, simulate } from '../../../harness/explore/evaluate/simulate.ts';
import { SimCluster } from '../../../harness/simulator/cluster.ts';
import { scenarioOf, testbedOf } from '../../support/simulate.ts';
import { ask, planOf } from './simulated.ts';

const target = moduleBeside(import.meta.url, '../../fixtures/targets/asserting-target');

async function run(breaks, more = {}) {
  const testbed = await testbedOf(target);
  const scenario = scenarioOf(testbed, { target, seed: 1, nemesis: 'none', timeLimitMs: 1000, rate: 100 });
  const simulated = await simulate({ ...scenario, options: { breaks }, ...more }, testbed);
  const { valid, checks } = await judge(simulated, testbed, 20_000);
  const { summary } = checks.find(({ checker }) => checker === 'assertions');
  return { valid, summary, first: checks[0].checker, stoppedBy: simulated.stopped?.checker };
}

describe('simulator: assertions', () => {
  it('should pass a run in which all invariants hold', async () => {
    const { valid, summary, stoppedBy } = await run('nothing');
    assert.deepEqual([valid, summary, stoppedBy], [true, '3 invariants held.', undefined]);
  });

  for (const [breaks, words] of Object.entries({
    start: /^n1 violated its invariant "starts well" before the test began, at .*asserting-target\.ts:\d+/,
    write: /^n1 violated its invariant "few writes" after \d+ ms/,
    status: /^The nodes violated the invariant "all are well" after \d+ ms/,
  })) {
    it(`should stop at an invariant that breaks in a ${breaks}, and name it first`, async () => {
      const { summary, ...rest } = await run(breaks);
      assert.deepEqual(rest, { valid: false, first: 'assertions', stoppedBy: 'assertions' });
      assert.match(summary, words);
    });
  }

  it('should fail but go on in a variant that names another checker', async () => {
    const { valid, first, stoppedBy } = await run('write', { variant: 'other' });
    assert.deepEqual([valid, first, stoppedBy], [false, 'linearizable', undefined]);
  });

  it('should fail for an `always` in a client', async () => {
    const { valid, summary } = await run('nothing', { variant: 'client' });
    assert.deepEqual([valid, summary], [false, 'A client violated its invariant "not the first process".']);
  });

  it('should ignore the code that a node runs after its death', async () => {
    const cluster = new SimCluster({ ...planOf(''), nodeModule: target });
    await cluster.start();
    try {
      let failed = [];
      cluster.inspect(({ failures }) => (failed = Object.keys(failures)), 1);
      await cluster.crashes.arm('n1', { name: 'point', passes: 1 });
      for (const node of ['n1', 'n2']) await ask(cluster, node, 'pass');
      assert.deepEqual([await cluster.state('n1'), failed], ['down', ['n2']]);
    } finally {
      await cluster.stop();
    }
  });
});
