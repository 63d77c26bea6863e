/**
 * The next start cleans up after a harness that was killed under faults. `npm run tool -- crashes` tries many more
 * moments.
 */
import assert from 'node:assert/strict';
import { killAfter } from '../../tools/crashes/moment.ts';
import { requireDocker } from '../../integration/docker/engine.ts';

describe('a killed harness', function () {
  async function leavesNothing(runtime: string, moments: readonly number[]): Promise<void> {
    for (const afterMs of moments) {
      const { left, during } = await killAfter(runtime, 'its cluster up', afterMs, `${runtime}-${afterMs}`);
      assert.deepEqual(left, [], during);
    }
  }

  it('should leave no process that the next start does not end', () => leavesNothing('process', [300, 1500]));

  describe('with nodes in containers', () => {
    before(requireDocker);
    it('should leave nothing in the engine or on the host that the next start does not remove', () =>
      leavesNothing('docker', [300, 2500]));
  });
});
