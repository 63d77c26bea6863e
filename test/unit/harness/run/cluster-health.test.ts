/** Checks that all nodes answer and all links work. */
import assert from 'node:assert/strict';
import { SimCluster } from '../../../../harness/simulator/cluster.ts';
import { moduleBeside } from '../../../../harness/base/module-url.ts';
import {
  findHealthProblem,
  findProblemAfterHealing,
  assertHealthy,
} from '../../../../harness/run/cluster-health.ts';
import { watchNodes } from '../../../../harness/run/cluster-watchers.ts';
import { Bell } from '../../../../harness/base/time.ts';
import { createLedger } from '../../../../harness/cluster/ledger.ts';
import { stopSimulations } from '../../../support/hooks.ts';
import { begin, started } from '../../nemesis/simulated-nodes.ts';
import { FakeCluster } from '../../../support/fake-cluster.ts';

const THERE = { from: 'n1', to: 'n2' };
const BACK = { from: 'n2', to: 'n1' };

async function simulated(): Promise<SimCluster> {
  const nodeModule = moduleBeside(import.meta.url, '../../../fixtures/nodes/echo-node');
  const plan = { runId: 'test', nodes: ['n1', 'n2'], nodeModule, options: {}, seed: '1', directory: '' };
  const cluster = new SimCluster({ ...plan, progress: () => undefined });
  await cluster.start();
  return cluster;
}

describe('a healthy cluster', () => {
  it('should have nodes that answer and hear each other', async () => {
    const cluster = new FakeCluster(['n1', 'n2', 'n3']);
    assert.equal(await findHealthProblem(cluster), undefined);
    await assertHealthy(cluster);
  });

  it('should excuse a node that exits after it was ready again, but only a supervised one', async () => {
    const cluster = new FakeCluster(['n1', 'n2']);
    await cluster.kill('n2');
    const healing = { isHealed: true, limitMs: 0, signal: new AbortController().signal };
    const judge = (supervised) =>
      findProblemAfterHealing(Object.assign(cluster, { system: { supervised } }), cluster.nodes, healing);
    assert.equal(await judge(['n2']), undefined);
    assert.partialDeepStrictEqual(await judge(['n1']), { nodes: ['n2'], blamesSystem: true });
  });

  it('should be denied with the names of nodes that do not answer', async () => {
    const cluster = new FakeCluster(['n1', 'n2', 'n3']);
    cluster.states.set('n1', 'down');
    cluster.states.set('n3', 'paused');
    assert.match((await findHealthProblem(cluster)) ?? '', /^n1, n3 did not respond/);
    await assert.rejects(assertHealthy(cluster), {
      name: 'HarnessError',
      message: /before the test began n1/,
    });
  });

  it('should be denied with the names of silent links, after some time for slow ones', async () => {
    const cluster = await simulated();
    await cluster.links.cut([THERE, BACK]);
    const healed = cluster.time.sleep(300).then(() => cluster.links.heal([THERE]));
    assert.match((await findHealthProblem(cluster)) ?? '', /^no message was delivered on n2>n1 within/);
    await healed;
    await cluster.stop();
  });

  it('should be allowed to have a slow network, but not a link that a fault has left slow', async () => {
    const cluster = await simulated();
    await cluster.links.shape([THERE], { delayMs: 2000 });
    await assertHealthy(cluster);
    assert.match((await findHealthProblem(cluster)) ?? '', /^no message was delivered on n1>n2 within/);
    await cluster.links.cut([THERE]);
    await assert.rejects(assertHealthy(cluster), /before the test began no message was delivered on n1>n2/);
    await cluster.stop();
  });

  it('should be allowed to have a slow simulated network after its faults, unless one was not healed', async () => {
    const cluster = await simulated();
    await cluster.links.shape([THERE], { delayMs: 2000 });
    const { signal } = new AbortController();
    const judge = (isHealed) =>
      findProblemAfterHealing(cluster, cluster.nodes, { isHealed, limitMs: 0, signal });
    assert.equal(await judge(true), undefined);
    assert.match((await judge(false)).why, /^no message was delivered on n1>n2/);
    await cluster.links.cut([THERE]);
    assert.match((await judge(true)).why, /^no message was delivered on n1>n2/);
    await cluster.stop();
  });
});

describe('watchNodes', () => {
  afterEach(stopSimulations);

  it('should announce each death once, unless a fault has caused it', async () => {
    const cluster = await started();
    const ledger = createLedger(cluster);
    const stop = new Bell();
    const deaths = [];
    const watched = watchNodes(ledger, stop, (node) => deaths.push(node));
    await begin(ledger, 'kill', 'n1');
    for (const step of ['kill', 'restart', 'kill']) {
      await cluster[step]('n2');
      await cluster.time.sleep(5000);
    }
    stop.ring();
    await watched;
    assert.deepEqual(deaths, ['n2', 'n2']);
  });
});
