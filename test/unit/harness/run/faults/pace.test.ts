import assert from 'node:assert/strict';
import { NANOS_PER_MS } from '../../../../../harness/base/time.ts';
import { Pace } from '../../../../../harness/run/faults/pace.ts';
import { World } from '../../../../../harness/simulator/world.ts';

const ATTACK = { start: 0, plan: { kind: 'leader' }, until: { event: 'failover' } };
const STEP = { start: 0, until: { event: 'failover', unitMs: 500 } };

/** A pace in virtual time, whose leader n1 has served reads and writes. */
function createPace(options = {}) {
  const { time } = new World('pace');
  const leading = [{ node: 'n1', sinceNs: -1 }];
  const leaders = {
    hasSeenLeader: true,
    survey: () => undefined,
    findSuccessor: (victims, sinceNs) => leaders.listLeading(sinceNs).find((node) => !victims.includes(node)),
    listLeading: (fromNs = -Infinity) =>
      leading.filter(({ sinceNs }) => sinceNs >= fromNs).map(({ node }) => node),
  };
  const recovery = () => ({ isWaiting: false, delayNs: 0 });
  const pace = new Pace({ time, leaders, recovery, mayFail: ['cas'], pollMs: 10, idleMs: 1e9, ...options });
  const succeed = (f, node) => {
    for (const type of ['invoke', 'ok']) pace.add({ process: 0, time: time.now(), type, f, node });
  };
  for (const f of ['read', 'write', 'cas']) for (let times = 0; times < 5; times++) succeed(f, 'n1');
  const holds = [];
  return {
    time,
    pace,
    holds,
    leading,
    succeed,
    hold: (fault, victim = 'n1') => pace.beginHold(fault, [victim], (hold) => holds.push(hold)),
    elect: (node) => leading.unshift({ node, sinceNs: time.now() }),
    toActualMs: (plannedMs) => pace.toActualNs(plannedMs * NANOS_PER_MS) / NANOS_PER_MS,
  };
}

async function failOver({ time, hold, elect, succeed }, fault, tookMs) {
  hold(fault);
  await time.sleep(tookMs);
  elect('n2');
  for (const f of ['read', 'write']) succeed(f, 'n2');
}

describe('Pace', () => {
  it('should see a failover that was over before its slow fault was injected completely', async () => {
    const { time, pace, holds, leading, elect, succeed } = createPace();
    leading.pop();
    elect('n2');
    await time.sleep(500);
    pace.beginHold(ATTACK, ['n1'], (hold) => holds.push(hold), { begunNs: 0, leading: ['n1'] });
    await time.sleep(1);
    for (const f of ['read', 'write']) succeed(f, 'n2');
    assert.deepEqual([holds[0].leader, holds[0].successor], ['n1', 'n2']);
  });

  it('should stop the clock during an injection, and only then', async () => {
    const { time, pace, toActualMs } = createPace();
    pace.toggleInjectionPause();
    await time.sleep(9000);
    assert.equal(toActualMs(100), 9100);
    pace.toggleInjectionPause();
    await time.sleep(500);
    assert.equal(toActualMs(100), 9100);
  });

  it('should stop the clock until another node leads, and has served each common operation', async () => {
    const { time, pace, holds, hold, elect, succeed, toActualMs } = createPace();
    hold(ATTACK);
    await time.sleep(30_000);
    elect('n2');
    succeed('write', 'n1');
    succeed('read', 'n2');
    assert.equal(pace.toActualNs(1), undefined);
    succeed('write', 'n2');
    assert.deepEqual(holds, [
      { event: 'failover', isReached: true, waitedMs: 30_000, leader: 'n1', successor: 'n2' },
    ]);
    assert.equal(toActualMs(100), 30_100);
  });

  it('should wait only for the election with `new-leader`, and only for service after a follower', async () => {
    const { time, holds, hold, elect, succeed } = createPace();
    hold({ start: 0, until: { event: 'new-leader' } });
    elect('n2');
    await time.sleep(50);
    hold(ATTACK, 'n3');
    await time.sleep(1);
    for (const f of ['read', 'write']) succeed(f, 'n2');
    assert.deepEqual(
      holds.map(({ isReached, leader }) => [isReached, leader]),
      [
        [true, 'n1'],
        [true, undefined],
      ],
    );
  });

  it('should give up after a minute if other nodes serve but none leads, and sooner the next time', async () => {
    const { time, holds, hold, succeed } = createPace();
    for (const waitMs of [70_000, 5000]) {
      hold(ATTACK);
      await time.sleep(1);
      for (const f of ['read', 'write']) succeed(f, 'n2');
      await time.sleep(waitMs);
    }
    assert.deepEqual(
      holds.map(({ isReached, waitedMs }) => [isReached, Math.round(waitedMs / 10_000)]),
      [
        [false, 6],
        [false, 0],
      ],
    );
  });

  it("should stretch a chain's times after a slow failover, and never shorten them", async () => {
    for (const [tookMs, nextMs] of [
      [5000, 6000],
      [100, 200],
    ]) {
      const run = createPace();
      await failOver(run, STEP, tookMs);
      assert.equal(run.toActualMs(100), nextMs);
    }
  });

  it('should skip the steps of a chain that has taken too long, but no other attack', async () => {
    const run = createPace();
    assert.equal(run.pace.whySkip(STEP), undefined);
    await failOver(run, STEP, 50_000);
    assert.match(run.pace.whySkip(STEP), /used up the time/);
    assert.equal(run.pace.whySkip(ATTACK), undefined);
  });

  it('should wait until all nodes are ready if the attack needs that', async () => {
    const ready = Promise.withResolvers();
    const { time, pace } = createPace({ awaitReady: () => ready.promise });
    const step = { start: 0, until: { event: 'failover', needsAllReady: true } };
    assert.equal(pace.mayBegin(step), false);
    await time.sleep(20_000);
    assert.equal(pace.mayBegin(step), false);
    ready.resolve();
    await time.sleep(2000);
    assert.equal(pace.mayBegin(step), true);
  });

  it('should let an attack begin only when there is a leader', async () => {
    const { time, pace, leading, elect } = createPace();
    leading.length = 0;
    assert.equal(pace.mayBegin(ATTACK), false);
    await time.sleep(2000);
    assert.equal(pace.mayBegin(ATTACK), false);
    elect('n3');
    await time.sleep(200);
    assert.equal(pace.mayBegin(ATTACK), true);
  });

  for (const [title, prove] of [
    ['an operation has succeeded', ({ succeed }) => succeed('read', 'n1')],
    ['a node has been elected, which need not have served', ({ elect }) => elect('n2')],
  ])
    it(`should let an attack follow a healing only when ${title}`, async () => {
      const run = createPace();
      const { time, pace } = run;
      pace.onHealing();
      assert.equal(pace.mayBegin(ATTACK), false);
      await time.sleep(1000);
      assert.equal(pace.mayBegin(ATTACK), false);
      prove(run);
      await time.sleep(200);
      assert.equal(pace.mayBegin(ATTACK), true);
    });
});

describe('Pace on a sharded system without a known leader', () => {
  /**
   * Clients write the keys a and b at n1 and n2, until the wait ends. `serves` decides each outcome after the fault.
   */
  async function attack(family, serves, servedBefore = (_key, _node) => true) {
    const leaders = {
      hasSeenLeader: false,
      survey: () => undefined,
      listLeading: () => [],
      findSuccessor: () => undefined,
    };
    const { time, pace, holds, hold } = createPace({ leaders, watchesKeys: true, idleMs: 50 });
    const write = (isServed) => {
      for (const key of ['a', 'b'])
        for (const node of ['n1', 'n2'])
          for (const type of ['invoke', isServed(key, node, time.now() / NANOS_PER_MS) ? 'ok' : 'fail'])
            pace.add({ process: 0, time: time.now(), type, f: 'write', key, node });
    };
    write(servedBefore);
    hold({ ...ATTACK, plan: { family, kind: 'one' }, patienceMs: 10_000 });
    while (holds.length === 0) await time.sleep(100).then(() => write(serves));
    const [{ isReached, isObserved, waitedMs }] = holds;
    return { isReached, isObserved, seconds: Math.floor(waitedMs / 1000) };
  }

  it("should wait for the victim's keys, although other keys are served all the time", async () => {
    assert.deepEqual(await attack('kill', (key, _, ms) => key === 'a' || ms > 7000), {
      isReached: true,
      isObserved: true,
      seconds: 7,
    });
    assert.deepEqual(await attack('kill', () => true), { isReached: true, isObserved: false, seconds: 0 });
  });

  it('should give up on a shard that has no replica', async () => {
    assert.deepEqual(await attack('kill', (key) => key === 'a'), {
      isReached: false,
      isObserved: false,
      seconds: 30,
    });
  });

  it('should not wait for a key that neither the victim nor the refusing node has served', async () => {
    const isOwn = (key) => key === 'a';
    assert.equal((await attack('kill', isOwn, isOwn)).seconds, 0);
  });

  it('should hold a cut for as long as its patience, unless the victim stops serving', async () => {
    assert.equal((await attack('partition', () => true)).seconds, 10);
    assert.equal((await attack('partition', (_, node) => node !== 'n1')).seconds, 0);
  });
});
