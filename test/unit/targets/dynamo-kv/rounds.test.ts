/** What rounds of transfers achieve: keys move to new owners, and tombstones and old dots are forgotten safely. */
import assert from 'node:assert/strict';
import { node as program } from '../../../../targets/dynamo-kv/node.ts';
import { Fabric } from '../../../support/targets/fabric.ts';
import { keyOf } from './keys.ts';

const key = keyOf('n1', 'n2', 'n3');
const LIMIT_MS = 20_000;
/** Long enough for twice the rounds that forget a tombstone. */
const LONG_MS = 5000;

describe('rounds of dynamo-kv', () => {
  let fabric: Fabric;
  const up = async (spares = 0, options = {}) =>
    (fabric = await Fabric.up({ nodes: 5 + spares, spares, program, options: { forgetAt: 1, ...options } }));
  const ask = (node: string, f: string, body = {}) => fabric.ask(node, f, { key, ...body });
  const live = (): string[] => fabric.ids.filter((id) => fabric.isUp(id));
  const total = (field: string): number =>
    live().reduce((sum, id) => sum + Number(fabric.status(id)[field]), 0);
  const forgotten = () => fabric.until(() => total('keys') === 0, LIMIT_MS, 'no keys');
  const change = async (body): Promise<void> => {
    const { epoch } = await ask('n1', 'members', body);
    const isOver = (id: string): boolean => fabric.status(id).epoch === epoch && !fabric.status(id).pending;
    await fabric.until(() => live().every(isOver), LIMIT_MS, 'the change');
  };
  const remove = async (): Promise<void> => void (await ask('n1', 'delete', await ask('n1', 'read')));

  it('should keep a tombstone while an owner is down, and forget it afterwards', async () => {
    await up();
    await ask('n1', 'write', { value: 1 });
    await fabric.run(100);
    fabric.crash('n3');
    await remove();
    await fabric.run(LONG_MS);
    assert.equal(total('tombstones'), 2);
    await fabric.start('n3');
    await forgotten();
    assert.deepEqual((await ask('n3', 'read')).values, []);
  });

  it('should not take a deleted value from a removed node that returns, and keep the other values', async () => {
    await up();
    const other = keyOf('n1', 'n3', 'n4');
    for (const each of [key, other]) await ask('n1', 'write', { key: each, value: 1 });
    await fabric.run(100);
    fabric.crash('n3');
    await change({ remove: 'n3' });
    await remove();
    await fabric.until(() => total('keys') === 3, LIMIT_MS, 'only the other key');
    await fabric.start('n3');
    assert.equal(fabric.status('n3').keys, 2);
    await change({ add: 'n3' });
    assert.deepEqual((await ask('n3', 'read')).values, []);
    assert.equal((await ask('n3', 'copy', { key: other })).versions.length, 1);
    assert.equal(total('keys'), 3);
  });

  it('should reject a late copy of a write whose tombstone is forgotten', async () => {
    await up();
    const late = [];
    fabric.intercept = (from, to, message) => late.push([from, to, message]) > 0;
    await ask('n1', 'write', { value: 1 });
    await fabric.run(100);
    const writes = late.filter(([, , { request }]) => request?.versions?.length === 1);
    assert.ok(writes.length >= 2);
    await remove();
    await forgotten();
    // The next messages of n1 are replaced by the old ones.
    const [[, , write]] = writes;
    let replayed = 0;
    fabric.intercept = (from, _to, message) => {
      if (from === 'n1' && 'request' in message && replayed++ < 8) Object.assign(message, write);
      return true;
    };
    await fabric.until(() => replayed > 8, LIMIT_MS, 'the late messages');
    await fabric.run(100);
    assert.equal(total('keys'), 0);
  });

  it('should keep the context of a client short that never reads', async () => {
    await up();
    const contexts = [null, null];
    let longest = 0;
    for (let value = 0; value < 600; value++) {
      const { context } = await ask('n1', 'write', { value, context: contexts[value % 2] });
      contexts[value % 2] = context;
      longest = Math.max(longest, Object.values(context.seen).flat().length);
      await fabric.run(20);
    }
    // Each of a client's 300 writes leaves a gap.
    assert.ok(longest > 64 && longest < 150, `${longest} ranges`);
    assert.deepEqual((await ask('n2', 'read')).values, [598, 599]);
  });

  it('should move each key to its new owners, even with one copy', async () => {
    await up(1, { n: 1, r: 1, w: 1 });
    const keys = Array.from({ length: 60 }, (_, index) => index);
    for (const each of keys) await ask('n1', 'write', { key: each, value: each });
    await change({ add: 'n6' });
    assert.ok(Number(fabric.status('n6').keys) > 0);
    await change({ remove: 'n2' });
    fabric.crash('n2');
    assert.equal(total('keys'), keys.length);
    for (const each of keys) assert.deepEqual((await ask('n6', 'read', { key: each })).values, [each]);
  });

  it('should not let a node add itself, because the rounds go on without it while it is cut off', async () => {
    await up(1, { n: 1, r: 1, w: 1, sloppy: true });
    fabric.isolate('n6');
    await assert.rejects(ask('n6', 'members', { add: 'n6' }), /n6 is no member; ask one of n1, n2/);
    await assert.rejects(ask('n6', 'write', { value: 1 }), /fewer than 1 nodes/);
  });

  it('should keep the only copies of a node that is added again and cut off', async () => {
    await up(0, { n: 1, r: 1, w: 1, sloppy: true });
    await change({ remove: 'n2' });
    await ask('n1', 'members', { add: 'n2' });
    await fabric.until(() => fabric.status('n2').epoch === 2, LIMIT_MS, 'the gossip');
    fabric.isolate('n2');
    await ask('n2', 'write', { value: 1 });
    // This tombstone asks for rounds.
    const { context } = await ask('n1', 'write', { key: 'other', value: 1 });
    await ask('n1', 'delete', { key: 'other', context });
    await fabric.run(LONG_MS / 2);
    fabric.heal();
    await fabric.until(() => !fabric.status('n1').pending, LIMIT_MS, 'the change');
    assert.deepEqual((await ask('n1', 'read')).values, [1]);
  });

  it('should let any node add a member when two have removed each other', async () => {
    fabric = await Fabric.up({ nodes: 2, program, options: { n: 1, r: 1, w: 1 } });
    await ask('n1', 'write', { value: 1 });
    fabric.isolate('n1');
    await ask('n1', 'members', { remove: 'n2' });
    await ask('n2', 'members', { remove: 'n1' });
    fabric.heal();
    await fabric.until(() => fabric.status('n1').epoch === 2, LIMIT_MS, 'the gossip');
    await change({ add: 'n1' });
    assert.deepEqual((await ask('n1', 'read')).values, [1]);
  });

  it('should refuse strict requests, and only these, while a change is pending', async () => {
    await up(1);
    fabric.crash('n5');
    await ask('n1', 'members', { add: 'n6' });
    await fabric.run(1000);
    await assert.rejects(ask('n1', 'write', { value: 1 }), /keys are moving/);
    await ask('n1', 'write', { value: 2, strict: false });
    await change({ remove: 'n5' });
    assert.deepEqual((await ask('n1', 'read')).values, [2]);
  });

  it('should not count the copy of a removed node, which may be shut down, for a write', async () => {
    await up(0, { sloppy: true });
    fabric.isolate('n3');
    await ask('n1', 'members', { remove: 'n3' });
    await fabric.until(() => !fabric.status('n2').pending, LIMIT_MS, 'the change');
    fabric.heal();
    fabric.partition(['n3'], ['n1', 'n4', 'n5']);
    await assert.rejects(ask('n3', 'write', { value: 1 }), /fewer than 2 nodes/);
    fabric.heal();
    await ask('n3', 'write', { value: 2 });
  });

  it('should give a hint to all owners during a change, because its other copy may leave', async () => {
    await up(0, { sloppy: true });
    // Only n3 and the hint of one other node get the write.
    fabric.intercept = (_from, _to, { request }) => request === undefined || request.for === 'n1';
    await ask('n3', 'write', { value: 1 });
    fabric.crash('n3');
    // The hint stays where it is until the owners have compared their keys.
    fabric.intercept = (_from, _to, { request }) => request?.f !== 'exchange';
    await ask('n1', 'members', { remove: 'n3' });
    await fabric.run(200);
    fabric.intercept = (_from, _to, { request }) => request?.f !== 'compare';
    await fabric.until(() => !fabric.status('n1').pending, LIMIT_MS, 'the change');
    assert.equal(total('keys'), 3);
  });

  it('should not forget a change in a crash after it has let another node compare keys', async () => {
    await up(1);
    fabric.delay = [0, 0];
    fabric.intercept = (from, _to, { request, answer }) => {
      if (from === 'n2' && answer?.view.changes.n6 === 1 && fabric.isUp('n2')) fabric.crash('n2');
      return request?.f !== 'gossip';
    };
    await ask('n1', 'members', { add: 'n6' });
    await fabric.until(() => !fabric.isUp('n2'), LIMIT_MS, 'the comparison');
    fabric.isolate('n2');
    await fabric.start('n2');
    // Otherwise it would confirm strict writes for the old owners, which the new ones never fetch.
    assert.equal(fabric.status('n2').pending, true);
  });

  it('should not go on without both nodes that may have confirmed a write', async () => {
    await up();
    for (const node of ['n2', 'n3']) fabric.crash(node);
    for (const node of ['n2', 'n3']) await ask('n1', 'members', { remove: node });
    await fabric.run(2000);
    assert.deepEqual(fabric.status('n1').leaving, ['n2', 'n3']);
    await fabric.start('n2');
    await change({ remove: 'n4' });
    await assert.rejects(ask('n1', 'members', { remove: 'n5' }), /a quorum needs 2 members/);
  });
});
