/** The correct load balancer, one property at a time. */
import assert from 'node:assert/strict';
import { large } from '../../../../targets/lib/large-values.ts';
import { VALUE_BYTES_MAX } from '../../../../targets/lib/sizes.ts';
import { endOf, valueOf } from '../../../support/targets/story-world.ts';
import { ask, askForMany, askTogether, awaitLeave, up } from './stories.ts';

const backendsOf = (completions) => completions.map((completion) => valueOf(completion).backend);

describe('load balancer', () => {
  let world;
  beforeEach(async () => (world = await up()));
  afterEach(async () => {
    assert.deepEqual(await world.broken(), []);
    await world.stop();
  });

  it('should send a key to the same backend through both balancers, while that has room', async () => {
    const [a, b] = [world.actor(), world.actor()];
    const served = [];
    for (const client of [a, b, a, b]) served.push(await client('request', 'x'));
    assert.equal(new Set(backendsOf(served)).size, 1);
    assert.deepEqual(
      served.map((completion) => valueOf(completion).cached),
      [false, true, true, true],
    );
    assert.deepEqual(new Set(served.map(({ node }) => node)), new Set(['n1', 'n2']));
  });

  it('should not answer a change of members with a later list, which is not on disk yet', async () => {
    const remove = (node) => world.cluster.call('n1', 'members', { remove: node }, 1000);
    // The change is made already, so this request only waits for the sync of the first one.
    const replies = [
      remove('n3'),
      world.sleep(1).then(() => remove('n3')),
      world.sleep(2).then(() => remove('n4')),
    ];
    const [first, second, third] = (await Promise.all(replies)).map(({ body }) => body.backends);
    assert.deepEqual(second, ['n4', 'n5']);
    assert.deepEqual([first, third], [['n5'], ['n5']]);
  });

  it('should pass the largest body on and back, and refuse a larger one, and a second one in progress', async () => {
    const send = (body) => ask(world, 'n1', 'request', { key: 'x', body });
    const body = large(1, VALUE_BYTES_MAX - 2);
    assert.equal((await world.actor()('send', body)).value, body);
    assert.equal(await world.verdict('own-answer'), true);
    assert.match(await send('x'.repeat(VALUE_BYTES_MAX - 1)), /"body" must have at most 2097152 bytes/);
    const both = await Promise.all(['a', 'b'].map((letter) => send(letter.repeat(VALUE_BYTES_MAX - 2))));
    assert.deepEqual(both.map((reply) => reply.body?.length ?? reply.slice(0, 4)).sort(), [
      VALUE_BYTES_MAX - 2,
      'busy',
    ]);
  });

  it('should let a backend forget the key that it used least recently', async () => {
    for (const remove of ['n4', 'n5']) await ask(world, 'n1', 'members', { remove });
    await awaitLeave(world, 'n5');
    const isCached = async (key) => (await ask(world, 'n1', 'request', { key })).cached;
    for (const key of ['kept', 'old', 'kept']) await isCached(key);
    await askForMany(world, 99);
    assert.deepEqual([await isCached('kept'), await isCached('old')], [true, false]);
  });

  it('should spread the requests for a hot key over all backends', async () => {
    const counts = Map.groupBy(backendsOf(await askTogether(world, 18)), (backend) => backend);
    assert.equal(counts.size, 3);
    // Each balancer has 9 requests, and gives a backend at most 4 of them.
    for (const [backend, { length }] of counts) assert.ok(length <= 8, `${backend} got ${length}`);
  });

  it('should send the requests of a dead backend to others', async () => {
    const requests = askTogether(world, 12);
    await world.sleep(5);
    await world.cluster.kill('n3');
    const served = await requests;
    assert.deepEqual([...new Set(backendsOf(served))].sort(), ['n4', 'n5']);
  });

  it('should use a backend again when it is back', async () => {
    await world.cluster.kill('n3');
    await world.sleep(1000);
    assert.ok(!backendsOf(await askTogether(world, 12)).includes('n3'));
    await world.cluster.restart('n3');
    await world.sleep(1000);
    assert.ok(backendsOf(await askTogether(world, 12)).includes('n3'));
  });

  it('should let a backend leave only when it has finished its requests, and send it no new ones', async () => {
    const requests = askForMany(world, 12);
    await world.sleep(10);
    await ask(world, 'n1', 'members', { remove: 'n4' });
    await awaitLeave(world, 'n4');
    await world.cluster.kill('n4');
    const served = backendsOf(await requests);
    assert.ok(served.includes('n4'));
    assert.ok(!backendsOf(await askForMany(world, 12)).includes('n4'));
    await world.cluster.restart('n4');
    await ask(world, 'n1', 'members', { add: 'n4' });
    await world.sleep(500);
    assert.ok(backendsOf(await askForMany(world, 12)).includes('n4'));
  });

  it('should keep a leaving backend as long as a balancer is down, and remember it through a crash', async () => {
    await world.cluster.kill('n2');
    await ask(world, 'n1', 'members', { remove: 'n4' });
    await world.sleep(1000);
    await world.restart('n1');
    const { members } = await ask(world, 'n1', '_/status', {});
    assert.deepEqual([members.backends, members.leaving], [['n3', 'n5'], ['n4']]);
    await world.cluster.restart('n2');
    await awaitLeave(world, 'n4');
  });

  it('should go on without one of the balancers', async () => {
    for (const balancer of ['n1', 'n2']) {
      await world.cluster.kill(balancer);
      for (const served of await askTogether(world, 2)) assert.equal(endOf(served), 'ok');
      await world.cluster.restart(balancer);
    }
  });

  it('should refuse a request without any backend, and say so', async () => {
    for (const backend of ['n3', 'n4', 'n5']) await world.cluster.kill(backend);
    await world.sleep(1000);
    assert.equal(await ask(world, 'n1', 'request', { key: 'x' }), 'no backend is up');
  });

  it('should refuse malformed and misdirected requests, and change nothing', async () => {
    const before = await ask(world, 'n1', '_/status', {});
    const refusals = [
      ['n1', 'request', {}, 'bad-request: "key" must be a string'],
      ['n3', 'request', { key: 'x' }, 'n3 is a backend: send the request to a load balancer, n1 or n2'],
      ['n1', 'members', {}, 'bad-request: one of "add" and "remove" must name a node'],
      [
        'n1',
        'members',
        { add: 'n3', remove: 'n4' },
        'bad-request: one of "add" and "remove" must name a node',
      ],
      ['n1', 'members', { add: 'n9' }, 'unknown node: n9'],
      ['n1', 'members', { remove: 'n2' }, 'n2 is a balancer, and always a member'],
      ['n2', 'members', { remove: 'n4' }, 'n1 changes the members'],
    ];
    for (const [node, path, body, reason] of refusals)
      assert.equal(await ask(world, node, path, body), reason);
    assert.deepEqual(await ask(world, 'n1', '_/status', {}), before);
  });

  it('should refuse to remove the last backend', async () => {
    await ask(world, 'n1', 'members', { remove: 'n3' });
    await ask(world, 'n1', 'members', { remove: 'n4' });
    assert.equal(await ask(world, 'n1', 'members', { remove: 'n5' }), 'n5 is the last backend');
    assert.equal(endOf(await world.actor()('request', 'x')), 'ok');
  });
});
