/** Registers in SQLite, with one commit for all requests of 50 ms. With BUG=early, it responds before that commit. */
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';

const { DRIVER, FILE, PORT, BUG, OPENS_MS } = process.env;
const driver = await import(DRIVER);
const waiting = [];
let db;

function open() {
  db = new (driver.DatabaseSync ?? driver.default)(FILE);
  db.exec(`
    PRAGMA journal_mode = WAL;
    CREATE TABLE IF NOT EXISTS item (
      key, value, id DEFAULT (hex(randomblob(4)) || random()), at DEFAULT (datetime('subsec'))
    )`);
}

function commit() {
  db.exec('COMMIT');
  for (const respond of waiting.splice(0)) respond();
}

if (OPENS_MS === '0') open();
else {
  // A disk fault counts only if the data directory holds something.
  writeFileSync(`${FILE}.starting`, 'starting');
  setTimeout(open, Number(OPENS_MS));
}

createServer((request, response) => {
  if (db === undefined) return void response.writeHead(503).end();
  const [, key, value] = request.url.split('/');
  if (!(db.isTransaction ?? db.inTransaction)) {
    db.exec('BEGIN');
    setTimeout(commit, 50);
  }
  const rows =
    value === undefined
      ? db.prepare('SELECT * FROM item WHERE key = ? ORDER BY rowid DESC LIMIT 1').all(key)
      : db.prepare('INSERT INTO item (key, value) VALUES (?, ?) RETURNING *').all(key, Number(value));
  const body = JSON.stringify({ ...rows[0], nodeMs: Date.now() });
  const respond = () => response.end(body);
  if (BUG === 'early') respond();
  else waiting.push(respond);
}).listen(PORT, '127.0.0.1');
