import assert from 'node:assert/strict';
import { splitIntoBatches } from '../../../tools/groups/batches.ts';

describe("the batches of a group's files", () => {
  it('should run files outside test/unit alone, in their order', () => {
    const files = ['test/e2e/b/1', 'test/e2e/a/1', 'test/e2e/b/2', 'test/e2e/b/3'];
    assert.deepEqual(
      splitIntoBatches(files),
      files.map((file) => [file]),
    );
  });

  it('should put a limited number of files together, all from one folder of test/unit', () => {
    const files = ['a/1', 'a/x/2', 'a/3', 'a/4', 'b/1', 'b/2', 'c/1'].map((name) => `test/unit/${name}`);
    assert.deepEqual(
      splitIntoBatches(files, 3).map((batch) => batch.join(' ').replaceAll('test/unit/', '')),
      ['a/1 a/x/2 a/3', 'a/4', 'b/1 b/2', 'c/1'],
    );
  });
});
