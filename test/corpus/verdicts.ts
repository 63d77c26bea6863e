/** Small applications and servers with ordinary bugs and slips, each with its exit code. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { cpSync, readFileSync, readdirSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT, temporaryDirectory } from '../support/e2e/cli.ts';
import { runCommand, shareCommandProcess } from '../support/e2e/command-lines.ts';
import { requirePrograms } from '../support/programs.ts';
import { describeCorpus, expectedRows } from './corpus.ts';

const CASES = '../cases/verdicts';
/** The case has one more, which only an error of PostgreSQL quotes, without any name. */
const NAMED_SECRETS = /SEKRET(?!pgerror)/;
const SUITE_FILES = ['index.html', 'summary.md', 'junit.xml'];

/** For the rows whose exit code does not show the fix, by the start of their description. */
const EXPECTATIONS = {
  'An invariant without return': ({ output }) => assert.match(output, /"never oversold" returns nothing/),
  'An invariant joins': ({ output }) => assert.match(output, /the table sale, which stayed empty/),
  'Documented limit': ({ output }) => assert.match(output, /Races inside a statement were not tested/),
  'Exit code is right, but summary.md'({ output, store }) {
    const reports = readdirSync(join(store, 'latest/')).filter((name) => /\.(html|md|xml)$/.test(name));
    assert.equal(reports.length, 3);
    for (const name of reports)
      assert.doesNotMatch(readFileSync(join(store, 'latest', name), 'utf8'), NAMED_SECRETS);
    assert.doesNotMatch(output, NAMED_SECRETS);
  },
  'Exit code is as documented'({ output, store }) {
    for (const text of [output, ...SUITE_FILES.map((name) => readFileSync(join(store, name), 'utf8'))])
      assert.match(text, /The supervisor restarted app-1 \d+ times.*TypeError/);
  },
  'Exit code is right, but the sentence': ({ output }) => assert.doesNotMatch(output, /got 68/),
};

async function runCase(corpus, row) {
  const copy = temporaryDirectory();
  try {
    cpSync(join(corpus, CASES), copy.path, { recursive: true });
    execFileSync('chmod', ['-R', 'u+w', copy.path]);
    symlinkSync(join(ROOT, 'node_modules'), join(copy.path, 'node_modules'));
    const cwd = join(copy.path, row.folder);
    const { code, stdout, stderr } = await runCommand(row.arguments.split(' '), { cwd });
    assert.ok(
      row['right exit codes'].split('/').includes(String(code)),
      `exit code ${code}\n${stdout}${stderr}`,
    );
    for (const [start, expect] of Object.entries(EXPECTATIONS))
      if (row.description.startsWith(start))
        expect({ output: (stdout + stderr).replaceAll(/\s+/g, ' '), store: join(cwd, 'store') });
  } finally {
    copy.remove();
  }
}

/** The rows on real processes need a quieter machine than the others. */
export function describeVerdictCases({ isReal }) {
  const rows = expectedRows(CASES).filter(
    (row) => (row.arguments.startsWith('test ') && !row.arguments.includes('--runtime sim')) === isReal,
  );
  describe(`verdicts ${isReal ? 'on processes' : 'in the simulator'}`, () => {
    if (!isReal) shareCommandProcess();
    before(function () {
      requirePrograms(this, 'cc', 'redis-server', 'pg_createcluster');
    });
    const tests = rows.map((row) => [
      `should exit with ${row['right exit codes']}: ${row.description}`,
      (corpus) => runCase(corpus, row),
    ]);
    describeCorpus(
      'the cases',
      { 'should be there': () => assert.ok(rows.length > 0), ...Object.fromEntries(tests) },
      CASES,
    );
  });
}
