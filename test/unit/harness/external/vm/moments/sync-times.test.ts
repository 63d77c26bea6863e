import assert from 'node:assert/strict';
import { createRandom } from '../../../../../../harness/base/random.ts';
import { createSyncTimes } from '../../../../../../harness/external/vm/moments/sync-times.ts';
import { parseSettings } from '../../../../../../harness/simulator/options.ts';

describe("the time of a guest's sync", () => {
  it('should be long only for a rarely synced file, and only with the setting', () => {
    for (const stalls of [0, 1]) {
      const drawMs = createSyncTimes(parseSettings({ syncMs: { constant: 2 }, stalls }), createRandom(1));
      const segments = Array.from({ length: 50 }, (_, number) => drawMs(`wal/${number}.log`));
      assert.deepEqual(new Set(segments), new Set([2]));
      assert.equal(drawMs('snapshot') >= 100, stalls === 1);
    }
  });
});
