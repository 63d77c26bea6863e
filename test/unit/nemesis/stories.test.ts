/** Faults that go on by themselves, on simulated clusters: hunts, disturbed elections, upgrades. */
import assert from 'node:assert/strict';
import { linkName } from '../../../harness/cluster/cluster.ts';
import { createLedger } from '../../../harness/cluster/ledger.ts';
import { createRandom } from '../../../harness/base/random.ts';
import { hunt } from '../../../nemesis/scenarios/hunt.ts';
import { begin, familyOf, NODES, RAFT, settle, started } from './simulated-nodes.ts';
import { stopSimulations } from '../../support/hooks.ts';

describe('faults that go on by themselves', () => {
  afterEach(stopSimulations);

  it('should strike each leader, and bring the last one back for the next', async () => {
    const cluster = await started(RAFT);
    await settle(cluster);
    const ledger = createLedger(cluster);
    const fault = await begin(ledger, 'hunt', 'alternate', 2);
    const down = new Set<string>();
    let most = 0;
    for (let look = 0; look < 500; look++) {
      const cut = ledger.cutLinks();
      const away = NODES.filter(
        (node, index) =>
          !ledger.healthy().includes(node) || cut.filter(({ from }) => from === NODES[index]).length === 2,
      );
      for (const node of away) down.add(node);
      most = Math.max(most, NODES.length - ledger.healthy().length);
      await cluster.time.sleep(10);
    }
    assert.ok(down.size >= 2, `only ${[...down].join(' ')} was struck`);
    assert.ok(most <= 2, 'a cluster of three is not to lose all of them');
    assert.match((await fault.heal()).evidence, /; \d+ leaders were struck$/);
    assert.equal(cluster.world.checksum.length, 8);
  });

  it('should give every node back, even if the restart of an earlier leader failed', async () => {
    const cluster = await started(RAFT);
    await settle(cluster);
    const ledger = createLedger(cluster);
    const { restart } = ledger;
    let restarts = 0;
    ledger.restart = (node) => (restarts++ === 0 ? Promise.reject(new Error('too slow')) : restart(node));
    const chases = [{ by: 'crash', afterMs: 0, muteMs: 0, keeps: 0, holdMs: 60_000 }];
    const fault = await hunt({ chases, order: NODES, alternates: true }, 'hunted', ledger);
    await fault.inject();
    await cluster.time.sleep(3000);
    assert.equal(restarts, 1);
    await fault.heal();
    assert.deepEqual(ledger.healthy(), NODES);
  });

  it('should restart the follower of a deserted leader, which is cut off by then', async () => {
    const cluster = await started(RAFT);
    await settle(cluster);
    const ledger = createLedger(cluster);
    const leader = await ledger.leader();
    const [follower] = NODES.filter((node) => node !== leader);
    const { restart } = ledger;
    const restarts: [string, number][] = [];
    ledger.restart = (node) => {
      restarts.push([
        node,
        ledger.cutLinks().filter(({ from, to }) => [from, to].includes(leader ?? '')).length,
      ]);
      return restart(node);
    };
    const fault = await begin(ledger, 'hunt', 'deserted', 1, { order: NODES });
    assert.match((await fault.confirm()).evidence, /links cut; 1 of 1 nodes down/);
    await fault.heal();
    assert.deepEqual(restarts[0], [follower, 4]);
  });

  it('should let a replaced leader hear all but its successor', async () => {
    const cluster = await started(RAFT);
    await settle(cluster);
    const ledger = createLedger(cluster);
    const old = await ledger.leader();
    const chases = [0, 60_000].map((afterMs) => ({
      by: 'overhear',
      afterMs,
      muteMs: 0,
      keeps: 0,
      holdMs: 60_000,
    }));
    const fault = await begin(ledger, 'hunt', 'overhearing', 1, { chases });
    const cut = (): string[] => ledger.cutLinks().map(linkName).sort();
    const sent = NODES.filter((node) => node !== old).map((node) => `${old}>${node}`);
    await cluster.time.sleep(50);
    assert.deepEqual(cut(), sent);
    await cluster.time.sleep(3000);
    assert.deepEqual(cut(), [...sent, `${await ledger.leader()}>${old}`].sort());
    await fault.heal();
  });

  it('should be repeatable by the seed, including what runs in the background', async () => {
    const checksum = async (kind: string): Promise<string> => {
      const cluster = await started(RAFT);
      await settle(cluster);
      const fault = await begin(createLedger(cluster), 'scenario', kind);
      await fault.confirm();
      await cluster.time.sleep(1000);
      await fault.heal();
      return cluster.world.checksum;
    };
    for (const kind of ['leader-hunt', 'split-vote-storm', 'rolling-restart'])
      assert.equal(await checksum(kind), await checksum(kind), kind);
  });

  it("should run another version during an upgrade, and the nodes' own afterwards", async () => {
    const cluster = await started();
    const fault = await begin(createLedger(cluster), 'scenario', 'rolling-upgrade=next');
    const versions = async (): Promise<Set<boolean>> => {
      const replies = await Promise.all(NODES.map((node) => cluster.call(node, '_/status', {}, 100)));
      return new Set(replies.map((reply) => JSON.stringify(reply).includes('next')));
    };
    assert.equal((await fault.confirm()).confirmed, true);
    assert.ok((await versions()).has(true));
    assert.equal((await fault.heal()).confirmed, true);
    assert.deepEqual(await versions(), new Set([false]));
    const family = familyOf('scenario');
    const plan = family.plan('rolling-upgrade=other', NODES, createRandom(1));
    const refused = await family.aim(plan, createLedger(cluster));
    assert.equal(refused, 'there is no version other of the program; there are: current, next');
  });
});
