import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { createFileRules, judgeChange, resolvePath } from '../../../../../harness/project/files/rules.ts';

describe('the rules for the files of copies', () => {
  let checkout, scratch, project;
  beforeEach(() => {
    [checkout, scratch] = ['checkout-', 'scratch-'].map((name) => mkdtempSync(join(tmpdir(), name)));
    project = join(checkout, '.cache/api');
    write('package.json');
  });
  afterEach(() => [checkout, scratch].forEach((folder) => rmSync(folder, { recursive: true })));

  function write(name, content = 'x') {
    mkdirSync(dirname(join(project, name)), { recursive: true });
    writeFileSync(join(project, name), content);
    return name;
  }

  const judge = (action, name, allowed = []) =>
    judgeChange({ action, path: resolvePath(name, { from: project }) }, createFileRules([project], allowed));

  it('should protect the whole checkout inside the temporary folder, and nothing beside it', () => {
    for (const path of ['data', join(checkout, 'data')]) assert.equal(judge('create', path), 'forbid');
    assert.equal(judge('create', join(scratch, 'data')), 'allow');
  });

  it('should follow links out of the temporary folder, also to a missing file and through `..`', () => {
    symlinkSync(join(project, 'missing'), join(scratch, 'dangling'));
    symlinkSync(dirname(join(project, write('folder/file'))), join(scratch, 'folder'));
    for (const name of ['dangling', 'folder/file', 'folder/../new'])
      assert.equal(judge('replace', `${scratch}/${name}`), 'forbid', name);
    symlinkSync(scratch, join(project, 'uploads'));
    assert.equal(judge('replace', 'uploads/new'), 'allow');
  });

  it('should allow a call that changes nothing', () => {
    assert.deepEqual([judge('create', 'package.json'), judge('remove', 'missing')], ['allow', 'allow']);
    assert.deepEqual([judge('create', 'missing'), judge('remove', 'package.json')], ['forbid', 'forbid']);
  });

  it('should let logs grow and rotate, and keep their content', () => {
    for (const name of ['app.log', 'app.log.1', 'access_log', 'server.out', 'logs/today']) {
      const rulings = ['append', 'move', 'remove', 'replace', 'write'].map((action) =>
        judge(action, write(name)),
      );
      assert.deepEqual(rulings, ['allow', 'allow', 'skip', 'forbid', 'forbid'], name);
    }
    for (const name of ['events.jsonl', 'catalog.csv', 'logo.png', 'level/000003.log'])
      assert.equal(judge('append', write(name)), 'forbid', name);
  });

  it('should only let a log grow that looks like data, and keep the folder of logs', () => {
    const rulings = ['append', 'move', 'remove'].map((action) => judge(action, write('logs/audit.json')));
    assert.deepEqual([...rulings, judge('remove', 'logs')], ['allow', 'forbid', 'forbid', 'forbid']);
  });

  it('should allow the caches and reports of tools, but not data of the same name', () => {
    for (const name of ['node_modules/.vite/a', 'src/__pycache__/a.pyc', '.next/a', 'coverage/lcov.info'])
      assert.equal(judge('replace', write(name)), 'allow', name);
    for (const name of ['data/coverage/policy', 'cache/a'])
      assert.equal(judge('replace', write(name)), 'forbid', name);
  });

  it('should allow what a reader of SQLite does, and keep a log that has pages', () => {
    write('app.db');
    assert.deepEqual(
      [judge('create', 'app.db-wal'), judge('write', write('app.db-shm'))],
      ['allow', 'allow'],
    );
    assert.deepEqual(
      [judge('remove', write('app.db-wal', '')), judge('write', 'app.db')],
      ['allow', 'forbid'],
    );
    assert.deepEqual([judge('remove', write('app.db-wal')), judge('write', 'app.db')], ['skip', 'allow']);
    assert.deepEqual([judge('write', 'app.db-wal'), judge('create', 'app.db-journal')], ['forbid', 'forbid']);
  });

  it('should allow a named folder, and a named database with its journal', () => {
    const names = ['uploads/a', 'app.db-journal', 'uploads-2/a'];
    const rulings = names.map((name) => judge('create', name, ['./uploads', './app.db']));
    assert.deepEqual(rulings, ['allow', 'allow', 'forbid']);
  });
});
