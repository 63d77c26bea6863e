/** Fastify's `inject`, postgres.js and one connection to Redis. Each test has a database with a new name. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { afterEach, beforeEach, test } from 'node:test';
import fastify from 'fastify';
import { Redis } from 'ioredis';
import postgres from 'postgres';

const { LOCK, DATABASE_URL, REDIS_URL } = process.env;
let app, admin, database;

beforeEach(async () => {
  database = `test_${randomBytes(4).toString('hex')}`;
  admin = postgres(DATABASE_URL);
  await admin`CREATE DATABASE ${admin(database)}`;
  const sql = postgres(DATABASE_URL, { database });
  const redis = new Redis(REDIS_URL);
  await sql.unsafe(`CREATE TABLE code (phone text ${LOCK ? 'UNIQUE' : ''})`);
  app = fastify().addHook('onClose', () => Promise.all([sql.end(), redis.quit()]));
  app.post('/api/sendOTP', async ({ body: { phone } }, reply) => {
    if ((await sql`SELECT FROM code WHERE phone = ${phone}`).count > 0) return reply.code(409).send();
    const { count } = await sql`INSERT INTO code VALUES (${phone}) ON CONFLICT DO NOTHING`;
    return reply.code(count === 1 ? 201 : 409).send();
  });
  app.post('/api/addSKU', async () => {
    if (LOCK) return redis.incr('cart');
    const count = Number(await redis.get('cart')) + 1;
    await redis.set('cart', count);
    return count;
  });
});

afterEach(async () => {
  await app.close();
  await admin`DROP DATABASE ${admin(database)}`;
  await admin.end();
});

test('sends a code', async () => {
  assert.equal(
    (await app.inject({ method: 'POST', url: '/api/sendOTP', body: { phone: '555' } })).statusCode,
    201,
  );
});

for (const count of [1, 2])
  test(`has ${count} in the cart`, async () =>
    assert.equal((await app.inject().post('/api/addSKU')).json(), count));
