/** Small projects whose gate must not be green by accident, each with its exit code. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { temporaryDirectory } from '../support/e2e/cli.ts';
import { runCommand, shareCommandProcess } from '../support/e2e/command-lines.ts';
import { describeCorpus, expectedRows } from './corpus.ts';

const CASES = '../cases/gate';

async function runCase(corpus, { folder, arguments: line, exit }) {
  const copy = temporaryDirectory();
  try {
    cpSync(join(corpus, CASES), copy.path, { recursive: true });
    execFileSync('chmod', ['-R', 'u+w', copy.path]);
    const { code, stdout, stderr } = await runCommand(line.split(' '), { cwd: join(copy.path, folder) });
    assert.ok(exit.split('/').includes(String(code)), `exit code ${code}\n${stdout}${stderr}`);
    assert.doesNotMatch(stdout, /missed element/);
  } finally {
    copy.remove();
  }
}

const rows = expectedRows(CASES);

describe('the gate', () => {
  shareCommandProcess();
  describeCorpus(
    'the cases',
    {
      'should be there': () => assert.ok(rows.length > 0),
      ...Object.fromEntries(
        rows.map((row) => [
          `should exit with ${row.exit}: ${row.folder}, ${row.arguments}`,
          (at) => runCase(at, row),
        ]),
      ),
    },
    CASES,
  );
});
