/** What `splitbrain/primitives` adds to the targets: nodes inside a program, and locks that renew themselves. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import {
  acquireLock,
  connectSagas,
  sagaNode,
  startCluster,
  startNode,
} from '../../../harness/api/primitives.ts';
import { connect } from '../../../harness/client/connection.ts';
import { temporaryDirectory } from '../../support/e2e/cli.ts';

describe('a cluster inside a program', () => {
  const ask = ({ addresses }, request, body) => connect(addresses).call('n1', request, body, 30_000);

  it('should keep its data only if it is given a directory', async () => {
    const folder = temporaryDirectory();
    const found = [];
    for (const directory of [folder.path, folder.path, undefined]) {
      const cluster = await startCluster('abd-register', { nodes: 1, directory });
      found.push((await ask(cluster, 'read', { key: 1 })).body);
      await ask(cluster, 'write', { key: 1, value: 2 });
      await cluster.stop();
      assert.notEqual((await ask(cluster, 'read', { key: 1 })).kind, 'answer');
    }
    folder.remove();
    assert.deepEqual(found, [{ value: null }, { value: 2 }, { value: null }]);
  });

  it('should name a wrong option, and a target that needs processes', async () => {
    await assert.rejects(startCluster('raft', { options: { maxBatch: 0 } }), /option "maxBatch" is 0/);
    await assert.rejects(startCluster('raft', { nodes: 0 }), /nodes: expected a number from 1/);
    await assert.rejects(startCluster({ commands: {} }), /expected a node program, such as raftNode/);
    assert.throws(() => connectSagas(null), /expected the nodes' addresses/);
    await assert.rejects(startCluster('scheduler'), /needs a process of its own/);
  });

  it('should refuse a client port that its address could not name', async () => {
    await assert.rejects(
      startNode({ start() {} }, { id: 'n1', nodes: { n1: '' }, clientPort: 0 }),
      /clientPort: expected/,
    );
  });

  it('should run a saga as it was given, and without a time limit', async () => {
    const run = async (input) => input;
    const cluster = await startCluster(sagaNode({ echo: { run, compensate: run } }), { nodes: 1 });
    const saga = { id: 'a', plan: { step: 'echo', input: 1 } };
    const running = connectSagas(cluster.addresses).run(saga, Infinity);
    saga.id = 'b';
    saga.plan.input = 2;
    assert.deepEqual((await running.finally(cluster.stop)).results, { echo: 1 });
  });

  it('should grant a free lock to a client that does not wait, although a real clock moves', async () => {
    const cluster = await startCluster('lease-lock');
    const reply = await ask(cluster, 'acquire', { key: 1, owner: 'me', ttlMs: 1000, waitMs: 0 });
    await cluster.stop();
    assert.deepEqual(reply, { kind: 'answer', body: { token: 1, waitedMs: 0 } });
  });
});

describe('acquireLock', () => {
  let cluster;
  afterEach(() => cluster?.stop());

  for (const service of ['lease-lock', 'redlock', 'coordination'])
    it(`should give a lock of ${service} to one holder after another`, async () => {
      cluster = await startCluster(service);
      const settings = { service, addresses: cluster.addresses, ttlMs: 60_000, waitMs: 100_000 };
      const longest = 'b'.repeat(service === 'coordination' ? 917 : 1022);
      await assert.rejects(acquireLock(`${longest}b`, settings), /name: expected at most/);
      const first = await acquireLock('a', settings);
      const [other] = await Promise.all([
        acquireLock(longest, settings),
        assert.rejects(acquireLock('a', { ...settings, waitMs: 0 }), /the lock "a" was not granted/),
      ]);
      assert.equal(first.signal.aborted, false);
      await Promise.all([first.release(), other.release()]);
      const second = await acquireLock('a', settings);
      await second.release();
      assert.ok(second.token > first.token && first.signal.aborted);
    });

  it('should renew a lease, and say so when it cannot', async () => {
    let renewed;
    const twice = new Promise((resolve) => (renewed = resolve));
    let renewals = 0;
    const serving = {
      acquire: () => ({ token: 1, waitedMs: 0 }),
      renew: () => (++renewals === 2 && renewed(), {}),
    };
    cluster = await startCluster({
      start: ({ clients }) => (clients.serve(serving), { status: () => ({}) }),
    });
    const lock = await acquireLock('a', { service: 'lease-lock', addresses: cluster.addresses, ttlMs: 4000 });
    await twice;
    assert.equal(lock.signal.aborted, false);
    await Promise.all([once(lock.signal, 'abort'), cluster.stop()]);
    assert.match(lock.signal.reason.message, /the lease of the lock "a" may have ended/);
    await lock.release();
  });

  it('should name a wrong setting', async () => {
    const settings = { service: 'redlock', addresses: ['http://127.0.0.1:1', 'http://127.0.0.1:2'] };
    for (const [wrong, message] of [
      [{ service: 'raft' }, /service: expected one of/],
      [{ ttlMs: 1 }, /ttlMs: expected 500 to 60000/],
      [{ ttlMs: '1000' }, /ttlMs: expected/],
      [{ waitMs: NaN }, /waitMs: expected a number from 0/],
      [{ addresses: ['localhost:1'] }, /the address of n1 must be like/],
    ])
      await assert.rejects(acquireLock('a', { ...settings, ...wrong }), { name: 'UsageError', message });
    await assert.rejects(acquireLock(undefined, settings), /name: expected a text, got undefined/);
  });
});
