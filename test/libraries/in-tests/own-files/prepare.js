/** Makes the user's files, which exist before the tests run. */
import fs from 'node:fs';
import { DatabaseSync } from 'node:sqlite';

fs.mkdirSync('data/folder', { recursive: true });
fs.mkdirSync('logs');
const NAMES =
  'text gone moved descriptor handle stream ledger.csv linked thread child late folder/inner python old';
for (const name of NAMES.split(' ')) fs.writeFileSync(`data/${name}`, `the user's ${name}\n`);
fs.writeFileSync('logs/old.log', 'an old line\n');
for (const [name, mode] of Object.entries({
  journal: 'DELETE',
  wal: 'WAL',
  brief: 'WAL',
  python: 'DELETE',
})) {
  const database = new DatabaseSync(`data/${name}.sqlite`);
  database.exec(`PRAGMA journal_mode = ${mode}; CREATE TABLE entry (n); INSERT INTO entry VALUES (1)`);
  database.close();
}
