/**
 * An order goes through an outbox to a queue, and its job bills it once. Each `bug` makes a twin:
 *
 * - `early` enqueues before the commit, and `gap` after it. Neither has the outbox.
 * - The job of `repeats` is not idempotent.
 * - Two jobs of `races` overwrite each other's total.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import pg from 'pg';
import { app, defineTarget, httpMock, parameters, postgres, redis } from 'splitbrain';
import { QUEUES } from './queues.js';

const { queue, bug } = parameters({ queue: 'bullmq', bug: 'none' });
const setup = `
  CREATE TABLE orders (id serial PRIMARY KEY, billed boolean DEFAULT false);
  CREATE TABLE outbox (id serial PRIMARY KEY, order_id int);
  CREATE TABLE revenue (id int PRIMARY KEY, total int); INSERT INTO revenue VALUES (1, 0)`;
const ignore = () => undefined;

async function start(services) {
  const pool = new pg.Pool({ connectionString: services.db.url });
  pool.on('error', ignore).on('connect', (client) => client.on('error', ignore));

  async function transaction(work) {
    const client = await pool.connect();
    try {
      await client.query('BEGIN');
      const result = await work(async (sql, ...values) => (await client.query(sql, values)).rows[0]);
      await client.query('COMMIT');
      client.release();
      return result;
    } catch (error) {
      client.release(true);
      throw error;
    }
  }

  async function bill({ id }) {
    if ((await pool.query('SELECT id FROM orders WHERE id = $1', [id])).rowCount === 0) return;
    const headers = { 'idempotency-key': String(id) };
    await fetch(`${services.payments.url}/charges`, { method: 'POST', headers, body: '10' });
    await transaction(async (query) => {
      const isFirst = await query(
        'UPDATE orders SET billed = true WHERE id = $1 AND NOT billed RETURNING id',
        id,
      );
      if (!isFirst && bug !== 'repeats') return;
      const { total } = await query(`SELECT total FROM revenue ${bug === 'races' ? '' : 'FOR UPDATE'}`);
      await query('UPDATE revenue SET total = $1', total + 10);
    });
  }

  const enqueue = await QUEUES[queue](services, bill);
  const hasOutbox = bug !== 'early' && bug !== 'gap';

  async function relay() {
    for (; ; await sleep(100))
      await transaction(async (query) => {
        const entry = await query('SELECT * FROM outbox ORDER BY id LIMIT 1 FOR UPDATE SKIP LOCKED');
        if (entry === undefined) return;
        await enqueue({ id: entry.order_id });
        await query('DELETE FROM outbox WHERE id = $1', entry.id);
      }).catch(ignore);
  }

  if (hasOutbox) void relay();
  return {
    async order() {
      const order = await transaction(async (query) => {
        const added = await query('INSERT INTO orders DEFAULT VALUES RETURNING id');
        if (hasOutbox) await query('INSERT INTO outbox (order_id) VALUES ($1)', added.id);
        if (bug === 'early') await enqueue(added);
        return added;
      });
      if (bug === 'gap') await enqueue(order);
    },
  };
}

export default defineTarget({
  name: 'queues',
  system: app({
    uses: {
      db: postgres({ setup }),
      payments: httpMock(() => Response.json({})),
      ...(queue === 'bullmq' && { kv: redis() }),
    },
    instances: 2,
    start,
  }),
  requests: ({ operations }) => ({ order: () => operations.order() }),
});
