/** What a nemesis learns about the members when a newcomer dies before all groups have adopted it. */
import assert from 'node:assert/strict';
import { createLedger } from '../../../../harness/cluster/ledger.ts';
import { SimCluster } from '../../../../harness/simulator/cluster.ts';
import target from '../../../../targets/sharded-kv/target.ts';

const NODES = ['n1', 'n2', 'n3'];

describe('the members of sharded-kv', () => {
  let cluster;
  afterEach(() => cluster.stop());

  it('should include a newcomer that votes in one group only, so that it is started again', async () => {
    const { nodeModule, options, membership } = target;
    const plan = {
      runId: 'test',
      nodes: NODES,
      spares: ['n4'],
      seed: '1',
      directory: '',
      progress: () => undefined,
    };
    cluster = new SimCluster({ ...plan, nodeModule, options, settings: { latencyMs: { constant: 10 } } });
    await cluster.start();
    await cluster.restart('n4');
    await cluster.time.sleep(2000);
    const ledger = createLedger(cluster, membership);
    const leader = await ledger.leader();
    const { kind } = await membership.request(ledger.cluster, leader, { change: 'add', node: 'n4' });
    assert.equal(kind, 'answer');
    assert.equal((await membership.view(ledger.cluster, leader)).pending, true);
    await cluster.kill('n4');
    await ledger.settleMembers(5000);
    assert.deepEqual(ledger.members(), [...NODES, 'n4']);
    assert.equal((await ledger.surveyMembers()).pending, false);
    assert.equal(await cluster.state('n4'), 'running');
  });
});
