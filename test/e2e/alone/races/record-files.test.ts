/** `races --record` with an application whose routes change files and SQLite in the project's folder. */
import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { requireBarrier } from '../../../fixtures/barrier/machines.ts';
import { listPairs, searchRaces } from '../../../fixtures/external/races/search.ts';
import { writeProject } from '../../../support/e2e/cases.ts';
import { temporaryDirectory } from '../../../support/e2e/cli.ts';
import { requirePrograms } from '../../../support/programs.ts';

const EXPORTS = ['2024.csv', '2025.csv'];
const VISITS = ['POST /visit,POST /visit'];
const NO_BARRIER = { SPLITBRAIN_BARRIER: 'off' };
const IN_PYTHON = ['target.ts', /'node',\s+args: \['server.js'/, "'python3', args: ['server.py'"];

describe("a recording beside the user's files", () => {
  let project;
  before(async function () {
    requirePrograms(this, 'pg_createcluster', 'psql', 'python3');
    await requireBarrier(this);
  });
  beforeEach(() => void (project = temporaryDirectory()));
  afterEach(() => project?.remove());

  function search({ edits = [], env = {}, flags = [] }) {
    writeProject('recorded-files', { edits }, project.path);
    return searchRaces('./target.ts', ['--record', 'node tests.js', ...flags], { cwd: project.path, env });
  }

  const listExports = () => readdirSync(join(project.path, 'exports'));
  const listReasons = ({ doubts }) => doubts.map(({ sentence }) => sentence.split(/[,.] /)[0]);

  function assertKept(found, stoppedFile) {
    assert.deepEqual(
      [found.code, listPairs(found, 'passed'), listExports()],
      [2, VISITS, EXPORTS],
      found.output,
    );
    assert.deepEqual(listReasons(found), [
      'POST /prune was not raced: it changes `exports/1999.csv`',
      `POST /retry was not raced: a copy was stopped from changing \`${stoppedFile}\``,
    ]);
  }

  it('should keep the files and the SQLite database of a program in Python, and race its other route', async () => {
    assertKept(await search({ edits: [IN_PYTHON] }), 'wallet.sqlite');
    const wallet = new DatabaseSync(join(project.path, 'wallet.sqlite'));
    const rows = wallet.prepare('SELECT * FROM entry').all();
    wallet.close();
    assert.deepEqual(rows, []);
  });

  it('should keep the files of Node instances without the barrier', async () => {
    assertKept(await search({ env: NO_BARRIER }), 'exports/2024.csv');
  });

  it('should pass if those routes are ignored @full', async () => {
    const found = await search({
      edits: [['target.ts', 'ignore: []', "ignore: ['POST /prune', 'POST /retry']"]],
    });
    assert.deepEqual([found.code, listExports()], [0, EXPORTS], found.output);
  });

  it('should find a bug in the other route, and let a restarted instance write its pid file @full', async () => {
    const found = await search({
      edits: [['server.js', /await pool.query.*/, '$& $&']],
      flags: ['--strict'],
    });
    assert.deepEqual([found.code, listExports(), found.doubts.length], [1, EXPORTS, 2], found.output);
    assert.match(found.output, /after a fresh start/);
  });

  it('should send no copy to another program without the barrier @full', async () => {
    const found = await search({ edits: [IN_PYTHON], env: NO_BARRIER });
    assert.deepEqual([found.code, listPairs(found, 'passed'), listExports()], [2, [], EXPORTS], found.output);
    assert.match(found.doubts.map(({ sentence }) => sentence).join(), /only Node processes .* --allow \.\//);
  });

  it('should send those copies with --allow ./ @full', async () => {
    const found = await search({
      edits: [IN_PYTHON],
      env: NO_BARRIER,
      flags: ['--allow', './', '--only', VISITS[0]],
    });
    assert.deepEqual([found.code, listPairs(found, 'passed')], [0, VISITS], found.output);
  });
});
