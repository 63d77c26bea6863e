/** The cache of the dataflow engine stays within its capacity, which is enough for three of these partitions. */
import assert from 'node:assert/strict';
import { findPartition, keepPartition } from '../../../../targets/dataflow/cache.ts';

describe('cached partitions', () => {
  const records = new Array(10).fill('x'.repeat(1e6));
  let memory;
  const keep = (dataset, partition) =>
    keepPartition({ job: 1, partition, memory, cacheBytes: 32 * 2 ** 20 }, dataset, { records, counts: [] });
  const has = (dataset, partition) => findPartition({ job: 1, partition, memory }, dataset) !== undefined;

  beforeEach(() => {
    memory = new Map();
    for (const partition of [0, 1, 2]) keep(1, partition);
  });

  it('should evict the least recently used partition for one of another dataset', () => {
    assert.ok(has(1, 0));
    keep(2, 0);
    assert.deepEqual([has(1, 0), has(1, 1), has(1, 2), has(2, 0)], [true, false, true, true]);
  });

  it('should evict nothing for one of the same dataset', () => {
    keep(1, 3);
    assert.deepEqual([has(1, 0), has(1, 1), has(1, 2), has(1, 3)], [true, true, true, false]);
  });
});
