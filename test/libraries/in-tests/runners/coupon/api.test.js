/** Without LOCK, the coupon can be redeemed twice. The route reads the table that the other package writes. */
const express = require('express');
const request = require('supertest');
const { findTest, pool } = require('../support');

const app = express().post('/redeem', async (_, response) => {
  const db = await pool.connect();
  await db.query('BEGIN');
  if (process.env.LOCK) await db.query('SELECT pg_advisory_xact_lock(1)');
  await db.query('SELECT 1 FROM note');
  const { rowCount } = await db.query('SELECT 1 FROM redemption');
  if (rowCount === 0) await db.query('INSERT INTO redemption DEFAULT VALUES');
  await db.query('COMMIT');
  db.release();
  response.sendStatus(rowCount === 0 ? 200 : 409);
});

findTest(globalThis.test)('redeems', async () => {
  await request(app).post('/redeem').expect(200);
});
