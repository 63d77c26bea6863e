/** The store on the hash ring: members join, leave, die and return, and no value is lost. */
import assert from 'node:assert/strict';
import { setAssertionsFinder, NodeAssertions } from '../../../../harness/node/assertions.ts';
import { Replica } from '../../../../targets/abd-register/replica.ts';
import { Store } from '../../../../targets/hash-ring/store.ts';
import { PIECE_BYTES_MAX } from '../../../../targets/lib/sizes.ts';
import { HashRing } from '../../../../targets/lib/rings/ring.ts';
import { RegisterClients } from '../abd-register/clients.ts';
import { disturb } from '../../../support/targets/disturb.ts';
import { KEYS, RingWorld } from '../lib/rings/members.ts';

describe('store on a hash ring', () => {
  let world;
  let fabric;
  beforeEach(async () => {
    world = await RingWorld.up();
    ({ fabric } = world);
  });

  it('should give a newcomer its share of the keys, and move no others', async () => {
    await world.fill(1);
    await fabric.run(100);
    assert.equal(fabric.status('n6').keys, 0);
    await world.change('add', 'n6');
    await fabric.run(100);
    const ring = new HashRing(fabric.ids);
    const owners = KEYS.map((key) => ring.ownersOf(`${key}`, 3));
    const sharesOf = (node) => owners.filter((own) => own.includes(node)).length;
    for (const node of fabric.ids) assert.equal(fabric.status(node).keys, sharesOf(node), node);
    const moved = fabric.lines.filter(({ event }) => event === 'moved').map(({ fields }) => fields.keys);
    assert.deepEqual(moved, [sharesOf('n6')]);
    assert.deepEqual(await world.values(), [1]);
  });

  it('should ask all owners again after its rare path has left a write without a majority', async () => {
    const [first, second] = new HashRing(fabric.others('n6')).ownersOf('0', 3);
    const write = [first, 'write', { key: 0, value: 1 }];
    const assertions = new NodeAssertions({ log() {}, wall: () => 0 });
    assertions.isRare = (name) => name === 'leave out an owner';
    setAssertionsFinder(() => assertions);
    try {
      fabric.crash(second);
      await Promise.all([assert.rejects(fabric.call(...write), /too few owners/), fabric.run(4000)]);
      assert.deepEqual(await fabric.ask(...write), {});
    } finally {
      setAssertionsFinder(() => undefined);
    }
  });

  it('should not bring a deleted value back when its key moves', async () => {
    await world.fill(1);
    fabric.crash('n2');
    for (const key of KEYS) await fabric.ask('n1', 'delete', { key });
    await fabric.start('n2');
    await world.change('add', 'n6');
    await world.change('remove', 'n3');
    assert.deepEqual(await world.values('n2'), [null]);
  });

  it('should list keys in pages, and move large values a few at a time', async () => {
    const keys = Array.from({ length: 9000 }, (_, at) => JSON.stringify(`${at}`.padEnd(1000)));
    const sizes = [];
    const replica = new Replica({ append() {}, sync: async () => {}, replace: async () => {} });
    const value = (at) => (at < 3 ? 'x'.repeat(2e6) : at);
    keys.forEach((key, at) => replica.values.set(key, { counter: 1, write: 'w', value: value(at) }));
    const view = { epoch: 1, members: ['n1'], next: ['n2'] };
    const placement = {
      view,
      adopt: () => false,
      isMoving: () => true,
      ownersOf: () => [['n1'], ['n2']],
      mark: () => () => true,
      durable: async () => {},
    };
    const reads = [[]];
    const context = {
      id: 'n1',
      clock: { wall: () => 0 },
      random: { next: () => 0 },
      network: { receive() {} },
      log: { info() {} },
      failPoint: () => reads.push([]),
    };
    const store = new (class extends Store {
      async read(key) {
        reads.at(-1).push(key);
      }
      async answer(request) {
        const answer = await super.answer(request);
        sizes.push(JSON.stringify(answer).length);
        return answer;
      }
    })(context, replica, placement);
    assert.equal(await store.move(view), true);
    assert.deepEqual(reads.flat().sort(), keys.toSorted());
    assert.ok(sizes.length > 1 && Math.max(...sizes) < PIECE_BYTES_MAX + 100, sizes.join());
    for (const key of keys.slice(0, 3))
      assert.deepEqual(
        reads.find((batch) => batch.includes(key)),
        [key],
      );
  });

  it('should keep all values while every first member leaves, the leader included', async () => {
    await world.fill(1);
    await world.change('add', 'n6');
    for (let left = 6; left > 1; left--) {
      const leader = await fabric.leader();
      const gone = leader === 'n6' ? fabric.ids.find((node) => fabric.isUp(node)) : leader;
      await world.change('remove', gone);
      fabric.crash(gone);
      assert.deepEqual(await world.values('n6'), [1], `without ${gone}`);
    }
    assert.deepEqual(fabric.status('n6').view.members, ['n6']);
  });

  it('should replace a dead member, and then survive the death of another one', async () => {
    await world.fill(1);
    fabric.crash('n2');
    await world.change('add', 'n6');
    await world.change('remove', 'n2');
    fabric.crash('n3');
    assert.deepEqual(await world.values(), [1]);
    await world.fill(2);
  });

  it('should tell a node that returns with an old disk that it is no member', async () => {
    await world.fill(1);
    fabric.crash('n2');
    await world.change('remove', 'n2');
    await world.fill(2);
    await fabric.start('n2');
    assert.ok(fabric.status('n2').view.members.includes('n2'));
    assert.deepEqual(await world.values('n2'), [2]);
    assert.ok(!fabric.status('n2').view.members.includes('n2'));
  });

  it('should go on with reads and writes while the data cannot move, and then finish the change', async () => {
    await world.fill(1);
    await world.want('add', 'n6');
    await fabric.until(() => fabric.status('n1').view.next !== null, 5000, 'the change to begin');
    // Without two of its members, the ring cannot be sure of all keys.
    const leader = await fabric.leader();
    const [gone, other] = fabric.others(leader, 'n1', 'n6');
    fabric.isolate(gone);
    fabric.isolate(other);
    const free = KEYS.find((key) => {
      const groups = [fabric.others('n6'), fabric.ids].map((nodes) =>
        new HashRing(nodes).ownersOf(`${key}`, 3),
      );
      return groups.every((owners) => !owners.includes(gone) || !owners.includes(other));
    });
    await fabric.run(3000);
    assert.notEqual(fabric.status('n1').view.next, null);
    await fabric.ask('n1', 'write', { key: free, value: 2 });
    assert.deepEqual(await fabric.ask('n6', 'read', { key: free }), { value: 2 });
    fabric.heal();
    await world.settled();
    assert.deepEqual(fabric.status(await fabric.leader()).view.members, fabric.ids);
  });

  it('should finish a change that a dead leader has begun', async () => {
    await world.fill(1);
    await world.want('add', 'n6');
    const leader = await fabric.leader();
    await fabric.until(() => fabric.status(leader).view.next !== null, 5000, 'the change to begin');
    fabric.crash(leader);
    const next = await fabric.leader();
    await world.settled();
    assert.deepEqual(fabric.status(next).view.members, fabric.ids);
    assert.deepEqual(await world.values(next), [1]);
  });

  it('should carry out other changes while a newcomer is down', async () => {
    await world.fill(1);
    fabric.crash('n6');
    await world.want('add', 'n6');
    await world.want('remove', 'n2');
    const leader = await fabric.leader();
    const others = fabric.others('n2', 'n6');
    await fabric.until(() => String(fabric.status(leader).members) === String(others), 3000, 'n2 to leave');
    assert.equal(fabric.status(leader).wanted.includes('n6'), true);
    await fabric.start('n6');
    await world.settled();
    assert.deepEqual(fabric.status(await fabric.leader()).members, [...others, 'n6']);
  });

  it('should ignore requests with an old view or none, and tell the sender the new one', async () => {
    const first = fabric.status('n1').view;
    await world.change('add', 'n6');
    await fabric.run(100);
    const { view } = fabric.status('n1');
    const answers = [];
    fabric.intercept = (from, _to, { body }) => body?.id !== 'test' || answers.push([from, body.answer]);
    const send = async (fields) => {
      const request = { type: 'keep', key: '1', counter: 9, write: 'n9/1/1', value: 2, ...fields };
      const owners = new HashRing(fabric.ids).ownersOf('1', 3);
      for (const owner of owners) {
        const [sender] = fabric.others(owner);
        fabric.deliver(sender, owner, { service: 'store', body: { id: 'test', request } });
      }
      await fabric.run(10);
      const told = answers.splice(0).map(([, answer]) => answer);
      return { told, value: (await fabric.ask('n1', 'read', { key: 1 })).value };
    };
    assert.deepEqual(await send({}), { told: [], value: null });
    assert.deepEqual(await send({ view: { ...view, members: 'n1' } }), { told: [], value: null });
    assert.deepEqual(await send({ view: first }), { told: Array(3).fill({ newer: view }), value: null });
    assert.deepEqual(await send({ view }), { told: [{}, {}, {}], value: 2 });
  });

  it('should refuse changes that make no sense', async () => {
    const leader = await fabric.leader();
    const refused = (body, message) =>
      assert.rejects(fabric.ask(leader, 'members', body), { name: 'Refusal', message });
    await refused({}, /expected/);
    await refused({ add: 'n7' }, /of n1, n2, n3, n4, n5, n6/);
    const [other] = fabric.others(leader);
    await assert.rejects(fabric.ask(other, 'members', { add: 'n6' }), { message: 'not-leader' });
    assert.deepEqual(fabric.status(leader).wanted, fabric.others('n6'));
    assert.deepEqual((await fabric.ask(leader, 'members', { add: 'n6' })).wanted, fabric.ids);
    for (const node of fabric.others(leader)) await fabric.ask(leader, 'members', { remove: node });
    await refused({ remove: leader }, /last member/);
  });

  for (const seed of [1, 2, 3]) {
    it(`should be linearizable while members change under random faults, with seed ${seed}`, async () => {
      ({ fabric } = await RingWorld.up(undefined, { seed }));
      fabric.delay = [0.5, 20];
      const clients = new RegisterClients(fabric);
      const random = fabric.random.fork('members');
      const change = () => {
        const [leader] = fabric.leaders();
        const body = { [random.pick(['add', 'remove'])]: random.pick(fabric.ids) };
        if (leader !== undefined) fabric.call(leader, 'members', body).catch(() => undefined);
        fabric.after(random.between(0, 1500), change);
      };
      change();
      const worked = clients.work(6, 8000);
      await disturb(fabric, 7000);
      await fabric.run(4000);
      await worked;
      await clients.assertLinearizable(100);
      const views = new Set(
        fabric.lines.filter(({ event }) => event === 'view-adopted').map(({ fields }) => fields.epoch),
      );
      assert.ok(views.size > 3, `${views.size} views`);
    });
  }
});
