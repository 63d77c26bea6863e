/**
 * Ordinary and recorded histories: the files that people have, and those on which a verdict without evidence goes
 * wrong. Each row has the arguments and the exit codes that are right.
 */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { checkFile } from '../../harness/tasks/check/properties.ts';
import type { Verdict } from '../../harness/history/checker.ts';
import { describeCorpus, expectedRows, requireExitCodes } from './corpus.ts';

describe('splitbrain check', function () {
  this.timeout(300_000);
  describeCorpus('ordinary and recorded histories', {
    'should be checked with the recorded exit codes': async (directory) => {
      const rows = ['ordinary', 'recorded'].flatMap((folder) =>
        expectedRows(folder).map((row) => ({ ...row, path: join(directory, folder, row.file) })),
      );
      assert.ok(rows.length > 0);
      await requireExitCodes(rows);
    },
    'should blame the torn first read of a bank, and no other': async (directory) => {
      const { result } = await checkFile(join(directory, 'ordinary/bank-first-wrong.edn'), {
        checker: 'bank',
      });
      assert.deepEqual(
        (result as Verdict).problems.map(({ title, culprit }) => [title, culprit]),
        [['Total of 95 instead of 100', 1]],
      );
    },
  });
});
