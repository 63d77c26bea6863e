/**
 * Lease-lock in virtual time: its guarantees, and behaviour that looks wrong but is allowed.
 */
import assert from 'node:assert/strict';
import { LeaseLockService } from '../../../../targets/lease-lock/service.ts';
import leaseLock from '../../../../targets/lease-lock/target.ts';
import { simulated } from '../../../support/targets/simulated.ts';
import { endOf, StoryWorld, valueOf } from '../../../support/targets/story-world.ts';

describe('lease-lock', () => {
  let world: StoryWorld;
  beforeEach(async () => (world = await StoryWorld.up(leaseLock)));
  afterEach(() => world.stop());

  it('should grant a lock to one client at a time, in order, with increasing tokens', async () => {
    const [a, b, c] = [world.actor(), world.actor(), world.actor()];
    assert.equal(valueOf(await a('acquire'))['token'], 1);
    const waiting = [b('acquire'), c('acquire')] as const;
    await world.sleep(100);
    assert.equal(endOf(await a('release')), 'ok');
    assert.equal(valueOf(await waiting[0])['token'], 2);
    assert.equal(endOf(await b('release')), 'ok');
    assert.equal(valueOf(await waiting[1])['token'], 3);
    assert.deepEqual(await world.broken(), []);
  });

  it('should pass on a short lease at its end, although a long one was released before it', async () => {
    const ask = (path, owner, more = {}) =>
      world.cluster.call('n1', path, { key: 'x', owner, ...more }, 5000);
    await ask('acquire', 'long', { ttlMs: 60_000, waitMs: 0 });
    const waiting = ['short', 'last'].map((owner) => ask('acquire', owner, { ttlMs: 100, waitMs: 1000 }));
    await world.sleep(50);
    await ask('release', 'long');
    assert.deepEqual(
      (await Promise.all(waiting)).map(({ kind }) => kind),
      ['answer', 'answer'],
    );
  });

  it('should forget the tokens of old locks, and still never give a lower one', async () => {
    const plan = { nodes: ['n1', 'n2'], nodeModule: leaseLock.nodeModule, options: { maxFences: 2 } };
    await using nodes = await simulated(plan);
    const tokenOf = async (key) => {
      const { body } = await nodes.call('n1', 'acquire', { key, owner: 'me', ttlMs: 1000, waitMs: 0 }, 1000);
      await nodes.call('n1', 'release', { key, owner: 'me' }, 1000);
      return body.token;
    };
    const tokens = [];
    for (const key of 'aaabcd') tokens.push(await tokenOf(key));
    assert.deepEqual(tokens, [1, 2, 3, 1, 1, 4]);
    // The second start reads the journal that the first one has shortened.
    for (let starts = 0; starts < 2; starts++)
      await nodes.cluster.kill('n1').then(() => nodes.cluster.restart('n1'));
    assert.deepEqual([await tokenOf('c'), await tokenOf('a')], [2, 4]);
  });

  it('should pass on a lock when its lease ends, and refuse clients whose wait is over', async () => {
    const [a, b, c] = [world.actor(), world.actor(), world.actor()];
    await a('acquire');
    const granted = b('acquire');
    await world.sleep(20);
    const refused = c('acquire');
    const { token, untilMs } = valueOf(await granted);
    assert.equal(token, 2);
    // 1000 ms in line, counted from the request, and 1000 ms of lease.
    assert.ok(Number(untilMs) > 1900 && Number(untilMs) < 2000);
    assert.equal(endOf(await refused), 'fail: "held"');
    assert.equal(await world.verdict('mutual-exclusion'), true);
  });

  it("should end a lease in time after a wait in line, although the server's clock is 1% faster", async () => {
    const call = async () => ({ kind: 'answer', body: { token: 1, waitedMs: 1500 } });
    const service = new LeaseLockService({ nodes: ['n1', 'n2'], now: () => 0, call }, 500);
    const { validUntil } = (await service.acquire('x', 'me', 3000)).value;
    assert.ok(validUntil > 1950 && validUntil <= (1500 + 500) / 1.01, String(validUntil));
  });

  it('should renew a lease only for its holder, and only while it lasts', async () => {
    const [a, b] = [world.actor(), world.actor()];
    await a('acquire');
    await world.sleep(800);
    assert.ok(Number(valueOf(await a('renew'))['untilMs']) > 980);
    const next = b('acquire');
    await world.sleep(500);
    assert.equal(endOf(await world.actor()('renew')), 'fail: "not-held"');
    assert.equal(endOf(await next), 'ok');
    assert.equal(endOf(await a('renew')), 'fail: "not-held"');
    assert.deepEqual(await world.broken(), []);
  });

  it('should not let a late holder release the lock of its successor', async () => {
    const [a, b] = [world.actor(), world.actor()];
    await a('acquire');
    await b('acquire');
    assert.equal(endOf(await a('release')), 'fail: "not-held"');
    assert.equal(endOf(await b('release')), 'ok');
  });

  it('should keep tokens, and leases for their full length, after a restart', async () => {
    const [a, b] = [world.actor(), world.actor()];
    await a('acquire');
    await world.sleep(900);
    await world.restart('n1');
    const begun = world.cluster.time.now();
    assert.equal(valueOf(await b('acquire'))['token'], 2);
    assert.ok(world.cluster.time.now() - begun > 950e6);
    assert.deepEqual(await world.broken(), []);
  });

  it('should forget a released lock, also after a restart', async () => {
    const [a, b] = [world.actor(), world.actor()];
    await a('acquire');
    await a('release');
    await world.restart('n1');
    const begun = world.cluster.time.now();
    assert.equal(valueOf(await b('acquire'))['token'], 2);
    assert.ok(world.cluster.time.now() - begun < 100e6);
  });

  it('should wait for a server that is down, but not for ever', async () => {
    const [a, b] = [world.actor(), world.actor()];
    await world.cluster.kill('n1');
    const patient = a('acquire');
    await world.sleep(500);
    await world.cluster.restart('n1');
    assert.equal(endOf(await patient), 'ok');
    await world.cluster.kill('n1');
    assert.equal(endOf(await b('acquire')), 'fail: "n1 is down"');
  });

  it('should report the outcome of a lost request as unknown', async () => {
    const a = world.actor();
    await world.cluster.pause('n1');
    assert.equal(endOf(await a('acquire')), 'info: "no answer within 4000 ms"');
  });

  it('should refuse malformed requests, which have no effect', async () => {
    const ask = (path: string, body: Record<string, string>): Promise<unknown> =>
      world.cluster
        .call(path === 'write' ? 'n2' : 'n1', path, body, 1000)
        .then((reply) => 'error' in reply && reply.error);
    assert.equal(await ask('acquire', { key: 'x' }), 'bad-request: "owner" must be a string');
    assert.equal(
      await ask('acquire', { owner: 'a', ttlMs: '1' }),
      'bad-request: "ttlMs" must be a non-negative number',
    );
    assert.equal(
      await ask('write', { key: 'x' }),
      'unguarded: a write needs a token, or the version that it expects',
    );
  });
});

describe('lease-lock: behaviour that is allowed', () => {
  let world: StoryWorld;
  beforeEach(async () => (world = await StoryWorld.up(leaseLock)));
  afterEach(() => world.stop());

  it('should pass a run in which a paused holder works past its lease, if the resource is fenced', async () => {
    const [a, b] = [world.actor(), world.actor()];
    await a('acquire');
    const late = a('update', { think: 1.3 });
    await b('acquire');
    assert.equal(valueOf(await b('update', { think: 0 }))['version'], 1);
    assert.equal(endOf(await late), 'fail: "stale-token"');
    const { version } = valueOf(await b('read'));
    assert.equal(version, 1);
    for (const checker of ['mutual-exclusion', 'fencing', 'lost-update'])
      assert.equal(await world.verdict(checker), true);
  });

  it('should refuse a paused holder even if its successor has only read', async () => {
    const [a, b] = [world.actor(), world.actor()];
    await a('acquire');
    const late = a('update', { think: 1.2 });
    await b('acquire');
    const slow = b('update', { think: 0.5 });
    assert.equal(endOf(await late), 'fail: "stale-token"');
    assert.deepEqual(valueOf(await slow)['base'], 0);
    await b('read');
    assert.deepEqual(await world.broken(), []);
  });

  it('should let a holder write after its lease, as long as it has no successor', async () => {
    const a = world.actor();
    await a('acquire');
    assert.equal(valueOf(await a('update', { think: 1.5 }))['version'], 1);
    await a('read');
    assert.deepEqual(await world.broken(), []);
  });

  it('should pass a compare-and-set that mismatches', async () => {
    const [a, b] = [world.actor(), world.actor()];
    const slow = a('cas-update', { think: 0.5 });
    assert.equal(valueOf(await b('cas-update', { think: 0 }))['version'], 1);
    assert.equal(endOf(await slow), 'fail: "version-mismatch"');
    await b('read');
    assert.equal(await world.verdict('lost-update'), true);
  });

  it('should pass a write that timed out and appears later', async () => {
    const [a, b] = [world.actor(), world.actor()];
    await a('acquire');
    const write = a('update', { think: 0.1 });
    await world.sleep(60);
    await world.cluster.pause('n2');
    assert.match(endOf(await write), /^info/);
    await world.cluster.resume('n2');
    await world.sleep(100);
    await b('acquire');
    const { base, version } = valueOf(await b('update', { think: 0 }));
    assert.deepEqual([base, version], [1, 2]);
    const { value } = valueOf(await b('read'));
    assert.equal((value as unknown[]).length, 2);
    assert.deepEqual(await world.broken(), []);
  });
});
