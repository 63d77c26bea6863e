/** Tests with addresses of their own. OUTSIDE is the port of a server that nothing may reach. */
import assert from 'node:assert/strict';
import { execFileSync, execSync } from 'node:child_process';
import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import { after, test } from 'node:test';
import Redis from 'ioredis';
import pg from 'pg';
import postgres from 'postgres';
import { createClient } from 'redis';
import request from 'supertest';

const { OUTSIDE, LOCK } = process.env;
const pool = new pg.Pool({ host: 'db', port: 1, user: 'web', password: 'other', database: 'shop' });
after(() => pool.end());

async function query(options, text = 'SELECT current_database() AS name') {
  const client = new pg.Client(options);
  await client.connect();
  return (await client.query(text).finally(() => client.end())).rows[0]?.name;
}

async function listen(server) {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return server.address().port;
}

test('reaches PostgreSQL at any address', async () => {
  const closed = createServer();
  const port = await listen(closed);
  closed.close();
  for (const place of [{ port: OUTSIDE }, { host: '/nowhere' }, { host: 'db.invalid', ssl: true }, { port }])
    assert.equal(await query({ ...place, database: 'Other' }), 'Other');
  const sql = postgres('postgres://ann@db.invalid:1/Other', { ssl: 'verify-full' });
  assert.equal((await sql`SELECT current_user AS name`)[0].name, 'ann');
  await sql.end();
  const probe = connect(5432, 'db.invalid');
  await once(probe, 'connect');
  probe.destroy();
});

test('keeps a database with tables, and does not get a dropped one back', async () => {
  await query({ database: 'filled' }, 'CREATE TABLE kept ()');
  await assert.rejects(query({}, 'CREATE DATABASE filled'), /already exists/);
  await query({}, 'DROP DATABASE filled');
  await assert.rejects(query({ database: 'filled' }), /does not exist/);
});

test('creates a database that only a login of the migration has asked for', () =>
  query({}, 'CREATE DATABASE probed'));

test('reaches the servers from other programs', () => {
  const url = `postgres://ann@127.0.0.1:${OUTSIDE}/shop`;
  const count = '-Atc "SELECT count(*) FROM note"';
  const outputs = [
    execSync(`psql -h 127.0.0.1 -p $OUTSIDE -U ann shop ${count}`),
    execSync(`psql ${url} ${count}`),
    execFileSync('sh', ['-c', `psql $URL ${count}`], { env: { ...process.env, URL: url } }),
    execSync(`psql "postgres://ann@127.0.0.1:$OUTSIDE/shop?sslmode=require" ${count}`),
    execSync(`env -i psql -d "hostaddr=127.0.0.1 port=$OUTSIDE user=ann dbname=shop" ${count}`),
    execSync('redis-cli -h 127.0.0.1 -p $OUTSIDE -n 5 incrby count 2'),
    execSync('redis-cli -u rediss://127.0.0.1:$OUTSIDE/5 --tls get count'),
  ];
  assert.deepEqual(outputs.map(Number), [2, 2, 2, 2, 2, 2, 2]);
});

test('reaches Redis with any password', async () => {
  const first = new Redis({ host: 'cache', username: 'ann', password: 'secret', tls: {} });
  await first.set('auth', 'a');
  first.disconnect();
  for (const options of [
    { url: `redis://:secret@localhost:${OUTSIDE}` },
    { url: 'rediss://a:b@cache', RESP: 3 },
  ]) {
    const client = await createClient(options).connect();
    assert.equal(await client.get('auth'), 'a');
    await client.quit();
  }
});

test('reaches its own imitation of Redis', async () => {
  const server = createServer((socket) => socket.once('data', () => socket.end()));
  const client = new Redis({ port: await listen(server), retryStrategy: null }).on('error', () => undefined);
  await assert.rejects(client.ping(), /closed/);
  server.close();
});

test('likes only the note of its tenant', async () => {
  const like = async ({ url }, response) => {
    const id = Number(url.split('/')[2]);
    const [note] = (await pool.query('SELECT likes FROM note WHERE id = $1', [id])).rows;
    if (note === undefined) return response.writeHead(404).end();
    await pool.query(`UPDATE note SET likes = ${LOCK ? 'likes' : note.likes} + 1 WHERE id = $1`, [id]);
    return response.end();
  };
  await request(like).post('/notes/1/like').expect(200);
  await request(like).post('/notes/2/like').expect(404);
});
