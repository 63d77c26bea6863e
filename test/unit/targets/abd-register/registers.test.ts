/** Registers with three owners among five nodes: who is needed, what a crash leaves, and what is refused. */
import assert from 'node:assert/strict';
import { node as program } from '../../../../targets/abd-register/node.ts';
import { HashRing } from '../../../../targets/lib/rings/ring.ts';
import { disturb } from '../../../support/targets/disturb.ts';
import { Fabric } from '../../../support/targets/fabric.ts';
import { RegisterClients } from './clients.ts';

const key = 'x';
const owners = new HashRing(['n1', 'n2', 'n3', 'n4', 'n5']).ownersOf(JSON.stringify(key), 3);

describe('registers on majorities', () => {
  let fabric;
  const others = () => fabric.others(...owners);
  beforeEach(async () => (fabric = await Fabric.up({ nodes: 5, program })));

  it('should give every node the last value, and null before the first', async () => {
    assert.deepEqual(await fabric.ask('n1', 'read', { key }), { value: null });
    for (const value of [1, 2]) await fabric.ask(`n${value}`, 'write', { key, value });
    for (const node of fabric.ids) assert.deepEqual(await fabric.ask(node, 'read', { key }), { value: 2 });
  });

  it('should keep a key deleted although one owner missed the delete', async () => {
    await fabric.ask('n1', 'write', { key, value: 1 });
    await fabric.run(100);
    fabric.crash(owners[0]);
    await fabric.ask(owners[1], 'delete', { key });
    fabric.crash(owners[1]);
    await fabric.start(owners[0]);
    assert.deepEqual(await fabric.ask(owners[0], 'read', { key }), { value: null });
  });

  it('should need two of the three owners, and no other node', async () => {
    for (const node of [owners[0], others()[0]]) fabric.crash(node);
    const [, other] = others();
    await fabric.ask(other, 'write', { key, value: 1 });
    fabric.crash(owners[1]);
    await assert.rejects(fabric.ask(other, 'read', { key }), { name: 'Refusal', message: /too few owners/ });
    await assert.rejects(fabric.ask(other, 'write', { key, value: 2 }), { name: 'Refusal' });
    await fabric.start(owners[1]);
    assert.deepEqual(await fabric.ask(other, 'read', { key }), { value: 1 });
  });

  it('should not call a write refused once an owner may have stored it', async () => {
    fabric.intercept = (_from, _to, { request }) => request?.type !== 'keep';
    const written = fabric.call(others()[0], 'write', { key, value: 1 });
    await Promise.all([
      assert.rejects(written, { name: 'Error', message: /may or may not take effect/ }),
      fabric.run(4000),
    ]);
  });

  it('should keep what it acknowledged when all nodes lose power', async () => {
    await fabric.ask('n1', 'write', { key, value: 1 });
    for (const node of fabric.ids) fabric.crash(node);
    for (const node of fabric.ids) await fabric.start(node);
    assert.deepEqual(await fabric.ask('n1', 'read', { key }), { value: 1 });
  });

  it('should give each write a version of its own, also after a restart', async () => {
    const [node] = others();
    const versions = new Set();
    fabric.intercept = (_from, _to, { request }) => {
      if (request?.type === 'keep') versions.add(`${request.counter} ${request.write}`);
      return request?.type !== 'keep';
    };
    for (let life = 1; life <= 3; life++) {
      fabric.call(node, 'write', { key, value: life }).catch(() => undefined);
      await fabric.run(50);
      fabric.crash(node);
      await fabric.start(node);
    }
    assert.equal(versions.size, 3);
  });

  it('should refuse malformed requests, and ignore malformed messages', async () => {
    await fabric.ask('n1', 'write', { key, value: 1 });
    await assert.rejects(fabric.ask('n1', 'read', {}), { name: 'Refusal', message: /"key"/ });
    await assert.rejects(fabric.ask('n1', 'write', { value: 2 }), { name: 'Refusal', message: /"key"/ });
    await assert.rejects(fabric.ask('n1', 'write', { key }), { name: 'Refusal', message: /"value"/ });
    const name = JSON.stringify(key);
    const valid = { type: 'keep', key: name, counter: 9, write: 'n9/1/1', value: 2 };
    const send = async (request) => {
      for (const owner of owners) fabric.deliver(others()[0], owner, { id: 'test', request });
      await fabric.run(10);
      return (await fabric.ask('n1', 'read', { key })).value;
    };
    for (const field of ['type', 'key', 'counter', 'write']) {
      assert.equal(await send({ ...valid, [field]: null }), 1, field);
    }
    assert.equal(await send(valid), 2);
  });

  for (const seed of [1, 2, 3]) {
    it(`should be linearizable under random faults, with seed ${seed}`, async () => {
      fabric = await Fabric.up({ nodes: 5, program, seed });
      fabric.delay = [0.5, 20];
      const clients = new RegisterClients(fabric);
      const worked = clients.work(6, 8000);
      await disturb(fabric, 7000);
      await fabric.run(4000);
      await worked;
      await clients.assertLinearizable(100);
    });
  }
});
