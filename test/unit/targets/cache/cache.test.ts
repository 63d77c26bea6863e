/** The correct cache, one property at a time. */
import assert from 'node:assert/strict';
import { large } from '../../../../targets/lib/large-values.ts';
import { VALUE_BYTES_MAX } from '../../../../targets/lib/sizes.ts';
import { endOf, type StoryWorld } from '../../../support/targets/story-world.ts';
import { answer, ask, QUIET_MS, serverOf, STORE, up } from './world.ts';

/** Number of reads that the store has answered. */
async function storeReads(world: StoryWorld): Promise<number> {
  return Number((await answer(world, STORE, '_/status'))['reads']);
}

describe('cache', () => {
  let world: StoryWorld;
  beforeEach(async () => (world = await up()));
  afterEach(async () => {
    assert.deepEqual(await world.broken(), []);
    await world.stop();
  });

  it('should answer from the cache until the value is replaced', async () => {
    const [a, b] = [world.actor(), world.actor()];
    await a('write', 1);
    assert.deepEqual(await b('read'), { type: 'ok', value: 1, node: STORE });
    assert.deepEqual(await b('read'), { type: 'ok', value: 1, node: serverOf(world) });
    await a('write', 2);
    await world.sleep(100);
    assert.deepEqual(await b('read'), { type: 'ok', value: 2, node: STORE });
  });

  it('should have the value of a write through the cache at once, and keep it', async () => {
    const [a, b] = [world.actor(), world.actor()];
    assert.equal(endOf(await b('write', 1)), 'ok');
    assert.deepEqual(await a('read'), { type: 'ok', value: 1, node: serverOf(world) });
    await world.sleep(QUIET_MS);
    assert.deepEqual(await a('read'), { type: 'ok', value: 1, node: serverOf(world) });
  });

  it('should keep acknowledged writes of both kinds though all nodes die', async () => {
    const [a, b] = [world.actor(), world.actor()];
    await a('write', 1, 'aside');
    await b('write', 2, 'through');
    await world.restart(...world.cluster.nodes);
    assert.equal((await a('read', null, 'aside')).value, 1);
    assert.equal((await a('read', null, 'through')).value, 2);
  });

  it('should read the store once for many clients that miss the same key', async () => {
    const clients = Array.from({ length: 20 }, () => world.actor());
    await clients[0]('write', 1);
    // The invalidation would void the first token.
    await world.sleep(100);
    const before = await storeReads(world);
    const reads = await Promise.all(clients.map((client) => client('read')));
    assert.deepEqual(new Set(reads.map(({ value }) => value)), new Set([1]));
    assert.equal((await storeReads(world)) - before, 1);
  });

  it('should read the store while the cache server is down, and refuse to write through it', async () => {
    const [a, b] = [world.actor(), world.actor()];
    await a('write', 1);
    await world.cluster.kill(serverOf(world));
    assert.deepEqual(await b('read'), { type: 'ok', value: 1, node: STORE });
    assert.match(endOf(await b('write', 2)), /^fail/);
    assert.equal(endOf(await a('write', 3)), 'ok');
  });

  it('should not use its values after a pause, but read the store', async () => {
    const [a, b] = [world.actor(), world.actor()];
    await a('write', 1);
    await b('read');
    await world.cluster.pause(serverOf(world));
    await a('write', 2);
    await world.sleep(QUIET_MS);
    const read = b('read');
    await world.sleep(10);
    await world.cluster.resume(serverOf(world));
    assert.equal((await read).value, 2);
  });

  it('should repeat an invalidation until the cache server has heard of it, even if the store dies', async () => {
    const [a, b] = [world.actor(), world.actor()];
    const server = serverOf(world);
    await a('write', 1);
    await b('read');
    const links = [{ from: STORE, to: server }];
    await world.cluster.links.cut(links);
    await a('write', 2);
    await world.restart(STORE);
    await world.cluster.links.heal(links);
    await world.sleep(QUIET_MS);
    assert.equal((await b('read')).value, 2);
  });

  it('should not let a late copy of a write through the cache replace a later write', async () => {
    const [a, b] = [world.actor(), world.actor()];
    const server = serverOf(world);
    // Every message to the store arrives twice, and half of them late.
    const shape = { duplicate: 1, reorder: { share: 0.5, byMs: 300 } };
    await world.cluster.links.shape([{ from: server, to: STORE }], shape);
    for (let value = 1; value < 20; value += 2) {
      assert.equal(endOf(await b('write', value)), 'ok');
      assert.equal(endOf(await a('write', value + 1)), 'ok');
      await world.sleep(400);
      assert.equal((await answer(world, STORE, 'read'))['value'], value + 1);
    }
  });

  it('should not let a late copy of a write bring back a deleted key', async () => {
    const [a, b] = [world.actor(), world.actor()];
    const links = [{ from: serverOf(world), to: STORE }];
    // The first message is late, so the server sends the write again.
    await world.cluster.links.shape(links, { delayMs: 1000 });
    const written = b('write', 1);
    await world.sleep(50);
    await world.cluster.links.shape(links, {});
    assert.equal(endOf(await written), 'ok');
    await a('delete');
    await world.sleep(QUIET_MS);
    assert.equal((await b('read')).value, null);
    assert.equal((await answer(world, STORE, '_/status'))['keys'], 0);
  });

  for (const [what, others] of [
    ['that the store restarts twice', 0],
    ['more changes than the store remembers', 20],
  ] as const) {
    it(`should drop a deleted value, though its server misses ${what}`, async () => {
      const [a, b] = [world.actor(), world.actor()];
      await b('write', 1);
      await world.sleep(100);
      const links = [{ from: serverOf(world), to: STORE }];
      await world.cluster.links.cut(links);
      await a('delete');
      for (let key = 0; key < others; key++) await a('write', 1, key);
      // The second start reads a log without the delete.
      for (let turn = 0; turn < 2; turn++) await world.restart(STORE);
      await world.cluster.links.heal(links);
      await world.sleep(2 * QUIET_MS);
      assert.equal((await b('read')).value, null);
    });
  }

  it('should not serve an old value when a key returns to its server', async () => {
    const [, b] = [world.actor(), world.actor()];
    const server = serverOf(world);
    await b('write', 1);
    await answer(world, STORE, 'members', { remove: server });
    await world.sleep(100);
    assert.notEqual((await b('write', 2)).node, server);
    await world.restart(STORE);
    await world.sleep(QUIET_MS);
    assert.notEqual((await b('read')).node, server);
    await answer(world, STORE, 'members', { add: server });
    await world.sleep(QUIET_MS);
    assert.deepEqual(await b('read'), { type: 'ok', value: 2, node: STORE });
    assert.deepEqual(await b('read'), { type: 'ok', value: 2, node: server });
  });

  it('should cache the largest value, and refuse a larger one, and a second one in progress', async () => {
    const [a, b, , d] = Array.from({ length: 4 }, () => world.actor());
    const [one, two] = [1, 2].map((id) => large(id, VALUE_BYTES_MAX - 2));
    for (const writer of [a, b]) {
      assert.match(endOf(await writer('write', large(0, VALUE_BYTES_MAX - 1))), /^fail.*at most 2097152/);
    }
    const [first, second] = await Promise.all([b('write', one), d('write', two)]);
    assert.equal(endOf(first), 'ok');
    assert.match(endOf(second), /^fail.*busy/);
    await a('write', two);
    await world.sleep(100);
    assert.deepEqual(await a('read'), { type: 'ok', value: two, node: STORE });
    assert.deepEqual(await a('read'), { type: 'ok', value: two, node: serverOf(world) });
  });
});

describe('requests to the cache', () => {
  const row = { value: 1, version: 1 };

  it('should be refused if they are malformed, and change nothing', async () => {
    const world = await up();
    const server = serverOf(world);
    const { token } = await answer(world, server, 'get');
    const bad: readonly (readonly [node: string, path: string, body: object, why: RegExp])[] = [
      [STORE, 'read', {}, /"key" is missing/],
      [STORE, 'write', { key: 'x' }, /"value" is missing/],
      [STORE, 'write', { key: 'x', value: 1, ttlMs: 5 }, /"ttlMs" is only for cached values/],
      [STORE, 'delete', {}, /"key" is missing/],
      [STORE, 'members', { add: 7 }, /must name a node/],
      [STORE, 'members', { remove: STORE }, /n1 is the store/],
      [server, 'write', { key: 'x', value: 1, ttlMs: -1 }, /"ttlMs" must be a non-negative number/],
      [server, 'fill', { key: 'x', token, row, ttlMs: '5' }, /"ttlMs" must be a non-negative number/],
      [server, 'get', {}, /"key" is missing/],
      [server, 'write', { key: 'x' }, /"value" is missing/],
      [server, 'fill', { key: 'x', row }, /"token" is missing/],
      [server, 'fill', { key: 'x', row, token: 7 }, /"token" must be a string/],
      [server, 'fill', { key: 'x', token }, /"row" is missing/],
      [server, 'fill', { key: 'x', token, row: { value: 1 } }, /"row" must have a "value" and a "version"/],
      [server, 'fill', { key: 'x', token, row: { value: 1, version: -1 } }, /"row" must have/],
      [server, 'fill', { key: 'x', token, row: { version: 1 } }, /"row" must have/],
    ];
    for (const [node, path, body, why] of bad) {
      const reply = await ask(world, node, path, body);
      assert.match(reply.kind === 'refused' ? reply.error : reply.kind, why);
    }
    assert.deepEqual(await answer(world, STORE, 'read'), { value: null, version: 0 });
    assert.deepEqual(await answer(world, server, 'fill', { token, row }), { taken: true });
    await world.stop();
  });

  it('should not remove the last cache server', async () => {
    const world = await up();
    for (const remove of ['n2', 'n3', 'n4']) await answer(world, STORE, 'members', { remove });
    assert.equal((await ask(world, STORE, 'members', { remove: 'n5' })).error, 'n5 is the last cache server');
    await world.stop();
  });

  it('should be refused by a cache server that does not have the key, with the name of the right one', async () => {
    const world = await up();
    const server = serverOf(world);
    const other = world.cluster.nodes.find((node) => ![STORE, server].includes(node));
    for (const path of ['get', 'fill', 'write']) {
      const reply = await ask(world, other, path, { key: 'x', value: 1, token: '1/1', row });
      assert.match(
        reply.kind === 'refused' ? reply.error : reply.kind,
        new RegExp(`misdirected: key "x" belongs to ${server}`),
      );
    }
    assert.equal((await ask(world, server, 'write', { key: 'x', value: 1 })).kind, 'answer');
    await world.stop();
  });
});
