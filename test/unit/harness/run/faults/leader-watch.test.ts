import assert from 'node:assert/strict';
import { createLedger } from '../../../../../harness/cluster/ledger.ts';
import { ServiceRecord } from '../../../../../harness/history/service/record.ts';
import { LeaderWatch } from '../../../../../harness/run/faults/leader-watch.ts';
import { FakeCluster } from '../../../../support/fake-cluster.ts';

const NODES = ['n1', 'n2', 'n3'];

function createWatch(source) {
  const cluster = Object.assign(new FakeCluster(NODES), { system: { entries: NODES } });
  const ledger = createLedger(cluster);
  const service = new ServiceRecord();
  const options = { ledger, time: cluster.time, source, timeoutMs: 3000, service, entriesPerSurvey: 1 };
  const terms = [];
  const watch = new LeaderWatch({
    ...options,
    wasRerouted: () => false,
    recordTerm: (node, { term }) => terms.push(`${node} ${term}`),
  });
  const add = (entry) => {
    for (const follower of [service, watch]) follower.add({ process: 0, time: 0, value: null, ...entry });
  };
  return {
    cluster,
    ledger,
    watch,
    terms,
    beginFault: () =>
      service.add({ process: 'nemesis', type: 'info', f: 'start-kill', time: 0, value: { id: 0 } }),
    /** Each step is a node, and `+` for a success or `-` for a refusal. */
    play(f, steps) {
      for (const [node, outcomes] of steps.split(' ').map((step) => [step.slice(0, 2), step.slice(2)]))
        for (const sign of outcomes) {
          add({ f, type: 'invoke' });
          add({ f, node, type: sign === '+' ? 'ok' : 'fail' });
        }
    },
    listLeaders: () => watch.leaderships.map(({ node }) => node),
  };
}

describe('LeaderWatch', () => {
  describe('on nodes that say who leads', () => {
    it('should count a successor once, although the deposed leader still claims to lead', async () => {
      const { cluster, beginFault, watch, listLeaders } = createWatch('roles');
      cluster.statuses.set('n1', { role: 'leader' });
      assert.equal((await watch.find()).node, 'n1');
      beginFault();
      cluster.statuses.set('n2', { role: 'leader' });
      for (let times = 0; times < 3; times++) assert.equal((await watch.find()).node, 'n2');
      assert.deepEqual(listLeaders(), ['n1', 'n2']);
    });

    it('should ask for terms after each fault, and ask a new leader twice', async () => {
      const { cluster, watch, terms } = createWatch('roles');
      const event = { process: 'nemesis', type: 'info', f: 'start-partition', time: 0, value: 'n1 | n2 n3' };
      for (const epoch of [1, 2]) {
        cluster.statuses.set(`n${epoch}`, { role: 'leader', epoch, group: '' });
        watch.add(event);
        await cluster.time.sleep(50);
      }
      assert.deepEqual(terms, ['n1 1', 'n2 2']);
    });

    it('should not count the same node in a later epoch, or the first leaders of several groups', async () => {
      const { cluster, beginFault, watch, listLeaders } = createWatch('roles');
      for (const node of ['n1', 'n2']) {
        cluster.statuses.set(node, { role: 'leader', epoch: 1 });
        await watch.find();
      }
      beginFault();
      cluster.statuses.set('n2', { role: 'leader', epoch: 2 });
      assert.deepEqual(await watch.find(), { node: 'n2', epoch: 2 });
      assert.deepEqual(listLeaders(), ['n1']);
    });

    it('should find a successor only when each shard of the victim has moved', async () => {
      const { cluster, watch, listLeaders } = createWatch('roles');
      const lead = async (node, shards) => {
        cluster.statuses.set(node, { role: 'leader', shards });
        await cluster.time.sleep(50);
        await watch.find();
        return watch.findSuccessor(['n1'], 1);
      };
      await lead('n1', ['a', 'b']);
      await lead('n2', ['c']);
      assert.equal(await lead('n2', ['a', 'c']), undefined);
      assert.equal(await lead('n3', ['b']), 'n3');
      assert.deepEqual(listLeaders(), ['n1', 'n2', 'n3']);
    });

    it('should not offer a leader that a fault has stopped', async () => {
      const { cluster, ledger, watch } = createWatch('roles');
      cluster.statuses.set('n1', { role: 'leader' });
      ledger.strike('n1');
      assert.equal(await watch.find(), undefined);
      ledger.release('n1');
      assert.equal((await watch.find()).node, 'n1');
    });
  });

  describe('on the outcomes of clients', () => {
    it('should take the node that acknowledges what all others refuse, and follow its successor', async () => {
      const { beginFault, watch, listLeaders, play } = createWatch('outcomes');
      play('read', 'n1+ n2+ n3+');
      play('write', 'n1--- n2+ n3--- n2+');
      assert.equal((await watch.find()).node, 'n2');
      beginFault();
      play('write', 'n1--- n3+ n2+-+ n3+ n2+');
      assert.equal((await watch.find()).node, 'n3');
      assert.deepEqual(listLeaders(), ['n2', 'n3']);
    });

    it('should not call a system leaderless while only one node has acknowledged what another refuses', () => {
      const { watch, play } = createWatch('outcomes');
      play('write', 'n1- n2+');
      assert.equal(watch.seemsLeaderless, false);
      play('write', 'n3+');
      assert.equal(watch.seemsLeaderless, true);
    });

    it('should see a successor by a rarely refused function, but not by one that followers serve', () => {
      const { beginFault, listLeaders, play } = createWatch('outcomes');
      play('write', 'n1--- n3--- n2+');
      play('read', 'n2+ n1-');
      play('scan', 'n2+');
      beginFault();
      play('scan', 'n3+');
      play('read', 'n1+');
      assert.deepEqual(listLeaders(), ['n2', 'n1']);
    });

    it("should add up a node's refusals of different functions", () => {
      const { listLeaders, play } = createWatch('outcomes');
      play('write', 'n1-- n3-- n2+');
      assert.deepEqual(listLeaders(), []);
      play('read', 'n1- n3- n2+');
      assert.deepEqual(listLeaders(), ['n2']);
    });

    it('should learn nothing from refusals under a fault', () => {
      const { beginFault, listLeaders, play } = createWatch('outcomes');
      beginFault();
      play('write', 'n1--- n3--- n2+');
      assert.deepEqual(listLeaders(), []);
    });

    for (const [title, f, steps] of [
      ['every node acknowledges', 'write', 'n1+ n2+ n3+ n1--- n2--- n3+'],
      ['a node has not been tried', 'write', 'n1--- n2+'],
      ['the operation may fail anyway', 'cas', 'n1--- n3--- n2+'],
      ['the other nodes were only slow to start', 'write', 'n1--- n3--- n2+ n1+ n3+ n2+'],
    ])
      it(`should see no leader if ${title}`, async () => {
        const { watch, listLeaders, play } = createWatch('outcomes');
        play(f, steps);
        assert.deepEqual(listLeaders(), []);
        assert.equal(await watch.find(), undefined);
      });
  });
});
