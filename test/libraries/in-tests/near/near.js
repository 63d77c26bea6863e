/** Runs the groups of tests that its arguments name. Each test has a fixture with new ids. */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { beforeEach, test } from 'node:test';
import { app, sql } from './app.js';

let team, ann, bob;

async function createUser() {
  const user = { id: randomUUID(), token: randomUUID() };
  await sql('INSERT INTO session VALUES ($1, $2)', user.token, user.id);
  await sql('INSERT INTO member VALUES ($1, $2)', team, user.id);
  return user;
}

beforeEach(async () => {
  await sql('TRUNCATE session, member, guest');
  team = randomUUID();
  ann = await createUser();
  bob = await createUser();
});

async function send(method, url, payload, status = 200) {
  const response = await app.inject({
    method,
    url,
    payload,
    headers: { authorization: `Bearer ${ann.token}` },
  });
  assert.equal(response.statusCode, status);
}

const remove = () => test('removes bob', () => send('DELETE', `/teams/${team}/members/${bob.id}`));
const leave = () => test('leaves', () => send('POST', `/teams/${team}/leave`));

const GROUPS = {
  async sharedRow() {
    await sql('INSERT INTO cart VALUES (1)');
    test('shipping', () => send('PUT', '/carts/1/shipping', { street: 'North' }));
    test('billing', () => send('PUT', '/carts/1/billing', { street: 'South' }));
  },
  remove,
  leave,
  async payment() {
    await sql('INSERT INTO account VALUES (1, 500), (2, 500)');
    await sql('INSERT INTO loan VALUES (1, 100)');
    test('pays', () => send('POST', '/payments', { from: 1, loan: 1, amount: 100 }));
  },
  fullRoom: () =>
    test('is full', async () => {
      await sql('INSERT INTO guest SELECT gen_random_uuid() FROM generate_series(1, 2)');
      await send('POST', '/join', undefined, 409);
    }),
  label: () => test('adds a label', () => send('POST', '/labels', { name: 'urgent' })),
  slow() {
    test('is slow', () => send('POST', '/slow'));
    test('has many steps', () => send('POST', '/steps'));
  },
  events() {
    test('pings', () => send('POST', '/ping'));
    test('pongs', () => send('POST', '/pong'));
  },
};

for (const name of process.argv.slice(2)) await GROUPS[name]();
