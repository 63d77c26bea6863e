/** mysql2 without autocommit, on a table that each test truncates. Without LOCK, a seat can be sold twice. */
import assert from 'node:assert/strict';
import { after, before, beforeEach, test } from 'node:test';
import fastify from 'fastify';
import { createPool } from 'mysql2/promise';

const { LOCK, DATABASE_URL } = process.env;
const pool = createPool(DATABASE_URL);

const app = fastify().post('/tickets', async (_, reply) => {
  const db = await pool.getConnection();
  try {
    await db.query('SET autocommit = 0');
    const [sold] = await db.execute(`SELECT id FROM Ticket WHERE seat = ? ${LOCK ? 'FOR UPDATE' : ''}`, [7]);
    if (sold.length > 0) return void reply.code(409);
    const [{ insertId }] = await db.execute('INSERT INTO Ticket (seat) VALUES (?)', [7]);
    return insertId;
  } catch (error) {
    // Both have locked the gap.
    reply.code(error.code === 'ER_LOCK_DEADLOCK' ? 409 : 500);
  } finally {
    await db.query('SET autocommit = 1');
    db.release();
  }
});

before(() => pool.query('CREATE TABLE Ticket (id serial, seat int)'));
beforeEach(() => pool.query('TRUNCATE Ticket'));
after(() => pool.end());

for (const title of ['sells a seat', 'begins with the first id again'])
  test(title, async () => assert.equal((await app.inject().post('/tickets')).json(), 1));
