/**
 * Knossos's histories: registers, multi-registers and mutexes. Each gets the recorded verdict.
 */
import assert from 'node:assert/strict';
import { checkFile } from '../../harness/tasks/check/check-file.ts';
import { describeCorpus, rowsWithMore } from './corpus.ts';
import { Slowest } from './slowest.ts';

describeCorpus('knossos', {
  'should decide every history as recorded': async () => {
    const rows = rowsWithMore('knossos');
    const slowest = new Slowest();
    for (const { file = '', path, model, init, expected_linearizable: expected } of rows) {
      const { result } = await checkFile(path, { model, init });
      assert.equal(String(result.valid), expected, file);
      slowest.add(file, result.tookMs);
    }
    slowest.print();
  },
});
