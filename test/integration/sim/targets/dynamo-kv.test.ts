/**
 * The leaderless store in the simulator. Runs repeat byte for byte, and both kinds of quorums lose nothing under
 * faults. For the broken variants see test/unit/targets/dynamo-kv/broken.test.ts.
 */
import assert from 'node:assert/strict';
import { countOutcomes } from '../../../../harness/history/operation.ts';
import { moduleBeside } from '../../../../harness/base/module-url.ts';
import strict from '../../../../targets/dynamo-kv/strict.ts';
import sloppy from '../../../../targets/dynamo-kv/target.ts';
import { assertRepeatable } from '../../../support/repeatable.ts';
import { simulate } from '../../../support/simulate.ts';

const target = 'dynamo-kv';

describe('dynamo-kv in the simulator', () => {
  it('should give the same history for the same seed, byte for byte', () => assertRepeatable(target));

  for (const [quorums, module, { workloads }] of [
    ['sloppy', target, sloppy],
    ['strict', moduleBeside(import.meta.url, '../../../../targets/dynamo-kv/strict'), strict],
  ] as const) {
    it(`should lose no write under partitions, kills and pauses, and become equal: ${quorums} quorums`, async () => {
      const run = await simulate({ target: module, seed: 1, rate: 100, timeLimitMs: 10_000 });
      assert.deepEqual(run.problems, []);
      for (const { name, check } of workloads[0].checkers) {
        const { valid, summary } = await check(run.history, { logs: run.logs, timeoutMs: 10_000 });
        assert.equal(valid, true, `${name}: ${summary}`);
      }
      const { ok = 0, info = 0 } = countOutcomes(run.history)['write'] ?? {};
      assert.ok(ok > 200 && info > 0, `${ok} writes, ${info} without an answer`);
    });
  }
});
