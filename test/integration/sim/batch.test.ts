/** Both batch engines under drawn faults. */
import assert from 'node:assert/strict';
import { assertKept } from '../../fixtures/kept-promises.ts';
import { assertRepeatable } from '../../fixtures/repeatable.ts';

for (const target of ['mapreduce', 'dataflow']) {
  describe(`simulated ${target}`, () => {
    it('should give the same run for the same seed', () => assertRepeatable(target));

    it('should keep its promises under partitions, kills, pauses and power failures', async () => {
      const nemesis = 'partition,kill,pause,power';
      const { history } = await assertKept({ target, seed: 1, nemesis, timeLimitMs: 15_000 });
      assert.ok(history.filter(({ value }) => value?.state === 'succeeded').length > 20);
    });
  });
}
