/**
 * Sagas in the simulator. Runs repeat byte for byte, and every workload passes under faults, with sagas that were done
 * and others that were compensated. For the broken variants see test/unit/targets/saga/broken.test.ts.
 */
import assert from 'node:assert/strict';
import { countOutcomes } from '../../../../harness/history/operation.ts';
import { assertRepeatable } from '../../../support/repeatable.ts';
import { simulate } from '../../../support/simulate.ts';
import { verdictOn } from '../../../support/verdict.ts';

const target = 'saga';

describe('sagas in the simulator', function () {
  it('should give the same history for the same seed, byte for byte', () => assertRepeatable(target));

  for (const [workload, f] of [
    ['trip', 'trip'],
    ['trip-by-events', 'trip'],
    ['transfer', 'transfer'],
    ['plans', 'saga'],
  ]) {
    it(`should keep its promises under partitions, kills, pauses and crash points: ${workload}`, async () => {
      for (const seed of [1, 2]) {
        const nemesis = 'partition,kill,pause,crash-point';
        const run = await simulate({ target, seed, workload, nemesis, rate: 50 });
        assert.deepEqual(run.problems, [], `seed ${seed}`);
        assert.equal(await verdictOn(run, target, workload), true, `seed ${seed}`);
        const { ok = 0, fail = 0 } = countOutcomes(run.history)[f] ?? {};
        assert.ok(ok > 20 && fail > 10, `seed ${seed}: ${ok} done, ${fail} failed`);
      }
    });
  }
});
