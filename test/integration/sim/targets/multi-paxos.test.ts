/**
 * Multi-Paxos in the simulator. Runs repeat byte for byte, it is correct under faults while its logs are compacted, and
 * its broken variants are caught.
 */
import assert from 'node:assert/strict';
import { verify } from '../../../../harness/api/mocha.ts';
import { countOutcomes } from '../../../../harness/history/operation.ts';
import { readDecisions } from '../../../../reports/decisions.ts';
import { decisionsSection } from '../../../../reports/html/decisions-section.ts';
import { inSimulator } from '../../../support/in-simulator.ts';
import { assertRepeatable } from '../../../support/repeatable.ts';
import { simulate } from '../../../support/simulate.ts';
import { verdictOn } from '../../../support/verdict.ts';

const target = 'multi-paxos';
const workload = 'register';

describe('Multi-Paxos in the simulator', function () {
  it('should give the same history for the same seed, byte for byte', () => assertRepeatable(target));

  it('should keep its promises under partitions, kills and pauses, and compact its log', async () => {
    for (const seed of [1, 2]) {
      const run = await simulate({ target, seed, workload, rate: 150, timeLimitMs: 12_000 });
      assert.deepEqual(run.problems, [], `seed ${seed}`);
      assert.equal(await verdictOn(run, target, workload), true, `seed ${seed}`);
      assert.ok((countOutcomes(run.history)['write']?.ok ?? 0) > 200, `seed ${seed}`);
      const snapshots = Object.values(run.logs)
        .flat()
        .filter(({ event }) => event === 'snapshot-taken');
      assert.ok(snapshots.length > 0, `seed ${seed}`);
    }
  });

  it('should decide in three message delays, and draw them in its report without collisions', async () => {
    const run = await simulate({ target, seed: 1, workload, rate: 100, nemesis: 'none', timeLimitMs: 5000 });
    const decisions = readDecisions(run.logs) ?? assert.fail('nodes tell nothing');
    const [classic = assert.fail(), ...others] = decisions.kinds;
    assert.deepEqual([classic.round, others, decisions.collisions], ['classic', [], undefined]);
    assert.deepEqual(
      classic.byDelays.map(({ delays }) => delays),
      [3],
    );
    // Only updates that were not reported before the run ended may be missing.
    const updates = run.history.filter(({ f, type }) => type === 'ok' && f !== 'read').length;
    assert.ok(classic.commands > updates - 64, `${classic.commands} of ${updates}`);
    const { html } = decisionsSection(decisions, { plan: { runtime: 'sim' } });
    assert.match(html, /classic rounds: \d+ commands took 3 message delays \(100%\)/);
    assert.doesNotMatch(html, /collided|fast round/);
  });

  verify(target, inSimulator({ variant: 'gap-skip', workload, rate: 100, seed: 2, expect: 'caught' }));
});
