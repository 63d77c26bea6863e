/**
 * Histories in the forms that people save them in. With a user's arguments, `splitbrain check` must end with the
 * recorded exit code.
 */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { describeCorpus, expectedRows, requireExitCodes } from './corpus.ts';

describe('splitbrain check', function () {
  this.timeout(300_000);
  describeCorpus('histories as they are saved', {
    'should be checked with the recorded exit codes': async (directory) => {
      const rows = expectedRows('formats');
      assert.ok(rows.length > 0);
      await requireExitCodes(
        rows.map(({ file, arguments: args, exit }) => ({
          path: join(directory, 'formats', file),
          args,
          exit,
        })),
      );
    },
  });
});
