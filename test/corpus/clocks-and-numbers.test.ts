/** Histories with coarse clocks, joined logs, long numbers and the like. Each row has the exit codes that are right. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { describeCorpus, expectedRows, requireExitCodes } from './corpus.ts';

const FOLDER = 'clocks-and-numbers';

describe('splitbrain check', function () {
  // One row has a time limit of ten minutes, and must not need it.
  this.timeout(120_000);
  describeCorpus('clocks and numbers', {
    'should be checked with the recorded exit codes': async (directory) => {
      const rows = expectedRows(FOLDER).map((row) => ({ ...row, path: join(directory, FOLDER, row.file) }));
      assert.ok(rows.length > 0);
      await requireExitCodes(rows);
    },
  });
});
