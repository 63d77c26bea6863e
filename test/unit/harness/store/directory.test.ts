/**
 * Run directories: their names and links, and errors for a full disk.
 */
import assert from 'node:assert/strict';
import {
  chmodSync,
  existsSync,
  mkdtempSync,
  readFileSync,
  readdirSync,
  realpathSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join, relative } from 'node:path';
import { prepareOutDirectory } from '../../../../harness/plan/values.ts';
import { writeRunFile } from '../../../../harness/base/files/run-file.ts';
import {
  createRunDirectory,
  isRunDirectory,
  linkLatest,
  makeDirectory,
  writeRunJson,
} from '../../../../harness/store/directory.ts';

const STARTED = new Date('2026-03-01T12:34:56.789Z');

describe('run directory', () => {
  let store: string;
  beforeEach(() => (store = realpathSync(mkdtempSync(join(tmpdir(), 'splitbrain-store-')))));
  afterEach(() => rmSync(store, { recursive: true }));

  const create = (target = 'raft', seed = '7'): string =>
    relative(store, createRunDirectory(store, target, STARTED, seed));

  it('should be named by target, time and seed, and numbered when that is taken', () => {
    assert.equal(create(), 'raft/20260301T123456Z-7');
    assert.equal(create(), 'raft/20260301T123456Z-7-2');
    assert.equal(create(), 'raft/20260301T123456Z-7-3');
    assert.equal(create('raft', '8'), 'raft/20260301T123456Z-8');
  });

  it('should be closed to other users, and so should a new store, but not a directory that the user had', () => {
    chmodSync(store, 0o755);
    const inExisting = createRunDirectory(store, 'raft', STARTED, '7');
    createRunDirectory(join(store, 'by a run'), 'raft', STARTED, '7');
    prepareOutDirectory(join(store, 'by a command'));
    const paths = [store, inExisting, join(store, 'by a run'), join(store, 'by a command')];
    assert.deepEqual(
      paths.map((path) => statSync(path).mode & 0o777),
      [0o755, 0o700, 0o700, 0o700],
    );
  });

  it('should stay within the store whatever target and seed are called', () => {
    assert.equal(create('a/b', '../x y'), 'a_b/20260301T123456Z-.._x_y');
    assert.ok(create('raft', 'x'.repeat(1000)).length < 120);
  });

  it('should be made with those above it, or refused at once', () => {
    const deep = join(store, 'a', 'b', 'c');
    makeDirectory(deep);
    makeDirectory(deep);
    assert.ok(existsSync(deep));
    writeFileSync(join(store, 'file'), '');
    assert.throws(() => makeDirectory(join(store, 'file')), { code: 'EEXIST' });
    assert.throws(() => makeDirectory(join(store, 'file', 'b')), { code: 'ENOTDIR' });
    // Node's `recursive` option never returns there.
    if (process.platform === 'linux')
      assert.throws(() => makeDirectory('/proc/nowhere/store'), { code: 'ENOENT' });
  });

  it('should be the target of the links, which point to the last run', () => {
    for (const seed of ['1', '2']) {
      const directory = createRunDirectory(store, 'raft', STARTED, seed);
      linkLatest(store, directory);
      assert.equal(realpathSync(join(store, 'latest')), directory);
      assert.equal(realpathSync(join(store, 'raft', 'latest')), directory);
    }
    assert.deepEqual(readdirSync(store).sort(), ['latest', 'raft']);
  });

  it('should be known by its plan', () => {
    const directory = createRunDirectory(store, 'raft', STARTED, '1');
    assert.equal(isRunDirectory(directory), false);
    writeRunJson(directory, 'test.json', { seed: '1' });
    assert.equal(isRunDirectory(directory), true);
    assert.equal(readFileSync(join(directory, 'test.json'), 'utf8'), '{\n  "seed": "1"\n}\n');
  });

  it('should say what to do when it cannot be made or written', () => {
    const file = join(store, 'file');
    writeFileSync(file, '');
    const advice = {
      name: 'HarnessError',
      message: /Free some disk space, or choose a different directory with --out/,
    };
    assert.throws(() => createRunDirectory(file, 'raft', STARTED, '1'), advice);
    assert.throws(() => writeRunFile(file, 'report.html', ''), advice);
    writeRunFile(store, 'report.html', '');
  });
});
