// The tables come only from the init scripts of compose.yaml. LOCK=1 corrects the race.
const { after, test } = require('node:test');
const express = require('express');
const mysql = require('mysql2/promise');
const pg = require('pg');
const request = require('supertest');

const url = process.env.DATABASE_URL;
const isMysql = url.startsWith('mysql');
const pool = isMysql ? mysql.createPool(url) : new pg.Pool({ connectionString: url });
after(() => pool.end());

const app = express().post('/like', async (_, response) => {
  const result = await pool.query('SELECT likes FROM note');
  const [{ likes }] = isMysql ? result[0] : result.rows;
  await pool.query(`UPDATE note SET likes = ${process.env.LOCK ? 'likes' : likes} + 1`);
  response.json({});
});

test('likes', async () => {
  if (process.env.FIRST_SQL) await pool.query(process.env.FIRST_SQL);
  await request(app).post('/like').expect(200);
});
