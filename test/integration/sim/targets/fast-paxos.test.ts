/**
 * Fast Paxos in the simulator. Runs repeat byte for byte, and it is correct under faults while votes collide and logs
 * are compacted. For its broken variants see test/unit/targets/fast-paxos/broken.test.ts.
 */
import assert from 'node:assert/strict';
import { countOutcomes } from '../../../../harness/history/operation.ts';
import { readDecisions } from '../../../../reports/decisions.ts';
import { assertRepeatable } from '../../../support/repeatable.ts';
import { simulate } from '../../../support/simulate.ts';
import { verdictOn } from '../../../support/verdict.ts';

const target = 'fast-paxos';
const workload = 'register';

describe('Fast Paxos in the simulator', function () {
  it('should give the same history for the same seed, byte for byte', () => assertRepeatable(target));

  it('should keep its promises under partitions, kills and pauses, in all kinds of rounds', async () => {
    for (const seed of [1, 2]) {
      const run = await simulate({ target, seed, workload, rate: 100, timeLimitMs: 12_000 });
      assert.deepEqual(run.problems, [], `seed ${seed}`);
      assert.equal(await verdictOn(run, target, workload), true, `seed ${seed}`);
      assert.ok((countOutcomes(run.history)['write']?.ok ?? 0) > 100, `seed ${seed}`);
      const { kinds = [], collisions } = readDecisions(run.logs) ?? {};
      assert.deepEqual(
        kinds.map(({ round }) => round),
        ['fast', 'classic', 'recovered'],
        `seed ${seed}`,
      );
      assert.ok((collisions?.collided ?? 0) > 0, `seed ${seed}`);
      const snapshots = Object.values(run.logs)
        .flat()
        .filter(({ event }) => event === 'snapshot-taken');
      assert.ok(snapshots.length > 0, `seed ${seed}`);
    }
  });
});
