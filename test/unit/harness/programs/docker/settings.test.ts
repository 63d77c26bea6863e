/** The memory limit of containers, from the plan's settings. */
import assert from 'node:assert/strict';
import { readMemoryMiB } from '../../../../../harness/programs/docker/settings.ts';

describe('settings of the docker runtime', () => {
  it('should give 512 MiB unless a limit is set', () => {
    assert.deepEqual([readMemoryMiB(), readMemoryMiB({}), readMemoryMiB({ memoryMiB: 64 })], [512, 512, 64]);
  });

  it('should refuse a limit in which no node can run', () => {
    for (const memoryMiB of [0, 63, 100.5, '256', null])
      assert.throws(
        () => readMemoryMiB({ memoryMiB }),
        /UsageError: settings.memoryMiB: expected an integer/,
      );
  });
});
