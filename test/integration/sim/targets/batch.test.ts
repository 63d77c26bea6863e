/** Both batch engines under drawn faults. */
import assert from 'node:assert/strict';
import { verify } from '../../../../harness/api/mocha.ts';
import { inSimulator } from '../../../support/in-simulator.ts';
import { assertRepeatable } from '../../../support/repeatable.ts';
import { simulate } from '../../../support/simulate.ts';

for (const target of ['mapreduce', 'dataflow']) {
  describe(`simulated ${target}`, () => {
    it('should give the same run for the same seed', () => assertRepeatable(target));

    const nemesis = 'partition,kill,pause,power';
    verify(target, inSimulator({ nemesis, timeLimit: '15s' }));

    it('should finish jobs under these faults', async () => {
      const { history } = await simulate({ target, seed: 1, nemesis, timeLimitMs: 15_000 });
      assert.ok(history.filter(({ value }) => value?.state === 'succeeded').length > 20);
    });
  });
}
