import assert from 'node:assert/strict';
import { Bell } from '../../../../../../harness/base/time.ts';
import { Holds } from '../../../../../../harness/run/drive/loop/holds.ts';
import { FakeCluster } from '../../../../../support/fake-cluster.ts';
import {
  NODES,
  createToyRun,
  injectFault,
  recordCalls,
  toMs,
  toyFault,
} from '../../../../../support/toy-run.ts';

/** A run in virtual time, in which n1 has served reads and writes. */
async function createHolds({ hasLeader = true, served = ['read', 'write', 'cas'] } = {}) {
  const cluster = new FakeCluster(NODES);
  // An operation stays in use for as long as its timeout.
  const run = createToyRun({ cluster, isSimulated: false, plan: { operationTimeoutMs: 1e6 } });
  const holds = new Holds(run, { seekService: () => undefined }, new Bell());
  const succeed = (functions, node, times = 1) => {
    for (const f of functions) recordCalls(run, { f, node, times });
  };
  const elect = (node) => {
    cluster.statuses.clear();
    cluster.statuses.set(node, { role: 'leader' });
    return run.leaders.awaitSurvey();
  };
  if (hasLeader) await elect('n1');
  succeed(served, 'n1', 5);
  const outcomes = [];
  /** Injects a fault, and returns while it is held. */
  const attack = async ({ event = 'failover', victim = 'n1', family = 'kill', injectMs, ...more } = {}) => {
    const id = run.nextFaultId++;
    await injectFault(run, toyFault(id, 0, 0, { family, parameters: { nodes: [victim], injectMs } }));
    const fault = run.faults.active.get(id);
    void holds.hold({ event, fault, victims: [victim], ...more }).then(async () => {
      outcomes.push(fault.logged.record.hold);
      await run.faults.heal(id);
    });
  };
  return { run, time: run.time, holds, outcomes, attack, elect, succeed };
}

describe('a held fault', () => {
  it('should see a failover that was over before its slow injection was', async () => {
    const { time, outcomes, attack, elect, succeed } = await createHolds();
    void time.sleep(100).then(() => elect('n2'));
    await attack({ injectMs: 500 });
    succeed(['read', 'write'], 'n2');
    await time.sleep(1);
    assert.deepEqual([outcomes[0].leader, outcomes[0].successor], ['n1', 'n2']);
  });

  it('should last until another node leads, and has served each common operation', async () => {
    const { time, outcomes, attack, elect, succeed } = await createHolds();
    await attack();
    await time.sleep(29_000);
    await elect('n2');
    succeed(['write'], 'n1');
    succeed(['read'], 'n2');
    await time.sleep(999);
    assert.deepEqual(outcomes, []);
    succeed(['write'], 'n2');
    await time.sleep(1);
    const failover = { leader: 'n1', successor: 'n2', victims: ['n1'], isObserved: true };
    assert.deepEqual(outcomes, [{ event: 'failover', isReached: true, waitedMs: 30_000, ...failover }]);
  });

  it('should wait only for the election with `new-leader`, and only for service after a follower', async () => {
    const { time, outcomes, attack, elect, succeed } = await createHolds();
    await attack({ event: 'new-leader' });
    await elect('n2');
    await time.sleep(50);
    await attack({ victim: 'n3' });
    succeed(['read', 'write'], 'n2');
    await time.sleep(1);
    assert.deepEqual(
      outcomes.map(({ isReached, leader }) => [isReached, leader]),
      [
        [true, 'n1'],
        [true, undefined],
      ],
    );
  });

  it('should give up after a minute if other nodes serve but none leads, and sooner the next time', async () => {
    const { time, outcomes, attack, succeed } = await createHolds();
    for (let count = 0; count < 2; count++) {
      await attack();
      succeed(['read', 'write'], 'n2');
      await time.sleep(70_000);
    }
    assert.deepEqual(
      outcomes.map(({ isReached, waitedMs }) => [isReached, waitedMs]),
      [
        [false, 60_000],
        [false, 10_000],
      ],
    );
  });
});

describe('the wait for a leader', () => {
  /** Whether the wait has ended after each of the actions, which get a second each. */
  async function follow({ holds, time }, actions, isRequired = true) {
    let hasEnded = false;
    void holds.awaitLeader({ isRequired }).then(() => (hasEnded = true));
    const states = [];
    for (const act of [() => undefined, ...actions]) {
      await act();
      await time.sleep(1000);
      states.push(hasEnded);
    }
    return states;
  }

  it('should last until the system has data and a leader', async () => {
    const leaderless = await createHolds({ hasLeader: false });
    assert.deepEqual(await follow(leaderless, [() => leaderless.elect('n3')]), [false, true]);
    const empty = await createHolds({ served: ['read'] });
    assert.deepEqual(await follow(empty, [() => empty.succeed(['write'], 'n1', 5)]), [false, true]);
  });

  it('should give a system without a leader a second if it needs none, and else ten', async () => {
    for (const isRequired of [false, true]) {
      const { holds, time } = await createHolds({ hasLeader: false });
      await holds.awaitLeader({ isRequired });
      assert.equal(Math.floor(toMs(time.now()) / 1000), isRequired ? 10 : 1);
    }
  });

  for (const [title, prove] of [
    ['an operation has succeeded', ({ succeed }) => succeed(['read'], 'n1')],
    ['a node has been elected, which need not have served', ({ elect }) => elect('n2')],
  ])
    it(`should end after a healing only when ${title}`, async () => {
      const parts = await createHolds();
      const { run, time } = parts;
      await time.sleep(1);
      await injectFault(run, toyFault(0, 0, 0));
      await run.faults.heal(0);
      const refuse = () => recordCalls(run, { f: 'cas', node: 'n3', type: 'fail', error: 'not the leader' });
      assert.deepEqual(await follow(parts, [refuse, () => prove(parts)]), [false, false, true]);
    });
});

describe('a held fault of a sharded system without a known leader', () => {
  /** Clients write two keys at n1 and n2 until the wait ends. `serves` decides each outcome after the fault. */
  async function attackShard(family, serves, servedBefore = (_key, _node) => true) {
    const { run, time, outcomes, attack } = await createHolds({ hasLeader: false, served: [] });
    const write = (isServed) => {
      for (const key of ['a', 'b'])
        for (const node of ['n1', 'n2']) {
          const type = isServed(key, node, toMs(time.now())) ? 'ok' : 'fail';
          recordCalls(run, { f: 'write', key, node, type });
        }
    };
    write(servedBefore);
    await attack({ family, isPatient: true });
    while (outcomes.length === 0) await time.sleep(100).then(() => write(serves));
    const [{ isReached, isObserved, waitedMs }] = outcomes;
    return { isReached, isObserved, seconds: Math.floor(waitedMs / 1000) };
  }

  it("should wait for the victim's keys, although other keys are served all the time", async () => {
    assert.deepEqual(await attackShard('kill', (key, _, ms) => key === 'a' || ms > 7000), {
      isReached: true,
      isObserved: true,
      seconds: 7,
    });
    assert.deepEqual(await attackShard('kill', () => true), {
      isReached: true,
      isObserved: false,
      seconds: 0,
    });
  });

  it('should give up on a shard that has no replica', async () => {
    assert.deepEqual(await attackShard('kill', (key) => key === 'a'), {
      isReached: false,
      isObserved: false,
      seconds: 30,
    });
  });

  it('should not wait for a key that neither the victim nor the refusing node has served', async () => {
    const isOwn = (key) => key === 'a';
    assert.equal((await attackShard('kill', isOwn, isOwn)).seconds, 0);
  });

  it('should hold a cut for as long as its patience, unless the victim stops serving', async () => {
    assert.equal((await attackShard('partition', () => true)).seconds, 10);
    assert.equal((await attackShard('partition', (_, node) => node !== 'n1')).seconds, 0);
  });
});
