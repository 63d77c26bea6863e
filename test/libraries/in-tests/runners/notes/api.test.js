const express = require('express');
const request = require('supertest');
const { findTest, pool } = require('../support');

const app = express().post('/notes', async (_, response) => {
  await pool.query('INSERT INTO note DEFAULT VALUES');
  response.sendStatus(200);
});

findTest(globalThis.test)('adds a note', async () => {
  await request(app).post('/notes').expect(200);
});
