/**
 * Phase 2 of Multi-Paxos as clients see it: pipelined batches, repeated messages, and reads that are never
 * stale. ../replicated-log/leaders.test.ts tests the behaviour that all logs with a leader share.
 */
import assert from 'node:assert/strict';
import type { Json } from '../../../../harness/base/json.ts';
import { Refusal, type NodeId } from '../../../../harness/node/program.ts';
import { Fabric } from '../../../support/targets/fabric.ts';
import { Observer } from './observer.ts';

const DONE = { ok: true, value: null };

describe('multi-paxos replication', () => {
  let observer: Observer;
  const up = async (nodes = 5, options = {}): Promise<{ fabric: Fabric; leader: NodeId }> => {
    observer = new Observer();
    const fabric = await Fabric.up({ nodes, program: observer.program, options });
    return { fabric, leader: await fabric.leader() };
  };

  afterEach(() => assert.deepEqual(observer.problems, []));

  it('should refuse commands without a slot when the leader steps down', async () => {
    const { fabric, leader } = await up(3, { maxInflight: 1, maxBatch: 1 });
    fabric.isolate(leader);
    const first = assert.rejects(fabric.call(leader, 'write', { key: 'x', value: 1 }), /may or may not/);
    const second = assert.rejects(fabric.call(leader, 'write', { key: 'x', value: 2 }), Refusal);
    await fabric.run(3000);
    await Promise.all([first, second]);
  });

  it('should pipeline several batches, and apply them in order whichever is chosen first', async () => {
    const { fabric, leader } = await up(3, { maxBatch: 1, maxInflight: 4 });
    let first: (() => void)[] = [];
    const begin = Number(fabric.status(leader).applied) + 1;
    fabric.intercept = (from, to, message) => {
      const { commands, from: slot } = message;
      if (slot !== begin || !Array.isArray(commands) || commands.length === 0 || first.length >= 2)
        return true;
      first.push(() => fabric.deliver(from, to, message));
      return false;
    };
    const answers: Json[] = [];
    for (let value = 1; value <= 3; value++) {
      void fabric.call(leader, 'append', { key: 'x', value }).then(() => answers.push(value));
    }
    await fabric.run(20);
    assert.deepEqual([fabric.status(leader).lastIndex, answers], [begin + 2, []]);
    for (const deliver of first) deliver();
    first = [];
    await fabric.run(20);
    assert.deepEqual(answers, [1, 2, 3]);
    assert.deepEqual(await fabric.ask(leader, 'read', { key: 'x' }), { ok: true, value: [1, 2, 3] });
  });

  it('should repeat lost proposals to the nodes that lack them', async () => {
    const { fabric, leader } = await up(3);
    let lost = 0;
    fabric.intercept = (_from, _to, { commands }) =>
      !(Array.isArray(commands) && commands.length > 0 && ++lost <= 2);
    assert.deepEqual(await fabric.ask(leader, 'write', { key: 'x', value: 1 }), DONE);
  });

  it('should drop malformed messages and continue', async () => {
    const { fabric, leader } = await up(3);
    const [follower = ''] = fabric.others(leader);
    const bad = [
      {},
      { type: 'prepare', ballot: '9' },
      { type: 'promise', ballot: 1, from: 1, base: 0, accepted: [[1]] },
    ];
    for (const message of bad) fabric.deliver(follower, leader, message);
    fabric.deliver('stranger', leader, { type: 'nack', ballot: 1, promised: 99 });
    assert.equal(fabric.lines.filter(({ event }) => event === 'message-dropped').length, bad.length + 1);
    assert.deepEqual(fabric.leaders(), [leader]);
  });
});

describe('multi-paxos reads', () => {
  const cutOffReader = async (readLeases: boolean): Promise<{ soon: Json[]; late: Json[] }> => {
    const fabric = await Fabric.up({ nodes: 3, program: new Observer().program, options: { readLeases } });
    const old = await fabric.leader();
    await fabric.ask(old, 'write', { key: 'x', value: 'old' });
    await fabric.run(200);
    const answers: Json[] = [];
    const read = (): unknown =>
      fabric.call(old, 'read', { key: 'x' }).then(
        (answer) => answers.push((answer as { value: Json }).value),
        () => undefined,
      );
    fabric.isolate(old);
    await fabric.run(50);
    read();
    await fabric.run(50);
    const soon = [...answers];
    const leader = await fabric.leader(fabric.others(old));
    await fabric.ask(leader, 'write', { key: 'x', value: 'new' });
    assert.equal(fabric.status(old).role, 'leader');
    read();
    await fabric.run(5000);
    return { soon, late: answers.slice(soon.length) };
  };

  it('should not be answered by a leader that is cut off', async () => {
    assert.deepEqual(await cutOffReader(false), { soon: [], late: [] });
  });

  it('should stay safe when a prepare message arrives late from before the restart of the leader', async () => {
    const fabric = await Fabric.up({
      nodes: 3,
      program: new Observer().program,
      options: { readLeases: true },
    });
    const leader = await fabric.leader();
    await fabric.run(200);
    const [acceptor = '', rival = ''] = fabric.others(leader);
    let promises = 0;
    fabric.intercept = (from, to, { type }) => {
      if (from === acceptor && to === rival && type === 'promise') promises += 1;
      return false;
    };
    const prepare = async (from: string, round: number): Promise<number> => {
      fabric.deliver(from, acceptor, {
        type: 'prepare',
        ballot: 3 * round + fabric.ids.indexOf(from),
        from: 1,
      });
      await fabric.run(20);
      return promises;
    };
    await prepare(leader, 50);
    assert.equal(await prepare(rival, 60), 0);
    await fabric.run(300);
    assert.equal(await prepare(rival, 70), 1);
  });

  it('should be answered by it while it has a lease, and no longer', async () => {
    assert.deepEqual(await cutOffReader(true), { soon: ['old'], late: [] });
  });

  it('should wait until a new leader has applied all earlier slots', async () => {
    const fabric = await Fabric.up({ nodes: 3, program: new Observer().program });
    const old = await fabric.leader();
    fabric.intercept = (_from, _to, message) => {
      if ('chosen' in message) Object.assign(message, { chosen: 0 });
      return true;
    };
    await fabric.ask(old, 'write', { key: 'x', value: 1 });
    fabric.crash(old);
    // Heartbeats arrive, but proposals do not. So the new leader leads, but cannot know that the write was
    // chosen.
    fabric.intercept = (_from, _to, { commands }) => !Array.isArray(commands) || commands.length === 0;
    await fabric.until(() => fabric.leaders().length > 0, 5000);
    const read = fabric.call(fabric.leaders()[0] ?? '', 'read', { key: 'x' });
    let early: Json = 'nothing';
    void read.then((answer) => (early = answer));
    await fabric.run(300);
    assert.equal(early, 'nothing');
    fabric.intercept = () => true;
    assert.deepEqual(await fabric.settle(read, 'the read'), { ok: true, value: 1 });
  });
});

describe('multi-paxos snapshots', () => {
  const OPTIONS = { snapshotThreshold: 20, snapshotTrailing: 5, snapshotChunk: 100 };
  let observer: Observer;
  let fabric: Fabric;
  let leader: NodeId;

  beforeEach(async () => {
    observer = new Observer();
    fabric = await Fabric.up({ nodes: 3, program: observer.program, options: OPTIONS });
    leader = await fabric.leader();
  });

  afterEach(() => assert.deepEqual(observer.check(fabric), []));

  const append = async (count: number): Promise<void> => {
    for (let value = 0; value < count; value++) await fabric.ask(leader, 'append', { key: 'list', value });
  };
  const events = (name: string, node: NodeId): number =>
    fabric.lines.filter((line) => line.event === name && line.node === node).length;
  const list = (count: number): number[] => Array.from({ length: count }, (_, value) => value);

  it('should be fetched by a candidate that lacks compacted slots, before it leads', async () => {
    const [lagging = '', current = ''] = fabric.others(leader);
    fabric.crash(lagging);
    await append(100);
    fabric.crash(leader);
    await fabric.start(lagging);
    fabric.intercept = (from, _to, { type }) => !(from === current && type === 'prepare');
    await fabric.until(() => fabric.leaders().includes(lagging), 10_000);
    assert.equal(events('snapshot-installed', lagging), 1);
    assert.deepEqual(await fabric.ask(lagging, 'read', { key: 'list' }), { ok: true, value: list(100) });
  });
});
