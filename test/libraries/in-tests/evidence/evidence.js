/** Races whose evidence is easy to get wrong, on PostgreSQL or MySQL. The arguments name the tests that run. */
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { after, test } from 'node:test';
import fastify from 'fastify';
import mysql from 'mysql2/promise';
import pg from 'pg';

const { DATABASE_URL } = process.env;
const isMysql = DATABASE_URL.startsWith('mysql');
const pool = isMysql ? mysql.createPool(DATABASE_URL) : new pg.Pool({ connectionString: DATABASE_URL });
const app = fastify();
const ID = `id ${isMysql ? 'int AUTO_INCREMENT' : 'serial'} PRIMARY KEY`;
after(() => pool.end());

async function sql(text, db = pool) {
  const result = await db.query(text);
  return isMysql ? result[0] : result.rows;
}

async function create(...statements) {
  for (const statement of statements) await sql(statement);
}

async function post(url) {
  assert.equal((await app.inject().post(url)).statusCode, 200);
}

/** Another name in each run. */
function nameRoom() {
  writeFileSync('runs', 'x', { flag: 'a' });
  return `oak-${['elm', 'ash', 'fir', 'yew'][readFileSync('runs').length % 4]}`;
}

const digest = (text) => createHash('sha256').update(text).digest('hex');

async function book(name, reply) {
  const [room] = await sql(`SELECT id FROM room WHERE short_name = '${name}'`);
  if ((await sql(`SELECT id FROM booking WHERE room_id = ${room.id}`)).length > 0)
    return reply.code(409).send();
  await sql(`INSERT INTO booking (room_id) VALUES (${room.id})`);
  return {};
}

async function testBooking(path, store) {
  const name = nameRoom();
  await create(
    `CREATE TABLE room (${ID}, short_name text)`,
    `CREATE TABLE booking (${ID}, room_id int)`,
    `INSERT INTO room (short_name) VALUES ('${store(name)}')`,
  );
  await post(`/${path}/${name}/bookings`);
}

app.post('/rooms/:name/bookings', ({ params }, reply) => book(params.name, reply));
app.post('/hidden/:name/bookings', ({ params }, reply) => book(digest(params.name), reply));

app.post('/books', async () => {
  const db = await pool.connect();
  await sql('BEGIN', db);
  await sql('INSERT INTO book (shelf_id) VALUES (1)', db);
  await sql('UPDATE shelf SET books = (SELECT count(*) FROM book) WHERE id = 1', db);
  await sql('SELECT * FROM shelf', db);
  await sql('COMMIT', db);
  db.release();
  return {};
});

app.post('/join', async () => {
  if ((await sql("SELECT id FROM member WHERE email = 'ann'")).length === 0)
    await sql("INSERT INTO member (email) VALUES ('ann')");
  await sql('SELECT * FROM club');
  await sql('UPDATE club SET updated_at = current_timestamp(6)');
  return {};
});

app.post('/redeem', async (_, reply) => {
  if ((await sql('SELECT id FROM voucher WHERE used_at IS NULL')).length === 0) return reply.code(409).send();
  await sql('UPDATE voucher SET used_at = current_timestamp(6)');
  await sql('INSERT INTO gift (voucher_id) VALUES (1)');
  return {};
});

// The new ticket's `event_id` equals the id of the invitation by chance.
app.post('/accept', async (_, reply) => {
  if ((await sql('SELECT id FROM invitation')).length === 0) return reply.code(409).send();
  await sql('INSERT INTO ticket (event_id) VALUES (1)');
  return {};
});
app.post('/revoke', async () => {
  await sql('DELETE FROM invitation');
  await sql('DELETE FROM ticket');
  return {};
});

const TESTS = {
  room: () => testBooking('rooms', (name) => name),
  hiddenRoom: () => testBooking('hidden', digest),
  async recount() {
    await create(
      'CREATE TABLE shelf (id int PRIMARY KEY, books int)',
      `CREATE TABLE book (${ID}, shelf_id int)`,
      'INSERT INTO shelf VALUES (1, 0)',
    );
    await post('/books');
  },
  async join() {
    await create(
      'CREATE TABLE club (id int PRIMARY KEY, updated_at timestamp(6) NULL)',
      `CREATE TABLE member (${ID}, email varchar(20), team int)`,
      'CREATE UNIQUE INDEX one_member ON member (email, team)',
      'INSERT INTO club (id) VALUES (1)',
    );
    await post('/join');
  },
  async redeem() {
    await create(
      'CREATE TABLE voucher (id int PRIMARY KEY, used_at timestamp(6) NULL)',
      `CREATE TABLE gift (${ID}, voucher_id int)`,
      'INSERT INTO voucher (id) VALUES (1)',
    );
    await post('/redeem');
  },
  async accept() {
    await create(
      'CREATE TABLE event (id int PRIMARY KEY)',
      'CREATE TABLE invitation (id int PRIMARY KEY)',
      `CREATE TABLE ticket (${ID}, event_id int, FOREIGN KEY (event_id) REFERENCES event (id))`,
      'INSERT INTO event VALUES (1)',
      'INSERT INTO invitation VALUES (1)',
    );
    await post('/revoke');
    await sql('INSERT INTO invitation VALUES (1)');
    await post('/accept');
  },
};

for (const name of process.argv.slice(2)) test(name, TESTS[name]);
