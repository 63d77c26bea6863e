/** What `splitbrain/primitives` adds to the targets: nodes inside a program, and locks that renew themselves. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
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
    await assert.rejects(startCluster('raft', { nodes: 0 }), /nodes: expected a number of at least 1/);
    await assert.rejects(startCluster({ commands: {} }), /expected a node program, such as raftNode/);
    assert.throws(() => connectSagas(null), /expected the nodes' addresses/);
    await assert.rejects(startCluster('scheduler'), /start it in its own process/);
  });

  it('should turn an error in the log into a warning', async () => {
    const warnings = [];
    const listener = ({ message }) => warnings.push(message);
    const start = ({ log }) => {
      log.warn('slow');
      log.error('full', { message: 'No room.' });
      return { status: () => ({}) };
    };
    process.on('warning', listener);
    await (await startCluster({ start }, { nodes: 1 })).stop();
    process.off('warning', listener);
    assert.deepEqual(
      warnings.filter((text) => text.includes('n1')),
      ['splitbrain node n1: full: No room.'],
    );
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

describe('a data directory', () => {
  const inUse = { name: 'UsageError', message: /another node is using .*n1; stop that node/ };
  let folder;
  const start = (options = {}) => startCluster('raft', { nodes: 1, directory: folder.path, options });
  beforeEach(() => (folder = temporaryDirectory()));
  afterEach(() => folder.remove());

  it('should admit one of several nodes, and be free after a stop or a failed start', async () => {
    await assert.rejects(start({ maxBatch: 0 }), /maxBatch/);
    const starts = await Promise.allSettled([start(), start(), start()]);
    for (const { value } of starts) await value?.stop();
    assert.equal(starts.filter(({ reason }) => inUse.message.test(reason?.message)).length, 2);
    await (await start()).stop();
  });

  it('should be locked by another process, even a paused one, until that is killed', async () => {
    // Neither a refused start in the same process nor the garbage collector may release the lock.
    const script = `
      import { startCluster } from '${import.meta.resolve('../../../harness/api/primitives.ts')}';
      const start = () => startCluster('raft', { nodes: 1, directory: process.argv[1] });
      await start();
      await start().catch(() => undefined);
      gc();
      console.log('up');`;
    const child = spawn(process.execPath, ['--expose-gc', '--input-type=module', '-e', script, folder.path]);
    const exited = once(child, 'exit');
    try {
      await Promise.race([once(child.stdout, 'data'), exited]);
      child.kill('SIGSTOP');
      await assert.rejects(
        start().then(({ stop }) => stop()),
        inUse,
      );
    } finally {
      child.kill('SIGKILL');
      await exited;
    }
    await (await start()).stop();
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
    assert.match(lock.signal.reason.message, /the lease of the lock "a" may have expired/);
    await lock.release();
  });

  it('should name a wrong setting', async () => {
    const settings = { service: 'redlock', addresses: ['http://127.0.0.1:1', 'http://127.0.0.1:2'] };
    for (const [wrong, message] of [
      [{ service: 'raft' }, /service: expected one of/],
      [{ ttlMs: 1 }, /ttlMs: expected 500 to 60000/],
      [{ ttlMs: '1000' }, /ttlMs: expected/],
      [{ waitMs: NaN }, /waitMs: expected a number of at least 0/],
      [{ addresses: ['localhost:1'] }, /the address of n1 must be like/],
    ])
      await assert.rejects(acquireLock('a', { ...settings, ...wrong }), { name: 'UsageError', message });
    await assert.rejects(acquireLock(undefined, settings), /name: expected a string, got undefined/);
  });
});
