/** The small applications with jobs that lie beside the corpus, in cases/jobs. Each row names its exit codes. */
import assert from 'node:assert/strict';
import { cpSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { corpusDirectory, expectedRows } from '../../corpus/corpus.ts';
import { splitbrain, temporaryDirectory } from '../../support/e2e/cli.ts';
import { PACKAGES, requireLibraries } from '../../support/libraries.ts';
import { requirePrograms } from '../../support/programs.ts';
import { skip } from '../../support/skip.ts';

const FOLDER = '../cases/jobs';

describe('races in the cases with jobs @full', () => {
  const rows = expectedRows(FOLDER);
  let copy;

  before(function () {
    if (rows.length === 0) skip(this, `${FOLDER} is missing; see SPLITBRAIN_CORPUS in CONTRIBUTING.md`);
    requireLibraries(this);
    requirePrograms(this, 'pg_createcluster', 'redis-server');
    copy = temporaryDirectory();
    cpSync(join(corpusDirectory(), FOLDER), copy.path, { recursive: true });
    symlinkSync(PACKAGES, join(copy.path, 'node_modules'));
  });
  after(() => copy?.remove());

  async function check({ folder, arguments: line, 'right exit codes': codes }) {
    const { code, stdout, stderr } = await splitbrain(line.split(' '), { cwd: join(copy.path, folder) });
    assert.ok(codes.split('/').includes(String(code)), `exit code ${code}\n${stderr}${stdout}`);
  }

  for (const row of rows) it(`should give ${row.folder} its exit code: ${row.arguments}`, () => check(row));

  it('should find the race of a worker that polls every 10 s', () =>
    check({
      folder: 'idle-worker',
      arguments: 'races target.ts --only refund,spend',
      'right exit codes': '1',
    }));
});
