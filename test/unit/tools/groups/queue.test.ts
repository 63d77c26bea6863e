import assert from 'node:assert/strict';
import { FileQueue } from '../../../tools/groups/queue.ts';

describe("the queue of a group's files", () => {
  it('should start files outside test/unit in their order', () => {
    const files = ['test/e2e/b/1', 'test/e2e/a/1', 'test/e2e/b/2', 'test/e2e/b/3'];
    const queue = new FileQueue(files);
    assert.deepEqual(
      [0, 1, 1, 0, 1].map((worker) => queue.take(worker)),
      [...files, undefined],
    );
  });

  it('should keep a worker in its folder of test/unit, and let an idle one help from the end', () => {
    const queue = new FileQueue(
      ['a/1', 'a/2', 'a/3', 'a/4', 'b/1', 'b/2', 'c/1'].map((name) => `test/unit/${name}`),
    );
    const taken = [0, 1, 1, 0, 1, 1, 0, 1].map((worker) => queue.take(worker)?.replace('test/unit/', ''));
    assert.deepEqual(taken, ['a/1', 'b/1', 'b/2', 'a/2', 'c/1', 'a/4', 'a/3', undefined]);
  });
});
