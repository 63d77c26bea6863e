/** Each fault, between a real driver and a real Redis. What the server has stored shows where the connection broke. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { connect } from 'node:net';
import { Redis } from 'ioredis';
import { LOOPBACK, choosePort } from '../../../../../harness/cluster/ports.ts';
import { DATABASES } from '../../../../../harness/databases/kinds.ts';
import { withRedis } from '../../../../../harness/databases/redis/client.ts';
import { StatementProxy } from '../../../../../harness/databases/statements/proxy.ts';
import { requirePrograms } from '../../../../support/programs.ts';
import { until } from '../../../../support/until.ts';

describe('the proxy between instances and a database', () => {
  let [server, database, entrance, proxy, client] = [];
  const ask = (...words) => withRedis(`${LOOPBACK}:${database.port}`, 10_000, (own) => own.call(...words));
  const begin = (kind, from = 'app-1') => proxy.begin(1, { kind, from: [from], share: 1, delayMs: 50 });
  const latest = () => proxy.takeStatements(true).at(-1);

  before(async function () {
    requirePrograms(this, 'redis-server');
    database = { host: LOOPBACK, port: await choosePort() };
    server = spawn('redis-server', ['--bind', LOOPBACK, '--port', database.port, '--save', '']);
    await until(() => ask('PING').catch(() => false));
  });
  after(async () => {
    if (server?.kill('SIGKILL')) await once(server, 'exit');
  });
  beforeEach(async () => {
    entrance = { host: LOOPBACK, port: await choosePort() };
    proxy = new StatementProxy('redis', database, [{ ...entrance, identify: () => 'app-1' }], '1');
    await proxy.open();
    client = new Redis({ ...entrance, retryStrategy: null }).on('error', () => undefined);
    await client.flushall();
  });
  afterEach(() => {
    client.disconnect();
    proxy.close();
  });

  it('should lose the reply to a write that has taken effect, and let reads pass', async () => {
    begin('commit');
    assert.equal(await client.get('n'), null);
    await assert.rejects(client.incr('n'), /closed/);
    assert.equal(await ask('GET', 'n'), '1');
    assert.partialDeepStrictEqual(latest(), { text: 'INCR n', outcome: '1', fault: 'reply lost' });
    assert.deepEqual(proxy.end(1), { affected: 1, doubtful: 0, hasWrites: true, wasUsed: true });
  });

  describe('with a breakpoint', () => {
    const breakpoint = (action) => ({ service: 'db', template: 'INCR cart:', occurrence: 2, action });
    const findHeld = () => proxy.takeTrace().statements.find(({ isAtBreakpoint }) => isAtBreakpoint);

    it('should hold that statement and those behind it, until the next breakpoint', async () => {
      proxy.steer(breakpoint('hold'));
      assert.equal(await client.incr('other'), 1);
      assert.equal(await client.incr('cart:7'), 1);
      const held = client.incr('cart:7');
      await until(findHeld);
      assert.partialDeepStrictEqual(findHeld(), { text: 'INCR cart:7', isOpen: true });
      assert.equal(proxy.takeTrace().hasQueue, false);
      const behind = client.get('cart:7');
      await until(() => proxy.takeTrace().hasQueue);
      assert.equal(await ask('GET', 'cart:7'), '1');
      proxy.steer(null);
      assert.deepEqual(await Promise.all([held, behind]), [2, '2']);
      assert.partialDeepStrictEqual(findHeld(), { outcome: '2', isOpen: false });
      assert.deepEqual(proxy.takeTrace().statements, []);
    });

    it('should break the connection before that statement arrives', async () => {
      proxy.steer(breakpoint('break'));
      assert.equal(await client.incr('cart:7'), 1);
      await assert.rejects(client.incr('cart:7'), /closed/);
      assert.equal(await ask('GET', 'cart:7'), '1');
    });

    it('should list a transaction while it is open, unless it only reads', async () => {
      proxy.steer(null);
      await client.watch('n');
      assert.deepEqual(proxy.takeTrace().uncommitted, []);
      await client.multi({ pipeline: false });
      assert.equal(proxy.takeTrace().uncommitted.length, 1);
      await client.exec();
      assert.deepEqual(proxy.takeTrace().uncommitted, []);
    });
  });

  it('should lose the first reply to each type of write, and leave the later ones to chance', async () => {
    proxy.begin(1, { kind: 'commit', from: ['app-1'], share: 0, delayMs: 0 });
    await assert.rejects(client.incr('n'), /closed/);
    await client.connect();
    assert.equal(await client.incr('m'), 1);
    await assert.rejects(client.lpush('list', 1), /closed/);
  });

  it('should await the commit of an open transaction, unless one of its type has lost its reply', async () => {
    const open = () => client.multi({ pipeline: false }).then(() => client.incr('n'));
    begin('commit');
    assert.equal(proxy.awaitsCommit(), false);
    await open();
    assert.equal(proxy.awaitsCommit(), true);
    await assert.rejects(client.exec(), /closed/);
    await client.connect();
    await open();
    assert.equal(proxy.awaitsCommit(), false);
    await client.lpush('list', 1);
    assert.equal(proxy.awaitsCommit(), true);
  });

  it('should give a type of write all its turns, and wait for the last retry', async () => {
    proxy.begin(1, { kind: 'commit', from: ['app-1'], share: 0, delayMs: 0, turns: 3 });
    const outcomes = [];
    await until(async () => {
      if (client.status !== 'ready') await client.connect();
      outcomes.push(
        await client.incr('n').then(
          () => 'ok',
          () => 'lost',
        ),
      );
      return !proxy.awaitsCommit(true);
    });
    assert.match(outcomes.join(' '), /^(lost (ok )+){2}lost ok$/);
  });

  describe('with statements that may be reads', () => {
    const trouble = { kind: 'commit', from: ['app-1'], share: 0, delayMs: 0 };
    beforeEach(async () => {
      proxy.learn(await DATABASES.redis.readCatalog(`${LOOPBACK}:${database.port}`, 10_000));
      proxy.forgetWrites();
    });

    it('should give each its own turn and count, and leave the turn of a write', async () => {
      proxy.begin(1, trouble);
      for (const script of ['return 1', 'return 2']) {
        await assert.rejects(client.eval(script, 0), /closed/);
        await client.connect();
        await client.eval(script, 0);
      }
      await assert.rejects(client.setrange('s', 0, 'a'), /closed/);
      assert.deepEqual(proxy.end(1), { affected: 1, doubtful: 2, hasWrites: true, wasUsed: true });
    });
  });

  it('should leave other instances alone', async () => {
    begin('commit', 'app-2');
    assert.equal(await client.incr('n'), 1);
    assert.equal(proxy.end(1).affected, 0);
  });

  it('should break a connection inside a transaction, and not outside', async () => {
    begin('transaction');
    await client.incr('n');
    await client.watch('n');
    await assert.rejects(client.incr('n'), /closed/);
    assert.equal(await ask('GET', 'n'), '1');
    assert.partialDeepStrictEqual(latest(), { text: 'INCR n', outcome: 'never arrived' });
  });

  it('should deliver only a part of a reply', async () => {
    begin('reply');
    const socket = connect(entrance).on('error', () => undefined);
    let received = '';
    socket.on('data', (bytes) => (received += bytes)).write('*1\r\n$4\r\nPING\r\n');
    await until(() => socket.closed);
    assert.ok(received !== '' && '+PONG\r'.startsWith(received), received);
  });

  it('should break an idle connection', async () => {
    assert.equal(client.status, 'ready');
    begin('idle');
    await until(() => client.status === 'end');
    assert.equal(proxy.end(1).affected, 1);
  });

  it('should delay statements without changing their order', async () => {
    begin('delay');
    assert.deepEqual(await Promise.all([1, 2, 3].map(() => client.incr('n'))), [1, 2, 3]);
    assert.match(latest().fault, /^delayed by \d+ ms$/);
  });

  it('should refuse connections while the database is down', async () => {
    proxy.refuse();
    await assert.rejects(once(connect(entrance), 'connect'), { code: 'ECONNREFUSED' });
    await proxy.open();
    assert.equal(await withRedis(`${LOOPBACK}:${entrance.port}`, 10_000, (own) => own.ping()), 'PONG');
  });
});
