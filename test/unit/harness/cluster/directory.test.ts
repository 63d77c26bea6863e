/** Damage to real files strikes the program's data, and nothing else. */
import assert from 'node:assert/strict';
import {
  mkdirSync,
  mkdtempSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  truncateSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Directory } from '../../../../harness/cluster/directory.ts';

describe('a directory that is damaged', () => {
  let root: string;
  let directory: Directory;
  const at = (name: string): string => join(root, 'data', name);
  beforeEach(() => {
    root = mkdtempSync(join(tmpdir(), 'splitbrain-directory-'));
    mkdirSync(at('deep'), { recursive: true });
    directory = new Directory(at(''));
  });
  afterEach(() => rmSync(root, { recursive: true }));

  it('should not follow links', () => {
    writeFileSync(at('../external'), 'a');
    symlinkSync(at('../external'), at('file'));
    symlinkSync(root, at('folder'));
    assert.deepEqual(directory.flip([0]), []);
    writeFileSync(at('deep/log'), 'a');
    assert.deepEqual(directory.flip([0]), [{ file: 'deep/log', offset: 0, was: 0x61, is: 0x60 }]);
  });

  it('should take a few zeros at the end as data, and many as unused', () => {
    writeFileSync(at('log'), 'ab\0\0');
    const bits = directory.flip([0.99]);
    assert.equal(bits[0].offset, 3);
    directory.unflip(bits);
    truncateSync(at('log'), 1_000_000);
    assert.equal(directory.flip([0.99])[0].offset, 1);
  });

  it('should restore a bit whose flip has made its byte look unused', () => {
    writeFileSync(at('log'), '\x01'.padEnd(10_000, '\0'));
    const bits = directory.flip([0]);
    assert.equal(directory.byte('log', 0), 0);
    directory.unflip(bits);
    assert.equal(directory.byte('log', 0), 1);
  });

  it('should flip one of many files at a time, beginning with a recent one', () => {
    writeFileSync(at('archive'), 'a'.repeat(100_000));
    utimesSync(at('archive'), 1, 1);
    for (let index = 0; index < 16; index++) writeFileSync(at(`log-${index}`), 'a');
    const rounds = Array.from({ length: 17 }, () => directory.flip([0.1, 0.9]).map(({ file }) => file));
    assert.ok(rounds.every(([first, second]) => first === second));
    assert.notEqual(rounds[0][0], 'archive');
    assert.equal(new Set(rounds.flat()).size, 17);
    assert.equal(directory.flip([0]).length, 1);
  });

  it('should give a small table its turn beside a log that always has a new file', () => {
    for (const folder of ['log', 'tables']) mkdirSync(at(folder));
    for (let index = 0; index < 9; index++) writeFileSync(at(`log/${index}`), 'a'.repeat(10_000));
    writeFileSync(at('tables/users'), 'a'.repeat(100));
    const files = [0.1, 0.2, 0.3, 0.4, 0.5].map((place) => directory.flip([place])[0].file);
    assert.match(files[0], /^log/);
    assert.ok(files.includes('tables/users'), files.join());
  });

  it('should leave a byte alone that the program has written again', () => {
    writeFileSync(at('log'), 'a');
    const bits = directory.flip([0]);
    writeFileSync(at('log'), 'b');
    directory.unflip(bits);
    assert.equal(readFileSync(at('log'), 'utf8'), 'b');
  });

  it('should leave a file alone that has replaced the damaged one', () => {
    writeFileSync(at('log'), 'a');
    const bits = directory.flip([0]);
    writeFileSync(at('new'), '`');
    renameSync(at('new'), at('log'));
    directory.unflip(bits);
    assert.equal(readFileSync(at('log'), 'utf8'), '`');
  });
});
