/** One route writes to files in each way, and another only seems to. With RACY, the first also has a race. */
import fs, { appendFileSync } from 'node:fs';
import { open, writeFile } from 'node:fs/promises';
import { DatabaseSync } from 'node:sqlite';
import { after, test } from 'node:test';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import BetterSqlite from 'better-sqlite3';
import pg from 'pg';
import request from 'supertest';

const pool = new pg.Pool({ connectionString: process.env.DATABASE_URL, allowExitOnIdle: true });
const ADD = 'CREATE TABLE IF NOT EXISTS entry (n); INSERT INTO entry VALUES (1)';
const stream = fs.createWriteStream('stream');
const descriptor = fs.openSync('descriptor', 'a');
const handle = await open('handle', 'a');
const builtIn = new DatabaseSync('built-in.sqlite');
const addOn = new BetterSqlite('add-on.sqlite');
addOn.pragma('journal_mode = WAL');
const memory = new DatabaseSync(':memory:');
fs.mkdirSync('uploads', { recursive: true });
fs.mkdirSync('inbox', { recursive: true });
for (let count = 0; count < 200; count++) fs.writeFileSync(`inbox/${count}`, '');
for (const file of ['read.sqlite', 'brief-add-on.sqlite'])
  new BetterSqlite(file).exec(`PRAGMA journal_mode = WAL; ${ADD}`).close();

async function write() {
  appendFileSync('sync', 'x');
  await promisify(fs.appendFile)(Buffer.from('callback'), 'x');
  await writeFile(pathToFileURL('promise'), 'x');
  await new Promise((resolve) => stream.write('x', resolve));
  fs.writeSync(descriptor, 'x');
  await handle.write('x');
  for (const database of [builtIn, addOn]) database.exec(ADD);
  for (const database of [
    new DatabaseSync('brief-built-in.sqlite'),
    new BetterSqlite('brief-add-on.sqlite'),
  ]) {
    database.exec(ADD);
    database.close();
  }
  fs.writeFileSync('temporary', 'x');
  fs.renameSync('temporary', 'renamed');
  fs.mkdirSync(`uploads/${crypto.randomUUID()}`);
  fs.unlinkSync(`inbox/${fs.readdirSync('inbox')[0]}`);
}

async function read() {
  console.log('output');
  fs.writeFileSync('/dev/null', 'x');
  fs.closeSync(fs.openSync('package.json'));
  fs.mkdirSync('uploads', { recursive: true });
  fs.rmSync('missing', { force: true });
  memory.exec(ADD);
  for (const database of [builtIn, addOn]) database.exec('SELECT * FROM sqlite_master');
  for (const file of ['read.sqlite', 'brief-add-on.sqlite'])
    new BetterSqlite(file).exec('SELECT * FROM entry').close();
}

async function listener({ url }, response) {
  const { rows } = await pool.query('SELECT n FROM counter');
  await pool.query(`UPDATE counter SET n = ${process.env.RACY ? rows[0].n : 'n'} + 1`);
  await (url === '/write' ? write() : read());
  response.end();
}

test('counts', async () => {
  await pool.query('CREATE TABLE counter (id int PRIMARY KEY, n int); INSERT INTO counter VALUES (1, 0)');
  for (const route of process.argv.slice(2)) await request(listener).post(`/${route}`).expect(200);
});
after(() => handle.close());
