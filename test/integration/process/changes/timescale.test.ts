/**
 * The log of changes of PostgreSQL with the real TimescaleDB. Neither Debian 12 nor conda-forge has that extension, so
 * these tests skip unless it is installed in the first `postgres` on PATH, or else in the machine's newest.
 */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { attempt } from '../../../../harness/base/attempt.ts';
import { postgres } from '../../../../harness/databases/postgres/service.ts';
import { usePostgresLog } from './postgres-log.ts';
import { skip } from '../../../support/skip.ts';

/** The dropped column gives the chunks other column numbers than the hypertable has. */
const HYPERTABLE = `CREATE EXTENSION timescaledb;
  CREATE TABLE readings (old int, id int GENERATED ALWAYS AS IDENTITY, day int NOT NULL, v int, PRIMARY KEY (id, day));
  ALTER TABLE readings DROP old;
  SELECT create_hypertable('readings', 'day', chunk_time_interval => 10);
  INSERT INTO readings (day, v) VALUES (1, 0), (2, 0), (11, 0);`;
const COMPRESSION = `ALTER TABLE readings SET (timescaledb.compress, timescaledb.compress_segmentby = 'id');`;
const COMPRESS = "SELECT compress_chunk(chunk) FROM show_chunks('readings', older_than => 10) chunk";
const AGGREGATE = `CREATE FUNCTION today() RETURNS int STABLE LANGUAGE sql AS 'SELECT 100';
  SELECT set_integer_now_func('readings', 'today');
  CREATE MATERIALIZED VIEW totals WITH (timescaledb.continuous) AS
    SELECT time_bucket(10, day), sum(v) FROM readings GROUP BY 1 WITH NO DATA`;
const REFRESH = "CALL refresh_continuous_aggregate('totals', 0, 50)";

function hasTimescale() {
  const program = join(dirname(postgres().findServer().executable), 'pg_config');
  const shared = String(execFileSync(program, ['--sharedir'])).trim();
  return existsSync(join(shared, 'extension/timescaledb.control'));
}

describe('the log of changes of PostgreSQL, with TimescaleDB', () => {
  before(function () {
    if (attempt(hasTimescale) !== true) skip(this, 'not installed: TimescaleDB');
  });
  const { app, connect, open, tryOut } = usePostgresLog({
    shared_preload_libraries: 'timescaledb',
    'timescaledb.max_background_workers': 0,
    'timescaledb.telemetry_level': 'off',
  });

  async function assertRefused(log, statement, deed) {
    const position = await log.mark();
    await app(statement);
    const message = new RegExp(`^db: the application ${deed}, which cannot be undone; leave out the request`);
    await assert.rejects(log.read(position), { name: 'UsageError', message });
    await assert.rejects(log.undo(position), { name: 'UsageError', message });
    assert.equal((await tryOut(log, 'INSERT INTO readings (day) VALUES (12)')).length, 1);
  }

  it('should name a chunk by its hypertable, and undo updates and deletions in their order', async () => {
    const log = await open(HYPERTABLE);
    assert.deepEqual(
      await tryOut(log, 'UPDATE readings SET v = 1 WHERE id = 1; DELETE FROM readings WHERE id = 3'),
      [
        ['readings', { id: 1, day: 1, v: 0 }, { id: 1, day: 1, v: 1 }],
        ['readings', { id: 3, day: 11, v: 0 }, null],
      ],
    );
    assert.deepEqual(await app('SELECT id FROM readings'), [1, 2, 3]);
    assert.deepEqual(new Set(log.schema.names.map(({ table }) => table)), new Set(['readings']));
  });

  it('should undo and redo insertions that create chunks, and repeat their ids', async () => {
    const log = await open(
      `${HYPERTABLE} CREATE TABLE notes (id int, day int, FOREIGN KEY (id, day) REFERENCES readings)`,
    );
    const position = await log.mark();
    for (const day of [21, 31, 21])
      assert.deepEqual(await tryOut(log, `INSERT INTO readings (day) VALUES (${day})`), [
        ['readings', null, { id: 4, day, v: null }],
      ]);
    await app('INSERT INTO readings (day) VALUES (41)');
    const [{ key, roles }] = await log.read(position);
    assert.deepEqual([key, roles], [['day', 'id'], { id: 'generated' }]);
    const redo = await log.prepareRedo(position);
    await log.undo(position);
    await redo();
    assert.deepEqual(await app('SELECT day FROM readings ORDER BY id'), [1, 2, 11, 41]);
  });

  it('should log a replica, and not wait for a transaction that uses a new chunk', async () => {
    const log = await open(HYPERTABLE, 5000);
    const other = await connect();
    await app('INSERT INTO readings (day) VALUES (21)');
    await other('BEGIN; INSERT INTO readings (day) VALUES (22)');
    await log.mark();
    await other('ROLLBACK; SET session_replication_role = replica');
    assert.equal((await tryOut(log, 'DELETE FROM readings', other)).length, 4);
  });

  for (const statement of [
    'TRUNCATE readings',
    "SELECT drop_chunks('readings', older_than => 10)",
    "DO $$ BEGIN EXECUTE 'TRUNCATE ' || (SELECT show_chunks('readings') LIMIT 1); END $$",
    COMPRESS,
  ])
    it(`should refuse to reach back beyond ${statement.slice(0, 30)}`, async () => {
      const log = await open(HYPERTABLE + COMPRESSION);
      await assertRefused(log, statement, 'dropped, emptied or compressed a chunk of readings');
    });

  it('should refuse each kind of write to a compressed chunk, and undo those beside it', async () => {
    const log = await open(HYPERTABLE + COMPRESSION + COMPRESS);
    for (const statement of [
      'DELETE FROM readings WHERE id = 1',
      'UPDATE readings SET v = 1 WHERE id = 2',
      'INSERT INTO readings (day) VALUES (3)',
    ])
      await assertRefused(log, statement, 'wrote to a compressed chunk of readings');
  });

  it('should refuse the refresh of a continuous aggregate, and undo writes below it', async () => {
    const log = await open(HYPERTABLE + AGGREGATE);
    await assertRefused(log, REFRESH, 'wrote to the continuous aggregate totals');
    await app('UPDATE readings SET v = 1');
    await assertRefused(log, REFRESH, 'wrote to the continuous aggregate totals');
  });
});
