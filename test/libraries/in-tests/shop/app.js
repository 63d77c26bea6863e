/** Without LOCK, an order can be paid twice, or paid and cancelled. */
const express = require('express');
const pool = require('./db');

const LOCK = process.env.LOCK ? 'FOR UPDATE' : '';
const app = express().use(express.json());
app.mails = [];

const ifOpen =
  (change) =>
  async ({ params: { id } }, response) => {
    const db = await pool.connect();
    await db.query('BEGIN');
    const { rows } = await db.query(`SELECT state FROM orders WHERE id = $1 ${LOCK}`, [id]);
    const isOpen = rows[0]?.state === 'open';
    if (isOpen) await change(db, id);
    await db.query('COMMIT');
    db.release();
    response.sendStatus(isOpen ? 200 : 409);
  };

app.post('/orders', async (_, response) => {
  response.json((await pool.query('INSERT INTO orders DEFAULT VALUES RETURNING id')).rows[0]);
});
app.post(
  '/orders/:id/pay',
  ifOpen(async (db, id) => {
    await db.query("UPDATE orders SET state = 'paid' WHERE id = $1", [id]);
    await db.query('INSERT INTO payment (order_id) VALUES ($1)', [id]);
    app.mails.push(id);
  }),
);
app.delete(
  '/orders/:id',
  ifOpen((db, id) => db.query("UPDATE orders SET state = 'cancelled' WHERE id = $1", [id])),
);

module.exports = app;
