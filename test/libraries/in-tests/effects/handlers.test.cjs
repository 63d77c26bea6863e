/** Handlers in the style of Next. With SERVE, the tests call them through serve.mjs, the helper from the manual. */
const { Pool } = require('pg');
const request = require('supertest');

const it = globalThis.it ?? require('node:test').it;
const pool = new Pool({ connectionString: process.env.DATABASE_URL, allowExitOnIdle: true });
const add = () => pool.query('UPDATE stock SET n = n + 1');
const call = async (handler, sent) =>
  process.env.SERVE ? (await import('./serve.mjs')).serve(handler, sent) : handler(sent);

class NextRequest extends Request {}

/** It loses updates. */
async function buy(sent) {
  const { id } = await sent.json();
  const { rows } = await pool.query('SELECT n FROM stock WHERE id = $1', [id]);
  await pool.query('UPDATE stock SET n = $2 WHERE id = $1', [id, rows[0].n - 1]);
  return Response.json({});
}

it('restocks through a server', async () => {
  await pool.query('CREATE TABLE stock (id int PRIMARY KEY, n int); INSERT INTO stock VALUES (1, 5)');
  await request((_, response) => add().then(() => response.end()))
    .post('/restock')
    .expect(200);
});

it('buys', () =>
  call(buy, new NextRequest('http://shop.invalid/api/buy', { method: 'POST', body: '{"id":1}' })));

it('reads, and then prepares data', async () => {
  await call(() => Response.json({}), new Request('http://shop.invalid/api/stock'));
  await add();
});

it('searches without writing', async () => {
  await pool.query('SELECT pg_sleep(0.01)');
  await call(() => Response.json({}), new Request('http://shop.invalid/api/search', { method: 'POST' }));
});

it('sends a Request to a server, and then prepares data', async () => {
  const server = require('node:http').createServer((_, response) => response.end());
  await fetch(
    new Request(`http://localhost:${server.listen(0).unref().address().port}/ping`, { method: 'POST' }),
  );
  await add();
});
