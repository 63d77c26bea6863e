/** Like postgres.js. */
import assert from 'node:assert/strict';
import { execSync } from 'node:child_process';
import { after, test } from 'node:test';
import mysql from 'mysql2/promise';
import request from 'supertest';

const web = { user: 'web', password: 'secret', database: 'shop' };
const pool = mysql.createPool({ socketPath: '/nowhere', ...web });
after(() => pool.end());
const open = (options) => mysql.createConnection({ host: 'db', port: process.env.OUTSIDE, ...options });

async function run(options, ...statements) {
  const connection = await open(options);
  try {
    for (const statement of statements) await connection.query(statement);
  } finally {
    await connection.end();
  }
}

test('likes, as a user with few rights', async () => {
  await run(web);
  await run(
    { user: 'root', password: 'secret', ssl: { rejectUnauthorized: true, verifyIdentity: true } },
    'CREATE DATABASE shop',
    'CREATE TABLE shop.note (id int PRIMARY KEY, likes int) SELECT 1 AS id, 0 AS likes',
    "CREATE USER 'web'@'%' IDENTIFIED BY 'other'",
    'GRANT SELECT, UPDATE ON shop.* TO web',
  );
  await assert.rejects(run(web, 'DELETE FROM note'), /denied/);
  const client =
    'mysql -h localhost -u ann -psecret --default-auth=caching_sha2_password -Ne "SELECT 7" shop';
  assert.equal(Number(execSync(client)), 7);
  const like = async (_, response) => {
    const [[{ likes }]] = await pool.query('SELECT likes FROM note WHERE id = 1');
    await pool.query(`UPDATE note SET likes = ${process.env.LOCK ? 'likes' : likes} + 1 WHERE id = 1`);
    response.end();
  };
  await request(like).post('/like').expect(200);
});
