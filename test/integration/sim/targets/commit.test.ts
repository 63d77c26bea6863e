/**
 * The commit protocols in the simulator: their claims hold in each workload under the faults for which they are made,
 * and a run repeats byte for byte.
 */
import assert from 'node:assert/strict';
import { verify } from '../../../../harness/api/mocha.ts';
import { durability } from '../../../../checkers/index.ts';
import { countOutcomes } from '../../../../harness/history/operation.ts';
import { inSimulator, moreThan } from '../../../support/in-simulator.ts';
import { assertRepeatable } from '../../../support/repeatable.ts';
import { simulate } from '../../../support/simulate.ts';

for (const [target, nemesis] of [
  ['two-phase-commit', 'partition,kill,pause,packets,crash-point'],
  ['three-phase-commit', 'kill,power,crash-point'],
]) {
  describe(`${target} in the simulator`, () => {
    it('should give the same history for the same seed, byte for byte', () => assertRepeatable(target));

    const workload = ['bank', 'list-append', 'rw-register'];
    verify(
      target,
      inSimulator({
        workload,
        nemesis,
        runs: 2,
        rate: 60,
        timeLimit: '8s',
        check: moreThan(2 * 10, 'transfer', 'txn'),
      }),
    );

    for (const workload of ['list-append', 'rw-register']) {
      it(`should cover every written key with its final reads: ${workload}`, async () => {
        for (const seed of [1, 2]) {
          const { history } = await simulate({
            seed,
            target,
            workload,
            nemesis,
            rate: 60,
            timeLimitMs: 8000,
          });
          const { ok = 0 } = countOutcomes(history)['txn'] ?? {};
          assert.ok(ok > 10, `${ok} transactions succeeded`);
          const { valid, details } = await durability().check(history, { logs: {}, timeoutMs: 60_000 });
          assert.deepEqual([valid, details?.['unread']], [true, 0]);
        }
      });
    }
  });
}
