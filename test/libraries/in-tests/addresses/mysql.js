/** Like postgres.js. */
import assert from 'node:assert/strict';
import { execSync } from 'node:child_process';
import { after, test } from 'node:test';
import { promisify } from 'node:util';
import mariadb from 'mariadb';
import oldDriver from 'mysql';
import mysql from 'mysql2/promise';
import request from 'supertest';

const web = { user: 'web', password: 'secret', database: 'shop' };
const pool = mysql.createPool({ socketPath: '/nowhere', ...web, user: 'ann' });
// The race is seen only if the proxy still reads the statements after this.
pool.on('connection', (connection) => connection.changeUser(web));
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

/** Each gives `changeUser`, `end`, and `query`, which returns the rows. */
const DRIVERS = {
  mariadb: (options) => mariadb.createConnection({ ...options, ssl: Boolean(options.ssl) }),
  mysql(options) {
    const connection = oldDriver.createConnection(options);
    const bind = (name) => [name, promisify(connection[name].bind(connection))];
    return Object.fromEntries(['changeUser', 'end', 'query'].map(bind));
  },
  async mysql2(options) {
    const connection = await mysql.createConnection(options);
    const query = async (text) => (await connection.query(text))[0];
    return { changeUser: (login) => connection.changeUser(login), end: () => connection.end(), query };
  },
};

for (const [name, connect] of Object.entries(DRIVERS))
  for (const ssl of [undefined, { rejectUnauthorized: true }])
    test(`logs in and changes the user with ${name}${ssl ? ' and TLS' : ''}`, async (t) => {
      const connection = await connect({ host: 'db', ...web, user: 'ann', ssl });
      t.after(() => connection.end());
      const [{ version }] = await connection.query('SELECT version() AS version');
      // This driver refuses to change the user on MySQL.
      if (name === 'mariadb' && !version.includes('MariaDB')) return;
      await connection.query(`CREATE USER IF NOT EXISTS made_${name} IDENTIFIED BY 'other'`);
      await connection.query(`GRANT SELECT ON *.* TO made_${name}`);
      for (const user of [`new_${name}`, `made_${name}`]) {
        await connection.changeUser({ user, password: 'other', database: user });
        const [{ login }] = await connection.query("SELECT concat(current_user(), ' ', database()) AS login");
        assert.equal(login, `${user}@% ${user}`);
      }
    });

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
