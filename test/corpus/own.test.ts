/** The project's own small files, modelled on what people save. Each row has arguments and the right exit codes. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { checkFile } from '../../harness/tasks/check/check-file.ts';
import { expectedRows, requireExitCodes } from './corpus.ts';

const FILES = join(import.meta.dirname, '../fixtures/as-saved');

describe('splitbrain check of small histories', () => {
  for (const folder of ['ordinary', 'clocks-and-numbers'])
    it(`should end with the recorded exit codes: ${folder}`, async () => {
      const rows = expectedRows(folder, FILES);
      await requireExitCodes(rows.map((row) => ({ ...row, path: join(FILES, folder, row.file) })));
    });

  it('should blame the torn first read of a bank, and no other', async () => {
    const { result } = await checkFile(join(FILES, 'ordinary/bank-first-wrong.edn'), { checker: 'bank' });
    assert.deepEqual(
      result.problems.map(({ title, culprit }) => [title, culprit]),
      [['Total of 95 instead of 100', 1]],
    );
  });
});
