/**
 * A new Fast Paxos coordinator that lacks part of the log. It must get every slot chosen and applied,
 * whichever messages are lost and whichever minority is down.
 */
import assert from 'node:assert/strict';
import type { Json, JsonObject } from '../../../../harness/base/json.ts';
import type { NodeId } from '../../../../harness/node/program.ts';
import { NO_OP } from '../../../../targets/fast-paxos/entry.ts';
import { node as program } from '../../../../targets/fast-paxos/node.ts';
import type { Vote } from '../../../../targets/fast-paxos/votes.ts';
import { Fabric } from '../../../support/targets/fabric.ts';

/** A cluster that stays in classic rounds, its coordinator, and a function that sends commands to it. */
async function up(): Promise<{ fabric: Fabric; first: NodeId; append: (value: Json) => Promise<Json> }> {
  const fabric = await Fabric.up({ nodes: 5, program, options: { fastRounds: false } });
  fabric.delay = [1, 1];
  const first = await fabric.leader();
  const { value: session = null } = await fabric.ask(first, 'open-session', {});
  await fabric.run(100);
  let sequence = 0;
  const append = (value: Json): Promise<Json> =>
    fabric.call(first, 'append', { key: 'list', value, session, sequence: ++sequence });
  return { fabric, first, append };
}

/** Kills the coordinator and returns the next one. */
async function replace(fabric: Fabric, first: NodeId): Promise<NodeId> {
  fabric.crash(first);
  await fabric.until(() => fabric.leaders().length > 0, 5000, 'another coordinator');
  return fabric.leaders()[0] ?? '';
}

describe('fast-paxos coordinator', () => {
  it('should call its proposal chosen only if no other entry has won the slot', async () => {
    const announced = async (winnerOf: (proposed: Vote['entry']) => Vote['entry']): Promise<boolean> => {
      const { fabric, first, append } = await up();
      const sent: JsonObject[] = [];
      fabric.intercept = (from, _to, message) => from !== first || sent.push(message) < 0;
      append('proposed').catch(() => undefined);
      await fabric.run(20);
      const [{ slot, entry }] = sent.find(({ type }) => type === 'accept').proposals as unknown as Vote[];
      fabric.deliver(fabric.others(first)[0], first, {
        type: 'decided',
        from: slot,
        entries: [winnerOf(entry)],
      });
      await fabric.run(10);
      return sent.some(({ type }) => type === 'chosen');
    };
    assert.equal(await announced((proposed) => proposed), true);
    assert.equal(await announced(() => NO_OP), false);
  });

  it('should repeat a proposal until its slot is chosen, but not afterwards', async () => {
    const { fabric, first, append } = await up();
    const gap = Number(fabric.status(first).applied) + 1;
    const proposed = new Set<number>();
    let isLost = true;
    fabric.intercept = (_from, _to, { type, proposals }) => {
      if (type !== 'accept') return true;
      const slots = (proposals as unknown as Vote[]).map(({ slot }) => slot);
      for (const slot of slots) proposed.add(slot);
      return !isLost || !slots.includes(gap);
    };
    // The proposal for the first slot is lost. The later slots are chosen, but no node can apply them.
    for (let value = 0; value < 5; value++) {
      append(value).catch(() => undefined);
      await fabric.run(20);
    }
    const next = await replace(fabric, first);
    await fabric.run(500);
    assert.equal(fabric.status(next).applied, gap - 1);
    proposed.clear();
    await fabric.run(500);
    assert.deepEqual([...proposed], [gap]);
    isLost = false;
    await fabric.run(500);
    assert.equal(fabric.status(next).applied, gap + 4);
    proposed.clear();
    await fabric.run(500);
    assert.deepEqual([...proposed], []);
  });

  it('should make progress if the only node that knows the chosen entry dies, before or after telling it', async () => {
    for (const dies of [true, false]) {
      const { fabric, first, append } = await up();
      const [knowing = '', voter = '', ...others] = fabric.others(first);
      // Three nodes vote for the command, which is a quorum. Of the nodes that stay up, one learns that it
      // was chosen. It tells no other node. The next coordinator has its promise, but not that of the other
      // voter.
      const passes: Readonly<Record<string, (from: NodeId, to: NodeId) => boolean>> = {
        accept: (from, to) => from !== first || !others.includes(to),
        chosen: (_from, to) => to === knowing,
        heartbeat: (from, to) => from !== first || to === knowing,
        prepare: (from) => others.includes(from),
        promise: (from) => from !== voter,
        fetch: () => false,
      };
      fabric.intercept = (from, to, { type }) => passes[type as string]?.(from, to) ?? true;
      await fabric.settle(append('a'), 'an answer');
      await fabric.run(5);
      const next = await replace(fabric, first);
      assert.ok(Number(fabric.status(next).applied) < Number(fabric.status(knowing).applied));
      if (dies) fabric.crash(knowing);
      fabric.intercept = () => true;
      const read = fabric.call(next, 'read', { key: 'list' });
      assert.deepEqual(((await fabric.settle(read, 'a read')) as JsonObject).value, ['a']);
    }
  });
});
