/** A BullMQ worker inside the tests. With EARLY, the job is enqueued before its row is committed. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { after, before, test } from 'node:test';
import { Queue, Worker } from 'bullmq';
import fastify from 'fastify';
import pg from 'pg';

const { EARLY, DATABASE_URL, REDIS_URL } = process.env;
const pool = new pg.Pool({ connectionString: DATABASE_URL });
const connection = { url: REDIS_URL };
const queue = new Queue('greet', { connection });
const greet = async ({ data }) =>
  void (await pool.query('UPDATE guest SET greeted = true WHERE id = $1', [data.id]));
const worker = new Worker('greet', greet, { connection });

const app = fastify().post('/guests', async () => {
  const db = await pool.connect();
  await db.query('BEGIN');
  const [guest] = (await db.query('INSERT INTO guest DEFAULT VALUES RETURNING id')).rows;
  if (EARLY) await queue.add('greet', guest);
  await db.query('COMMIT');
  db.release();
  if (!EARLY) await queue.add('greet', guest);
  return guest;
});

before(() => pool.query('CREATE TABLE guest (id serial PRIMARY KEY, greeted boolean DEFAULT false)'));
after(() => Promise.all([worker.close(), queue.close(), pool.end()]));

test('adds a guest', async () => {
  const [response] = await Promise.all([app.inject().post('/guests'), once(worker, 'completed')]);
  assert.equal(response.json().id, 1);
});
