/** A bank. A transfer has six statements, and the benchmark counts on that. */
const express = require('express');
const { Pool } = require('pg');

const log = (error) => console.error(error.message);
const pool = new Pool({ connectionString: process.env.DATABASE_URL, connectionTimeoutMillis: 2000 });
pool.on('error', log).on('connect', (client) => client.on('error', log));

async function transfer(db, { from, to, amount }) {
  await db.query('BEGIN');
  const { rows } = await db.query('SELECT * FROM account WHERE id IN ($1, $2) ORDER BY id FOR UPDATE', [
    from,
    to,
  ]);
  const money = Object.fromEntries(rows.map((row) => [row.id, row.money]));
  if (money[from] < amount) {
    await db.query('ROLLBACK');
    return undefined;
  }
  await db.query('UPDATE account SET money = $2 WHERE id = $1', [from, money[from] - amount]);
  await db.query('UPDATE account SET money = $2 WHERE id = $1', [to, money[to] + amount]);
  const receipt = await db.query('INSERT INTO receipt (amount) VALUES ($1) RETURNING *', [amount]);
  await db.query('COMMIT');
  return receipt.rows[0];
}

const app = express().use(express.json());

app.get('/accounts', async (_request, response) => {
  const { rows } = await pool.query('SELECT * FROM account');
  response.json(Object.fromEntries(rows.map((row) => [row.id, row.money])));
});

app.post('/transfers', async (request, response) => {
  const db = await pool.connect();
  const receipt = await transfer(db, request.body).catch((error) => {
    db.release(error);
    throw error;
  });
  db.release();
  console.log('receipt', JSON.stringify(receipt));
  response.json({ receipt });
});

const server = app.listen(process.env.PORT);
process.once('SIGTERM', () => server.close(() => pool.end()));
