/** What a nemesis learns about the members when a newcomer dies before the change has ended. */
import assert from 'node:assert/strict';
import { createLedger } from '../../../../harness/cluster/ledger.ts';
import { SimCluster } from '../../../../harness/runtimes/sim/cluster.ts';
import target from '../../../../targets/dynamo-kv/target.ts';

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
