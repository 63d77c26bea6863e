/** The small servers that lie beside the corpus, in cases/simulator. Each row names its exit code. */
import assert from 'node:assert/strict';
import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { corpusDirectory, expectedRows } from '../../corpus/corpus.ts';
import { splitbrain, temporaryDirectory } from '../../support/e2e/cli.ts';
import { skip } from '../../support/skip.ts';

const FOLDER = '../cases/simulator';

describe('the cases of the simulator', () => {
  const rows = expectedRows(FOLDER);
  const copy = temporaryDirectory();
  after(copy.remove);

  if (rows.length === 0)
    it('should give each row its exit code', function () {
      skip(this, `${FOLDER} is missing; see SPLITBRAIN_CORPUS in CONTRIBUTING.md`);
    });

  for (const { folder, arguments: line, 'right exit codes': expected } of rows)
    it(`should give ${folder} the exit code ${expected}`, async () => {
      cpSync(join(corpusDirectory(), FOLDER), copy.path, { recursive: true });
      const { code, stdout, stderr } = await splitbrain(line.split(' '), { cwd: join(copy.path, folder) });
      assert.equal(code, Number(expected), stderr + stdout);
    });
});
