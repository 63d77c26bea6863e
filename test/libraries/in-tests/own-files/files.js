/**
 * Each route updates a counter correctly, and then uses files in one way. The arguments name groups of routes.
 * With ONLY_COPIES, the first request to a route leaves the files alone. `/race` has a lost update.
 */
import assert from 'node:assert/strict';
import { fork, spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import fs, { writeFileSync } from 'node:fs';
import { open, rename } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { after, test } from 'node:test';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import { Worker } from 'node:worker_threads';
import BetterSqlite from 'better-sqlite3';
import pg from 'pg';
import pino from 'pino';
import request from 'supertest';

const groups = process.argv.slice(2);
const pool = new pg.Pool({ connectionString: process.env.DATABASE_URL, allowExitOnIdle: true });
const ADD = 'INSERT INTO entry VALUES (2)';
const temporary = fs.mkdtempSync(join(tmpdir(), 'own-files-'));
fs.symlinkSync(join(process.cwd(), 'data'), join(temporary, 'link'));
const descriptor = fs.openSync('data/descriptor', 'r+');
const handle = await open('data/handle', 'r+');
const stream = fs.createWriteStream('data/stream', { flags: 'a' }).on('error', () => undefined);
const builtIn = new DatabaseSync('data/journal.sqlite');
const addOn = new BetterSqlite('data/wal.sqlite');
const addEntry = addOn.prepare(ADD);
const memory = new DatabaseSync(':memory:');
const logger = pino(pino.destination('app.log'));
const thread = groups.includes('node') && new Worker('./helper.js');
const child = groups.includes('node') && fork('./helper.js');
const python = spawn('python3', ['helper.py', groups.includes('python') ? 'open' : 'closed']);
/** Lets the copies' late work go on, once the races are over. */
const racesOver = Promise.withResolvers();

function useBriefly(Database, sql) {
  const database = new Database('data/brief.sqlite');
  try {
    database.exec(sql);
  } finally {
    database.close();
  }
}

function runPython(line) {
  python.stdin.write(`${line}\n`);
  return once(python.stdout, 'data');
}

const ROUTES = {
  node: {
    write: () => writeFileSync(pathToFileURL('data/text'), randomUUID()),
    truncate: () => promisify(fs.truncate)(Buffer.from('data/text')),
    append: () => fs.appendFileSync('data/ledger.csv', 'x\n'),
    create: () => writeFileSync(`data/${randomUUID()}`, ''),
    rename: () => rename('data/moved', join(temporary, 'moved')),
    unlink: () => fs.unlinkSync('data/gone'),
    remove: () => fs.rmSync('data/folder', { recursive: true }),
    copy: () => fs.cpSync('package.json', 'data/text'),
    chmod: () => fs.chmodSync('data/text', 0o600),
    link: () => writeFileSync(join(temporary, 'link/linked'), 'x'),
    descriptor: () => promisify(fs.write)(descriptor, 'x'),
    handle: () => handle.write('x'),
    stream: () => new Promise((resolve) => stream.write('x', resolve)),
    thread: () => (thread.postMessage('data/thread'), once(thread, 'message')),
    child: () => (child.send('data/child'), once(child, 'message')),
    journal: () => builtIn.exec(ADD),
    wal: () => addEntry.run(),
    brief: () => useBriefly(BetterSqlite, ADD),
  },
  late: {
    later: () => void racesOver.promise.then(() => fs.rmSync('data/late')).catch(() => undefined),
    delayed: () => void racesOver.promise.then(() => builtIn.exec(ADD)).catch(() => undefined),
  },
  python: {
    overwrite: () => runPython("file.write(b'x')"),
    insert: () => runPython(`database.execute('${ADD}')`),
    delete: () => runPython("os.remove('data/old')"),
  },
  unseen: {
    rewrite: () => runPython("open('data/python', 'a').write('x')"),
    prune: () => runPython("os.remove('data/folder/' + min(os.listdir('data/folder')))"),
  },
  harmless: {
    read() {
      console.log('output');
      writeFileSync('/dev/null', 'x');
      fs.closeSync(fs.openSync('data/text', 'r+'));
      fs.mkdirSync('data', { recursive: true });
      fs.rmSync('missing', { force: true });
      writeFileSync(join(temporary, 'scratch'), 'x');
      memory.exec('CREATE TABLE IF NOT EXISTS entry (n); INSERT INTO entry VALUES (1)');
      for (const database of [builtIn, addOn]) database.prepare('SELECT * FROM entry').all();
      for (const Database of [DatabaseSync, BetterSqlite]) useBriefly(Database, 'SELECT * FROM entry');
      logger.info('a line');
      fs.appendFileSync('logs/today', 'a line\n');
      fs.renameSync('logs/today', 'logs/yesterday');
    },
  },
  racy: { race: () => undefined },
};
const routes = Object.assign({}, ...groups.map((group) => ROUTES[group]));
const called = new Set();

async function listener({ url }, response) {
  const name = url.slice(1);
  const { rows } = await pool.query(`SELECT n FROM "${name}"`);
  await pool.query(`UPDATE "${name}" SET n = ${name === 'race' ? rows[0].n : 'n'} + 1`);
  const usesFiles = called.has(name) || !process.env.ONLY_COPIES;
  called.add(name);
  try {
    if (usesFiles) await routes[name]();
  } catch (error) {
    // An application may hide that its write was stopped.
    if (name in ROUTES.harmless) response.statusCode = 500;
    console.log(name, error.message);
  }
  response.end();
}

test('counts', async () => {
  for (const name of Object.keys(routes))
    await pool.query(
      `CREATE TABLE "${name}" (id int PRIMARY KEY, n int); INSERT INTO "${name}" VALUES (1, 0)`,
    );
  for (const name of Object.keys(routes)) await request(listener).post(`/${name}`).expect(200);
});

test('can still write', async () => {
  racesOver.resolve();
  await racesOver.promise;
  writeFileSync('fixture', 'made by a test');
  for (const database of [builtIn, addOn]) {
    database.exec('BEGIN; UPDATE entry SET n = n + 1; COMMIT; UPDATE entry SET n = n - 1');
    assert.equal(database.prepare('PRAGMA integrity_check').get().integrity_check, 'ok');
  }
});

after(async () => {
  await handle.close();
  addOn.close();
  if (thread) await thread.terminate();
  for (const helper of [child, python]) if (helper) helper.kill();
  fs.rmSync(temporary, { recursive: true });
});
