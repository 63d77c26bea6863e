/** The small applications that lie beside the corpus, in cases/. Each row of their tables names its exit codes. */
import assert from 'node:assert/strict';
import { cpSync, mkdirSync, symlinkSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { argumentsIn, corpusDirectory, expectedRows } from '../../../corpus/corpus.ts';
import { ROOT, splitbrain, temporaryDirectory } from '../../../support/e2e/cli.ts';
import { PACKAGES, requireLibraries } from '../../../support/libraries.ts';
import { requirePrograms } from '../../../support/programs.ts';
import { skip } from '../../../support/skip.ts';
import { listVerdicts } from '../../../tools/races/stored.ts';

const COMMANDS = [
  'vitest/vitest.mjs',
  'jest/bin/jest.js',
  'ava/entrypoints/cli.mjs',
  'turbo/bin/turbo',
  'yarn/bin/yarn',
];

/** Returns a function that runs a row in a copy of the cases, and asserts its exit code. */
function useCases(folder) {
  let copy, cases, commands;
  before(function () {
    if (expectedRows(folder).length === 0)
      skip(this, `${folder} is missing; see SPLITBRAIN_CORPUS in CONTRIBUTING.md`);
    requireLibraries(this);
    requirePrograms(this, 'pg_createcluster', 'redis-server');
    copy = temporaryDirectory();
    cases = join(copy.path, 'cases');
    cpSync(join(corpusDirectory(), folder), cases, { recursive: true });
    symlinkSync(PACKAGES, join(cases, 'node_modules'));
    // The libraries are installed without links to their commands.
    commands = join(copy.path, 'node_modules/.bin');
    mkdirSync(commands, { recursive: true });
    for (const file of COMMANDS) symlinkSync(join(PACKAGES, file), join(commands, file.split('/')[0]));
  });
  after(() => copy?.remove());
  return async (
    { folder: name, arguments: line, right, 'right exit codes': codes = right },
    variables = {},
  ) => {
    const env = {
      ...variables,
      PATH: [process.env.PATH, commands].join(delimiter),
    };
    const { code, stdout, stderr } = await splitbrain(argumentsIn(line), { cwd: join(cases, name), env });
    assert.ok(codes.split('/').includes(String(code)), `exit code ${code}\n${stderr}${stdout}`);
    return join(cases, name);
  };
}

for (const set of ['races', 'jobs', 'recording', 'judge', 'in-tests', 'own-data'])
  describe(`the cases of ${set} @full`, () => {
    const check = useCases(`../cases/${set}`);
    const rows = expectedRows(`../cases/${set}`);

    it('should have rows', () => assert.notEqual(rows.length, 0));
    for (const row of rows) it(`should give ${row.folder} its exit code: ${row.arguments}`, () => check(row));

    if (set === 'jobs')
      it('should find the race of a worker that polls every 10 s', () =>
        check({
          folder: 'idle-worker',
          arguments: 'races target.ts --only refund,spend',
          'right exit codes': '1',
        }));

    if (set === 'judge')
      it('should give a search that is captured now the verdicts of its stored capture', async () => {
        const row = {
          folder: 'dedupe-called-lost-update',
          arguments: 'races target.ts',
          'right exit codes': '1',
        };
        const NODE_OPTIONS = `--import ${JSON.stringify(join(ROOT, 'test/tools/races/capture.ts'))}`;
        const project = await check(row, { CAPTURE: 'now.jsonl', NODE_OPTIONS });
        const stored = join(ROOT, `test/fixtures/captured-races/judge-${row.folder}.jsonl`);
        assert.deepEqual(listVerdicts(join(project, 'now.jsonl')), listVerdicts(stored));
      });
  });
