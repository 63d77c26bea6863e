/** Whole public runs, among them those on which a verdict without evidence goes wrong. */
import { join } from 'node:path';
import { describeCorpus, expectedRows, requireExitCodes } from './corpus.ts';

describe('splitbrain check', () => {
  describeCorpus('recorded histories', {
    'should be checked with the recorded exit codes': (directory) =>
      requireExitCodes(
        expectedRows('recorded').map((row) => ({ ...row, path: join(directory, 'recorded', row.file) })),
      ),
  });
});
