const assert = require('node:assert');
const request = require('supertest');
const app = require('./app');
const pool = require('./db');

const { describe, it, afterEach } = globalThis.it ? globalThis : require('node:test');

describe('payments', () => {
  afterEach(() => pool.query('TRUNCATE orders, payment RESTART IDENTITY'));

  it('pays <once>', async () => {
    await request(app).post('/orders').expect(200, { id: 1 });
    await request(app).post('/orders/1/pay').auth('Zx81kQ9pLm22Tt70', { type: 'bearer' }).expect(200);
    await request(app).delete('/orders/1').expect(409);
    assert.deepEqual(app.mails, ['1']);
  });
});
