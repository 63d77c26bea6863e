/** The histories of this folder that are too large for the repository. own.test.ts checks the others. */
import { join } from 'node:path';
import { describeCorpus, expectedRows, requireExitCodes } from './corpus.ts';

const FOLDER = 'clocks-and-numbers';

describe('splitbrain check', function () {
  // One row has a time limit of ten minutes, and must not need it.
  // oxlint-disable-next-line eslint-js/no-restricted-syntax
  this.timeout(9 * 60_000);
  describeCorpus('clocks and numbers', {
    'should be checked with the recorded exit codes': async (directory) => {
      const rows = expectedRows(FOLDER).map((row) => ({ ...row, path: join(directory, FOLDER, row.file) }));
      await requireExitCodes(rows.filter(({ file }) => file.endsWith('.gz')));
    },
  });
});
