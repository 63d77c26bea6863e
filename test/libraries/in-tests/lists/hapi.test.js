const assert = require('node:assert');
const Hapi = require('@hapi/hapi');
const { addList, createTable } = require('./db');

const { it } = globalThis.it ? globalThis : require('node:test');

const server = Hapi.server();
server.route({ method: 'POST', path: '/insert', handler: ({ payload }) => addList(payload.name) });
server.route({
  method: 'POST',
  path: '/lists',
  handler: async ({ payload }) => (await server.inject({ method: 'POST', url: '/insert', payload })).result,
});

it('adds with inject', async () => {
  await createTable();
  const { payload } = await server.inject({ method: 'POST', url: '/lists', payload: { name: 'shopping' } });
  assert.equal(payload, '{"position":1}');
});
