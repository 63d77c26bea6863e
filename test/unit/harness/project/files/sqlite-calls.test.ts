import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mayWrite } from '../../../../../harness/project/files/sqlite-calls.ts';

describe('mayWrite', () => {
  it('should take any statement for a write that is not known to read', () => {
    const writes = [
      'insert into a values (1) returning *',
      "SELECT ';'; DELETE FROM a",
      '/* SELECT */ UPDATE a SET n = 1',
      'WITH old AS (SELECT 1) DELETE FROM a',
      'PRAGMA user_version = 2',
      'CREATE TABLE a (n)',
      'VACUUM',
    ];
    assert.deepEqual(writes.filter(mayWrite), writes);
  });

  it('should let reads pass, with their transactions and settings', () => {
    const reads = [
      "SELECT '; DELETE FROM a' -- ; DROP TABLE a",
      'WITH old AS (SELECT replace(n, 1, 2) FROM a) SELECT * FROM old;',
      'BEGIN IMMEDIATE; COMMIT',
      'PRAGMA journal_mode = WAL; PRAGMA user_version',
      'CREATE UNIQUE INDEX IF NOT EXISTS b ON a (n)',
    ];
    assert.deepEqual(reads.filter(mayWrite), []);
  });
});

describe('guardSqlite', () => {
  it("should see a database under each name of Node's class", () => {
    const module = import.meta.resolve('../../../../../harness/project/files/sqlite-calls.ts');
    // The patches cannot be undone, so they get a process of their own. The guard refuses to create the file.
    const script = `
      import sqlite from 'node:sqlite';
      import { guardSqlite } from ${JSON.stringify(module)};
      guardSqlite(() => 'forbid', String);
      for (const name of Object.keys(sqlite).filter((name) => name.startsWith('Database')))
        try { new sqlite[name]('/absent/data.sqlite'); } catch ({ code }) { console.log(name, code); }`;
    const output = execFileSync(process.execPath, ['--input-type=module', '--eval', script], {
      encoding: 'utf8',
    });
    assert.match(output, /^(Database EACCES\n)?DatabaseSync EACCES\n$/);
  });
});
