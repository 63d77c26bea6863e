const assert = require('node:assert');
const request = require('supertest');
const app = require('./app');
const pool = require('./db');

const { describe, it } = globalThis.it ? globalThis : require('node:test');

describe('orders', () => {
  it('creates two at once', async () => {
    await Promise.all([1, 2].map(() => request(app).post('/orders').expect(200)));
  });

  it('goes on with the data of the test before', async () => {
    await request(app).post('/orders').expect(200, { id: 3 });
    assert.deepEqual((await pool.query('SELECT id FROM orders')).rows, [{ id: 1 }, { id: 2 }, { id: 3 }]);
    await pool.query('TRUNCATE orders, payment RESTART IDENTITY');
    require('node:fs').appendFileSync('runs.txt', 'orders ');
  });
});
