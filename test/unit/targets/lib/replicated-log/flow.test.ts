/** Flow control by bytes, alone and in each log. Two of the large values here do not fit into one batch. */
import assert from 'node:assert/strict';
import type { JsonObject } from '../../../../../harness/base/json.ts';
import { node as fastPaxos } from '../../../../../targets/fast-paxos/node.ts';
import { Backlog } from '../../../../../targets/lib/backlog.ts';
import { batchesOf, Repeats } from '../../../../../targets/lib/replicated-log/flow.ts';
import { compactionDue } from '../../../../../targets/lib/replicated-log/snapshots.ts';
import { node as multiPaxos } from '../../../../../targets/multi-paxos/node.ts';
import { node as raft } from '../../../../../targets/raft/node.ts';
import { Fabric } from '../../../../support/targets/fabric.ts';

const MIB = 2 ** 20;
const KEYS = ['a', 'b'];
const valueOf = (key: string): string => key.repeat(0.55 * MIB);
const LARGE = { value: valueOf('a') };

describe('flow control', () => {
  it('should put small entries into one batch, and split large ones', () => {
    const lengthsOf = (entries: JsonObject[]): number[] => batchesOf(entries).map(({ length }) => length);
    assert.deepEqual(lengthsOf([{}, {}, {}]), [3]);
    assert.deepEqual(lengthsOf([{}, LARGE, LARGE, { value: 'v'.repeat(2 * MIB) }, {}]), [2, 1, 1, 1]);
  });

  it('should refuse commands while 48 MiB wait, and admit them once these are answered', async () => {
    const backlog = new Backlog();
    const { promise, resolve } = Promise.withResolvers<null>();
    for (let count = 0; count < 87; count++) void backlog.admit(LARGE, () => promise);
    assert.throws(() => backlog.admit(LARGE, () => assert.fail('proposed')), /busy/);
    resolve(null);
    await promise;
    assert.equal(await backlog.admit(LARGE, () => Promise.resolve(1)), 1);
  });

  it('should admit a request above its limit only if it is alone', () => {
    const backlog = new Backlog(1000);
    void backlog.admit(LARGE, () => Promise.withResolvers().promise);
    assert.throws(() => backlog.admit({}, () => assert.fail('passed on')), /busy/);
  });

  it('should repeat a large message only after a while, and a small one at once', () => {
    let now = 0;
    const repeats = new Repeats({ wall: () => now, monotonic: () => now });
    const twice = (entry: JsonObject): boolean[] => [1, 2].map(() => repeats.allows('name', [entry]));
    assert.deepEqual([twice({}), twice(LARGE)].flat(), [true, true, true, false]);
    now = 100;
    assert.deepEqual(twice(LARGE), [true, false]);
  });

  it('should compact a short log of large entries, and keep only a few of them', () => {
    const options = { snapshotThreshold: 4096, snapshotTrailing: 1024 };
    const due = (unsaved: number): unknown =>
      compactionDue({ applied: 30, unsaved, entryAt: () => LARGE }, null, options);
    assert.deepEqual([due(15 * MIB), due(16 * MIB)], [undefined, 22]);
  });
});

const LOGS = [
  { name: 'raft', program: raft, options: {} },
  { name: 'multi-paxos', program: multiPaxos, options: {} },
  { name: 'fast-paxos', program: fastPaxos, options: { fastRounds: false } },
];

for (const { name, program, options } of LOGS)
  describe(`large values in ${name}`, () => {
    let fabric: Fabric;
    let [leader, informed, behind] = ['', '', ''];
    let drops: (from: string, to: string, message: JsonObject) => boolean;
    let write: () => Promise<unknown>;

    beforeEach(async () => {
      fabric = await Fabric.up({ nodes: 3, program, options });
      leader = await fabric.leader();
      [informed, behind] = fabric.others(leader);
      const { value: session } = await fabric.ask(leader, 'open-session', {});
      await fabric.run(200);
      const bodies = KEYS.map((key, at) => ({ key, value: valueOf(key), session, sequence: at + 1 }));
      write = () => Promise.all(bodies.map((body) => fabric.call(leader, 'write', body)));
      fabric.intercept = (from, to, message) => {
        assert.ok(JSON.stringify(message).length < MIB, JSON.stringify(message.type));
        return !drops(from, to, message);
      };
    });

    it('should reach a replica that is behind, in messages of limited size', async () => {
      drops = (_from, to) => to === behind;
      await fabric.settle(write(), 'the writes');
      drops = () => false;
      await fabric.until(() => fabric.status(behind).applied === fabric.status(leader).applied, 2000);
    });

    if (name === 'raft') return;

    it('should reach a new leader in the pieces of a promise', async () => {
      // A majority accepts the values, but no node learns that. Only the node that lacks them can become the leader.
      drops = (from, to, { type }) =>
        to === leader || (from === leader && to === behind) || (from === informed && type === 'prepare');
      void write().catch(() => undefined);
      await fabric.run(50);
      fabric.crash(leader);
      await fabric.leader([behind]);
      for (const key of KEYS)
        assert.ok((await fabric.ask(behind, 'read', { key })).value === valueOf(key), key);
    });
  });
