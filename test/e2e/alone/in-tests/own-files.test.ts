/** `races -- <tests>` in a project whose routes change files and SQLite. The project lies in the temporary folder. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { readFileSync, readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { runCommand } from '../../../../harness/platform/run-command.ts';
import { AS_NOBODY, requireBarrier } from '../../../fixtures/barrier/machines.ts';
import { listPairs, searchRaces } from '../../../fixtures/external/races/search.ts';
import { ROOT } from '../../../support/e2e/cli.ts';
import { copyProject } from '../../../support/e2e/in-tests.ts';
import { requireLibraries } from '../../../support/libraries.ts';
import { requirePrograms } from '../../../support/programs.ts';
import { skip } from '../../../support/skip.ts';
import { DEADLINE_MS } from '../../../support/until.ts';

const NODE_ROUTES = [
  ...['write', 'truncate', 'append', 'create', 'rename', 'unlink', 'remove', 'copy', 'chmod', 'link'],
  ...['descriptor', 'handle', 'stream', 'thread', 'child', 'journal', 'wal', 'brief'],
];
const LATE_ROUTES = ['later', 'delayed'];
const PYTHON_ROUTES = ['overwrite', 'insert', 'delete'];
const ONLY_COPIES = { ONLY_COPIES: '1' };
const NO_BARRIER = { SPLITBRAIN_BARRIER: 'off' };
const READ_PAIR = ['POST /read,POST /read'];

describe("races beside the user's files", () => {
  let project, original;
  before(async function () {
    requirePrograms(this, 'pg_createcluster', 'python3');
    requireLibraries(this);
    await requireBarrier(this);
  });
  beforeEach(() => {
    project = copyProject('own-files');
    execFileSync(process.execPath, ['--no-warnings', 'prepare.js'], { cwd: project.path });
    original = readData();
  });
  afterEach(() => project?.remove());

  const search = (groups, env = {}, flags = []) =>
    searchRaces('./package.json', [...flags, '--', `node files.js ${groups}`], { cwd: project.path, env });

  function readRows(file) {
    const database = new DatabaseSync(file);
    const rows = database.prepare('SELECT n FROM entry').all();
    database.close();
    return rows.map(({ n }) => n).join();
  }

  function readData() {
    const folder = join(project.path, 'data');
    const names = readdirSync(folder, { recursive: true }).filter((name) => !/-(wal|shm)$/.test(name));
    return Object.fromEntries(
      names.map((name) => {
        const path = join(folder, name);
        if (statSync(path).isDirectory()) return [name, 'a folder'];
        return [
          name,
          name.endsWith('.sqlite') ? readRows(path) : `${statSync(path).mode} ${readFileSync(path)}`,
        ];
      }),
    );
  }

  function assertUntested({ doubts, output }, routes, reason) {
    const named = doubts.map(
      ({ sentence }) => /^POST \/(\w+) was not raced: (.*)/.exec(sentence) ?? [sentence],
    );
    assert.deepEqual(named.map(([, route]) => route).sort(), routes.toSorted(), output);
    for (const [, , words] of named) assert.match(words, reason);
  }

  it('should stop the copies of any process, name their routes, and race the others', async () => {
    const found = await search('node late python harmless', ONLY_COPIES);
    assert.deepEqual([found.code, readData()], [2, original], found.output);
    assertUntested(
      found,
      [...NODE_ROUTES, ...LATE_ROUTES, ...PYTHON_ROUTES],
      /^a copy was stopped .* `data\//,
    );
    assert.ok(listPairs(found, 'passed').includes(READ_PAIR[0]));
    assert.doesNotMatch(found.output, /tests again/);
  });

  it('should stop the copies of Node processes without the barrier @full', async () => {
    const found = await search('node late harmless', { ...ONLY_COPIES, ...NO_BARRIER });
    assert.deepEqual([found.code, readData()], [2, original], found.output);
    assertUntested(found, [...NODE_ROUTES, ...LATE_ROUTES], /^a copy was stopped/);
    assert.ok(listPairs(found, 'passed').includes(READ_PAIR[0]));
  });

  it('should send no copy without the barrier while another program has a file open @full', async () => {
    const found = await search('python', { ...ONLY_COPIES, ...NO_BARRIER });
    assert.deepEqual([found.code, readData()], [2, original], found.output);
    assertUntested(found, PYTHON_ROUTES, /^without the barrier, .* `data\/python/);
  });

  it('should notice without the barrier that another program has changed a file for a request @full', async () => {
    const found = await search('unseen harmless', NO_BARRIER);
    assertUntested(found, ['rewrite', 'prune'], /^it changes `data\/(python|folder)`/);
    assert.equal(readData().python, `${original.python}x`);
  });

  it('should stop the copies for a user who is not root @full', async function () {
    if (process.geteuid() !== 0) skip(this, 'only root can become another user');
    execFileSync('chown', ['-R', '65534', project.path]);
    const command = [
      process.execPath,
      join(ROOT, 'harness/cli/splitbrain.js'),
      'races',
      '--',
      'node files.js node python',
    ];
    const environment = { ...ONLY_COPIES, HOME: project.path, NODE_COMPILE_CACHE: project.path };
    const options = { timeoutMs: DEADLINE_MS, environment };
    const { code, output } = await runCommand('env', ['-C', project.path, ...AS_NOBODY, ...command], options);
    assert.deepEqual([code, readData()], [2, original], output);
    assert.match(output, /a copy was stopped/);
  });

  for (const [machine, env, groups, routes] of [
    ['with the barrier', {}, 'node python', [...NODE_ROUTES, ...PYTHON_ROUTES]],
    ['without the barrier @full', NO_BARRIER, 'node', NODE_ROUTES],
  ])
    it(`should not copy a request that has written, and still find a race elsewhere: ${machine}`, async () => {
      const found = await search(`${groups} racy`, env);
      assert.deepEqual(
        [found.code, listPairs(found, 'failed')],
        [1, ['POST /race,POST /race']],
        found.output,
      );
      assertUntested(found, routes, /^it changes `data\//);
      // The tests have run twice, the second time to repeat the finding.
      assert.equal(readData()['wal.sqlite'], '1,2,2');
    });

  it('should pass a route that reads SQLite, logs, and uses the temporary folder', async () => {
    const found = await search('harmless');
    assert.deepEqual(
      [found.code, listPairs(found, 'passed'), readData()],
      [0, READ_PAIR, original],
      found.output,
    );
  });

  it('should let copies change the files of --allow @full', async () => {
    const found = await search('python', ONLY_COPIES, ['--allow', './data']);
    assert.equal(found.code, 0, found.output);
    assert.equal(readData().old, undefined);
  });
});
