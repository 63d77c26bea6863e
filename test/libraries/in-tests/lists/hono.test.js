const assert = require('node:assert');
const { once } = require('node:events');
const { serve } = require('@hono/node-server');
const { Hono } = require('hono');
const { stream } = require('hono/streaming');
const { testClient } = require('hono/testing');
const { addList, createTable } = require('./db');

const { it } = globalThis.it ? globalThis : require('node:test');

const internal = new Hono().post('/insert/:name', async (c) => c.json(await addList(c.req.param('name'))));
const add = async (c) => internal.request(`/insert/${(await c.req.json()).name}`, { method: 'POST' });
const app = new Hono()
  .post('/lists', (c) => (c.env.isOpen && c.req.header('x-user') === 'ann' ? add(c) : c.text('no', 403)))
  .post('/typed', add)
  .get('/feed', (c) =>
    stream(c, (out) => out.write('first').then(() => new Promise((end) => out.onAbort(end)))),
  )
  .get('/broken', () => Promise.reject('not an Error'))
  .mount('/served', new Hono().post('/lists', add).fetch);

const post = { method: 'POST', body: '{"name":"shopping"}', headers: { 'x-user': 'ann' } };

it('adds with request', async () => {
  await createTable();
  const response = await app.request('/lists', post, { isOpen: true });
  assert.deepEqual(await response.json(), { position: 1 });
});

it('adds with testClient', async () => {
  assert.equal((await testClient(app).typed.$post({ json: { name: 'books' } })).status, 200);
});

it('gets streams and errors as they are', async () => {
  const reader = (await app.request('/feed')).body.getReader();
  assert.equal(String(Buffer.from((await reader.read()).value)), 'first');
  await reader.cancel();
  await assert.rejects(app.request('/broken'), /not an Error/);
});

it('adds through a server', async () => {
  const server = serve({ fetch: app.fetch, port: 0, hostname: '127.0.0.1' });
  await once(server, 'listening');
  const response = await fetch(`http://127.0.0.1:${server.address().port}/served/lists`, post);
  assert.deepEqual(await response.json(), { position: 3 });
  server.close().closeAllConnections();
});
