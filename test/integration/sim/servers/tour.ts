/** Uses all in a server that could differ between runs. As a program, prints the transcripts of the first seed. */
import assert from 'node:assert/strict';
import { startRig } from './rig.ts';

async function tourPostgres(rig) {
  await (
    await rig.connectPostgres()
  )('CREATE DATABASE shop');
  const all = await Promise.all([1, 2, 3].map(() => rig.connectPostgres('shop')));
  const [sql] = all;
  await sql(`CREATE EXTENSION pgcrypto; CREATE EXTENSION "uuid-ossp";
    CREATE TABLE t AS SELECT id, random() AS n FROM generate_series(1, 3000) id;
    SELECT gen_random_uuid(), gen_random_bytes(8), uuid_generate_v4(), uuid_generate_v1(), pg_backend_pid();
    SELECT * FROM pg_control_system(), pg_control_checkpoint(), pg_current_wal_lsn(); SHOW ALL`);
  await Promise.all(all.map((one) => one('UPDATE t SET n = n * random(); SELECT now(), pg_sleep(random())')));
  const [{ Plan }] = await sql(`SET parallel_setup_cost = 0; SET parallel_tuple_cost = 0;
    SET min_parallel_table_scan_size = 0; EXPLAIN (ANALYZE, FORMAT JSON) SELECT * FROM t a JOIN t b USING (id)`);
  assert.equal(Plan['Workers Launched'], 2);
  await rig.sleep(130_000);
  assert.equal(await sql('SELECT autovacuum_count > 0, * FROM pg_stat_user_tables'), true);
  await sql('SELECT * FROM pg_stat_activity');
  await sql('VACUUM VERBOSE t');
  rig.server.kill();
  await rig.start();
  await (
    await rig.connectPostgres('shop')
  )('SELECT ctid, xmin, * FROM t LIMIT 20');
}

async function tourRedis(rig) {
  const call = rig.connectRedis();
  const words = Array.from({ length: 600 }, (_, index) => `word${index}`);
  await call('SADD', 'set', ...words);
  await call('MSET', ...words);
  await call('EVAL', "return {math.random(1e9), redis.call('TIME'), redis.call('SPOP', 'set')}", 0);
  for (const command of [
    'SMEMBERS set',
    'RANDOMKEY',
    'BGREWRITEAOF',
    'UNLINK set',
    'CONFIG GET *',
    'CLIENT LIST',
  ])
    await call(...command.split(' '));
  await rig.sleep(2000);
  assert.match(await call('INFO', 'everything'), /lazyfreed_objects:1\r/);
  assert.match(rig.log, /AOF rewrite finished successfully/);
  rig.server.kill();
  await rig.start();
  assert.match(await rig.connectRedis()('KEYS', '*'), /^\*300\r/);
  await rig.connectRedis()('FLUSHALL');
}

export async function tour(kind, seed) {
  await using rig = await startRig(kind, { seed });
  await { postgres: tourPostgres, redis: tourRedis }[kind](rig);
  rig.server.terminate();
  await rig.sleep(1000);
  assert.deepEqual([rig.endings, rig.failures], [['exit code 0'], []]);
  return [...rig.trace, rig.log, rig.world.checksum].join('\n');
}

if (import.meta.main)
  process.stdout.write(JSON.stringify([await tour('postgres', '1'), await tour('redis', '1')]));
