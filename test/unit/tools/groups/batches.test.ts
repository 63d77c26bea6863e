import assert from 'node:assert/strict';
import { scheduleBatches, splitIntoBatches } from '../../../tools/groups/batches.ts';

describe("the batches of a group's files", () => {
  it('should run files outside test/unit alone, in their order', () => {
    const files = ['test/e2e/b/1', 'test/e2e/a/1', 'test/e2e/b/2', 'test/e2e/b/3'];
    assert.deepEqual(
      splitIntoBatches(files),
      files.map((file) => [file]),
    );
  });

  it('should start with the costliest, and give each shard the same CPU time', () => {
    const batches = [['new'], ['a', 'b'], ['long'], ['c']];
    const times = { a: 2000, b: 2000, c: 3000, long: 8000 };
    const schedule = (index, count) => scheduleBatches(batches, times, { index, count }).join(' ');
    assert.equal(schedule(1, 1), 'long a,b c new');
    assert.deepEqual([schedule(1, 2), schedule(2, 2)], ['long', 'a,b c new']);
  });

  it('should put a limited number of files together, all from one folder of test/unit', () => {
    const files = ['a/1', 'a/x/2', 'a/3', 'a/4', 'b/1', 'b/2', 'c/1'].map((name) => `test/unit/${name}`);
    assert.deepEqual(
      splitIntoBatches(files, 3).map((batch) => batch.join(' ').replaceAll('test/unit/', '')),
      ['a/1 a/x/2 a/3', 'a/4', 'b/1 b/2', 'c/1'],
    );
  });
});
