/**
 * The commit protocols in the simulator: their claims hold in each workload under the faults for which they are made,
 * and a run repeats byte for byte.
 */
import assert from 'node:assert/strict';
import { durability } from '../../../checkers/index.ts';
import { countOutcomes } from '../../../harness/history/operation.ts';
import { assertKept } from '../../fixtures/kept-promises.ts';
import { assertRepeatable } from '../../fixtures/repeatable.ts';

for (const [target, nemesis] of [
  ['two-phase-commit', 'partition,kill,pause,packets,crash-point'],
  ['three-phase-commit', 'kill,power,crash-point'],
]) {
  describe(`${target} in the simulator`, () => {
    it('should give the same history for the same seed, byte for byte', () => assertRepeatable(target));

    for (const [workload, f] of [
      ['bank', 'transfer'],
      ['list-append', 'txn'],
      ['rw-register', 'txn'],
    ]) {
      it(`should keep its promises under faults: ${workload}`, async () => {
        for (const seed of [1, 2]) {
          const { history } = await assertKept({
            seed,
            target,
            workload,
            nemesis,
            rate: 60,
            timeLimitMs: 8000,
          });
          const { ok = 0 } = countOutcomes(history)[f] ?? {};
          assert.ok(ok > 10, `${ok} of ${f} succeeded`);
          if (f !== 'txn') continue;
          const { valid, details } = await durability().check(history, { logs: {}, timeoutMs: 60_000 });
          assert.deepEqual(
            [valid, details?.['unread']],
            [true, 0],
            'the final reads cover every written key',
          );
        }
      });
    }
  });
}
