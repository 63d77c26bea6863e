/** Changes of members during which a node dies. */
import assert from 'node:assert/strict';
import { createLedger } from '../../../../harness/cluster/ledger.ts';
import { SimCluster } from '../../../../harness/simulator/cluster.ts';
import { node as program } from '../../../../targets/dynamo-kv/node.ts';
import target from '../../../../targets/dynamo-kv/target.ts';
import { Fabric } from '../../../support/targets/fabric.ts';

describe('the members of dynamo-kv', () => {
  let cluster;
  afterEach(() => cluster.stop());

  it('should include a newcomer that is down while another node leaves, so that it is started again', async () => {
    const { nodeModule, options, membership } = target;
    const plan = { runId: 'test', seed: '1', directory: '', progress: () => undefined };
    cluster = new SimCluster({ ...plan, nodes: ['n1', 'n2', 'n3'], spares: ['n4'], nodeModule, options });
    await cluster.start();
    const ledger = createLedger(cluster, membership);
    await membership.request(ledger.cluster, 'n1', { change: 'add', node: 'n4' });
    await membership.request(ledger.cluster, 'n1', { change: 'remove', node: 'n3' });
    await cluster.time.sleep(1000);
    await ledger.surveyMembers();
    // The nemesis shuts a node down as soon as it is no member.
    assert.ok(ledger.members().includes('n3'));
    assert.deepEqual(await ledger.settleMembers(5000), {
      members: ['n1', 'n2', 'n4'],
      pending: false,
      epoch: 2,
    });
    assert.equal(await cluster.state('n4'), 'running');
  });
});

describe('an add in dynamo-kv', () => {
  const hasAdded = (fabric, node) => fabric.status(node).members.includes('n4');

  it('should reach no other node unless it survives a crash of the member that took it', async () => {
    const outcomes = new Set();
    for (let crashMs = 0; crashMs < 6; crashMs += 0.25) {
      const fabric = await Fabric.up({ nodes: 4, spares: 1, program });
      void fabric.call('n1', 'members', { add: 'n4' });
      await fabric.run(crashMs);
      fabric.crash('n1');
      await fabric.run(10);
      fabric.isolate('n1');
      await fabric.start('n1');
      const isKept = hasAdded(fabric, 'n1');
      outcomes.add(isKept);
      fabric.heal();
      await fabric.run(1000);
      for (const node of fabric.ids) assert.equal(hasAdded(fabric, node), isKept, `${node}, ${crashMs} ms`);
    }
    assert.deepEqual([...outcomes], [false, true]);
  });

  it('should complete although the nodes that passed it on forget it in a crash', async () => {
    const fabric = await Fabric.up({ nodes: 4, spares: 1, program });
    void fabric.call('n1', 'members', { add: 'n4' });
    await fabric.until(() => hasAdded(fabric, 'n2'), 100);
    for (const node of fabric.ids) fabric.crash(node);
    await fabric.run(10);
    await fabric.start('n2');
    assert.equal(hasAdded(fabric, 'n2'), false);
    for (const node of fabric.others('n2')) await fabric.start(node);
    await fabric.until(
      () => fabric.ids.every((node) => hasAdded(fabric, node) && !fabric.status(node).pending),
      5000,
    );
  });
});
