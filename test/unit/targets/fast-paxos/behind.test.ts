/** Fast Paxos nodes that cannot apply entries: the slots must not pile up, and the other nodes must go on. */
import assert from 'node:assert/strict';
import type { JsonObject } from '../../../../harness/base/json.ts';
import type { NodeId } from '../../../../harness/node/program.ts';
import { WINDOW_SLOTS } from '../../../../targets/fast-paxos/learner.ts';
import { node as program } from '../../../../targets/fast-paxos/node.ts';
import type { Vote } from '../../../../targets/fast-paxos/votes.ts';
import { Fabric } from '../../../support/targets/fabric.ts';

async function up(options: JsonObject): Promise<{ fabric: Fabric; leader: NodeId }> {
  const fabric = await Fabric.up({ nodes: 3, program, options });
  fabric.delay = [1, 1];
  const leader = await fabric.leader();
  await fabric.run(400);
  assert.equal(fabric.status(leader).fast, options.fastRounds);
  return { fabric, leader };
}

for (const fastRounds of [true, false])
  describe(`fast-paxos with a slot that stays open in a ${fastRounds ? 'fast' : 'classic'} round`, () => {
    /** Sends reads while all messages about the first slot are lost. Returns the last slot that was used meanwhile. */
    async function lastSlot(reads: number, forMs: number): Promise<number> {
      const { fabric, leader } = await up({ fastRounds, recoveryMs: 1000 });
      let last = 0;
      fabric.intercept = (_from, _to, { votes, proposals }) => {
        const slots = ((votes ?? proposals ?? []) as unknown as Vote[]).map(({ slot }) => slot);
        last = Math.max(last, ...slots);
        return !slots.includes(1);
      };
      const answers = [fabric.call(leader, 'read', { key: 'x' })];
      await fabric.run(20);
      while (answers.length < reads) answers.push(fabric.call(leader, 'read', { key: 'x' }));
      await fabric.run(forMs);
      assert.equal(fabric.status(leader).applied, 0);
      fabric.intercept = () => true;
      await fabric.settle(Promise.all(answers), 'the reads');
      return last;
    }

    it('should give a chosen entry no further slot', async () => {
      assert.equal(await lastSlot(5, 1000), 5);
    });

    it('should repeat a request until it is chosen, and not while it waits for an earlier slot', async () => {
      const { fabric, leader } = await up({ fastRounds, recoveryMs: 1000, maxOutcomes: 1 });
      const [late = ''] = fabric.others(leader);
      let sent = 0;
      let isHeard = false;
      // The late node learns nothing about the first slot.
      fabric.intercept = (from, to, { type, votes, proposals }) => {
        if (type === 'propose' && from === late && to === leader) sent += 1;
        const slots = ((votes ?? proposals ?? []) as unknown as Vote[]).map(({ slot }) => slot);
        if (from === late) return isHeard || (type !== 'propose' && type !== 'voted');
        return to !== late || (type !== 'decided' && !slots.includes(1));
      };
      await fabric.ask(leader, 'read', { key: 'x' });
      const answers = ['y', 'z'].map((key) => fabric.call(late, 'read', { key }));
      await fabric.run(250);
      assert.equal(sent, 4);
      isHeard = true;
      await fabric.run(250);
      const before = [sent, fabric.status(leader).applied];
      await fabric.run(1000);
      assert.equal(fabric.status(late).applied, 0);
      assert.deepEqual([sent, fabric.status(leader).applied], before);
      fabric.intercept = () => true;
      await fabric.settle(Promise.all(answers), 'the reads');
    });

    it('should use no slot beyond the window, and serve the waiting requests later', async () => {
      assert.equal(await lastSlot(WINDOW_SLOTS + 5, 20), WINDOW_SLOTS);
    });
  });

describe('fast-paxos with a coordinator that lacks a snapshot', () => {
  /** Each chunk takes 2 ms, and the snapshot has a little more than `chunks` of them. */
  async function behind(chunks: number): Promise<{ fabric: Fabric; late: NodeId }> {
    const options = { fastRounds: false, snapshotThreshold: 2, snapshotTrailing: 0, snapshotChunk: 100 };
    const { fabric, leader } = await up(options);
    const [late = ''] = fabric.others(leader);
    fabric.crash(late);
    const { value: session = null } = await fabric.ask(leader, 'open-session', {});
    await fabric.ask(leader, 'write', { key: 'x', value: 'v'.repeat(100 * chunks), session, sequence: 1 });
    await fabric.run(20);
    fabric.intercept = (from, _to, { type }) =>
      from === late ? type !== 'fetch' : type !== 'prepare' && type !== 'heartbeat';
    await fabric.start(late);
    await fabric.leader([late]);
    fabric.intercept = () => true;
    assert.equal(fabric.status(late).applied, 0);
    return { fabric, late };
  }

  it('should leave its place to a node that is ahead, but only if the snapshot takes long', async () => {
    for (const [chunks, stays] of [
      [10, true],
      [5000, false],
    ] as const) {
      const { fabric, late } = await behind(chunks);
      await fabric.run(2000);
      const leader = await fabric.leader();
      assert.deepEqual([leader === late, fabric.status(late).applied === 2], [stays, stays]);
      assert.equal((await fabric.ask(leader, 'read', { key: 'y' })).ok, true);
    }
  });

  it('should lead again if the node that is ahead cannot', async () => {
    const { fabric, late } = await behind(5000);
    fabric.intercept = (from, _to, { type }) => from === late || type !== 'prepare';
    await fabric.until(() => fabric.status(late).role === 'follower', 2000, 'a resignation');
    fabric.intercept = (from, _to, { type }) => type !== 'fetch' && (from === late || type !== 'prepare');
    await fabric.run(1500);
    assert.deepEqual(fabric.leaders(), []);
    await fabric.until(() => fabric.status(late).role === 'leader', 3000, 'another term');
  });

  it('should keep its chunks when one is lost, and turn to another node only if the sender is gone', async () => {
    for (const isGone of [false, true]) {
      const { fabric, late } = await behind(10);
      const senders: NodeId[] = [];
      fabric.intercept = (from, _to, { type }) => {
        if (type === 'snapshot-chunk')
          return senders.push(from) !== 3 && !(isGone && senders.length > 3 && from === senders[0]);
        // From now on, only the other node tells the coordinator that it is behind.
        return type !== 'heard' || from !== senders[0];
      };
      await fabric.until(() => fabric.status(late).applied === 2, 1000, 'the snapshot');
      assert.equal(new Set(senders).size, isGone ? 2 : 1);
    }
  });
});
