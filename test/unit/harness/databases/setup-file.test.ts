import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { gzipSync } from 'node:zlib';
import { findSetupFile, readSetupFile } from '../../../../harness/databases/setup-file.ts';
import { temporaryDirectory } from '../../../support/e2e/cli.ts';

const define = (setup: string | URL): string | undefined => findSetupFile(setup, define);

describe('the setup of a database', () => {
  const directory = temporaryDirectory();
  after(directory.remove);
  const read = (bytes: Buffer): string => {
    writeFileSync(join(directory.path, 'a'), bytes);
    return readSetupFile(join(directory.path, 'a'), 'a', 'dump it again');
  };

  it('should tell a file from SQL, and find it beside the caller', () => {
    for (const path of ['schema.sql', 'db/schema', './my dumps/a.sql', '../a.sql.gz', '/a (1).sql'])
      assert.equal(define(path), resolve(import.meta.dirname, path));
    assert.equal(define(new URL('file:///a%20b.sql')), '/a b.sql');
    for (const sql of ['', 'ANALYZE', 'TABLE a.sql', '/* a.sql */ SELECT 1', '--a.sql', 'SELECT(1.5)'])
      assert.equal(define(sql), undefined, sql);
  });

  it('should read a file however it was saved', () => {
    const utf16 = Buffer.from('\ufeffé;', 'utf16le');
    for (const bytes of [Buffer.from('\ufeffé;'), utf16, gzipSync('é;')]) assert.equal(read(bytes), 'é;');
  });

  it('should name the cause if it cannot', () => {
    assert.throws(() => read(Buffer.from(';\né;', 'latin1')), /a:2: expected UTF-8/);
    assert.throws(() => read(Buffer.from('PGDMP\x01\x0e\0')), /a:1: .*binary.*dump it again/);
    assert.throws(() => read(gzipSync('é;').subarray(0, 12)), /a: cannot be read: unexpected end/);
    assert.throws(() => readSetupFile(join(directory.path, 'b'), 'b', ''), /b: there is no such file/);
  });
});
