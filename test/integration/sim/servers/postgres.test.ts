/** A real PostgreSQL in simulated time. */
import assert from 'node:assert/strict';
import { startRig, useServers } from './rig.ts';

const TABLE = 'CREATE TABLE t (id int PRIMARY KEY, n int); INSERT INTO t VALUES (1, 0), (2, 0)';
const CANCEL_REQUEST = 80877102;
const SSL_REQUEST = 80877103;
const packet = (...words) => Buffer.from(Int32Array.of(4 + 4 * words.length, ...words).buffer).swap32();

describe('a simulated PostgreSQL', () => {
  useServers();

  it('should skew its wall clock, and time statements out in simulated time', async () => {
    await using rig = await startRig('postgres', { settings: { statement_timeout: '20s' } });
    const sql = await rig.connectPostgres();
    await sql('SELECT pg_sleep(19)');
    await assert.rejects(sql('SELECT pg_sleep(21)'), /statement timeout/);
    assert.equal(Math.round(rig.nowMs / 1000), 39);
    rig.skewMs = -3_600_000;
    assert.match(await sql('SELECT now()::text'), /^2025-12-31 23:00:39/);
    assert.equal(Math.round(rig.server.readClock() - rig.world.wall()), rig.skewMs);
    assert.equal(await sql('SELECT count(DISTINCT clock_timestamp()) FROM generate_series(1, 5000)'), '5000');
  });

  it('should block on a lock, detect a deadlock, and roll back when a connection is reset', async () => {
    await using rig = await startRig('postgres');
    const [a, b] = [await rig.connectPostgres(), await rig.connectPostgres()];
    await a(TABLE);
    await a('BEGIN; UPDATE t SET n = 1 WHERE id = 1');
    await b('BEGIN; UPDATE t SET n = 1 WHERE id = 2');
    const victim = assert.rejects(a('UPDATE t SET n = 1'), /deadlock detected/);
    await rig.sleep(10);
    await Promise.all([victim, b('UPDATE t SET n = 1')]);
    b.socket.reset();
    assert.equal(await a('ROLLBACK; SELECT n FROM t FOR UPDATE'), 0);
  });

  it('should notify, cancel a statement, and decline TLS', async () => {
    await using rig = await startRig('postgres');
    const [a, b] = [await rig.connectPostgres(), await rig.connectPostgres()];
    const payloads = [];
    a.client.on('notification', ({ payload }) => payloads.push(payload));
    await a('LISTEN jobs');
    await b("NOTIFY jobs, 'one'");
    await rig.sleep(5);
    assert.deepEqual(payloads, ['one']);
    const cancelled = assert.rejects(a('SELECT pg_sleep(60)'), /due to user request/);
    await rig.sleep(5);
    rig.dial().write(packet(CANCEL_REQUEST, a.client.processID, a.client.secretKey));
    await cancelled;
    assert.equal(await rig.dial().exchange(packet(SSL_REQUEST)), 'N');
  });

  it('should let commits wait for a lightweight lock whose holder sleeps', async () => {
    await using rig = await startRig('postgres', { settings: { commit_delay: 50_000, commit_siblings: 0 } });
    const [a, b, c] = await Promise.all([1, 2, 3].map(() => rig.connectPostgres()));
    await a(TABLE);
    const commits = [a('INSERT INTO t VALUES (3)'), b('INSERT INTO t VALUES (4)')];
    await rig.sleep(10);
    assert.equal(await c("SELECT count(*) FROM pg_stat_activity WHERE wait_event_type = 'LWLock'"), '1');
    await Promise.all(commits);
  });

  it('should keep exactly the commits after a kill, and none for the next run', async () => {
    for (let run = 0; run < 2; run++) {
      await using rig = await startRig('postgres');
      const sql = await rig.connectPostgres();
      await sql(`${TABLE}; UPDATE t SET n = 1`);
      await sql('BEGIN; UPDATE t SET n = 5');
      rig.server.kill();
      assert.deepEqual([rig.server.state, rig.server.isListening], ['down', false]);
      await assert.rejects(sql('COMMIT'), /connection: end/);
      await rig.start();
      assert.equal(await (await rig.connectPostgres())('SELECT sum(n) FROM t'), '2');
      assert.match(rig.log, /automatic recovery in progress/);
      assert.deepEqual([rig.endings, rig.failures], [[], []]);
    }
  });

  it('should hold connections and the stop signal while it is paused', async () => {
    await using rig = await startRig('postgres');
    rig.server.pause();
    const connecting = rig.connectPostgres();
    await rig.sleep(5000);
    assert.deepEqual(rig.trace, []);
    rig.server.resume();
    const interrupted = assert.rejects((await connecting)('SELECT pg_sleep(60)'), /administrator command/);
    await rig.sleep(5);
    rig.server.pause();
    rig.server.terminate();
    await rig.sleep(1000);
    assert.deepEqual(rig.endings, []);
    rig.server.resume();
    await Promise.all([interrupted, rig.sleep(1000)]);
    assert.deepEqual([rig.server.state, rig.endings], ['down', ['exit code 0']]);
    assert.match(rig.log, /database system is shut down\n$/);
  });

  it('should pass large messages both ways, and run no other program', async () => {
    await using rig = await startRig('postgres');
    const sql = await rig.connectPostgres();
    const text = Array.from({ length: 400_000 }, (_, index) => index).join();
    assert.ok((await sql('SELECT $1::text', [text])) === text);
    await assert.rejects(sql("COPY (SELECT 1) TO PROGRAM 'cat'"), /Operation not supported/);
  });

  it('should exit with its own words for a wrong setting', async () => {
    await using rig = await startRig('postgres', { settings: { max_conections: 5 } });
    assert.deepEqual([rig.server.state, rig.endings], ['down', ['exit code 1']]);
    assert.match(rig.log, /unrecognized configuration parameter "max_conections"/);
  });
});
