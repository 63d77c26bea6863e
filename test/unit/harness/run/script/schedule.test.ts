import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { createRandom } from '../../../../../harness/base/random.ts';
import { type ScheduledFault, generateSchedule } from '../../../../../harness/run/script/schedule.ts';
import { faults } from '../../../../../nemesis/index.ts';
import { STEP_KINDS } from '../../../../../nemesis/process/chain-kinds.ts';

const NODES = ['n1', 'n2', 'n3', 'n4', 'n5'];

function draw(seed: number, names: readonly string[], limitMs = 30_000): ScheduledFault[] {
  const parts = faults
    .filter((family) => names.includes(family.name))
    .map((family) => ({
      family,
      kinds: Object.keys(family.kinds).filter((kind) => !STEP_KINDS.includes(kind)),
    }));
  return generateSchedule(parts, NODES, createRandom(seed), { limitMs, intervalMs: 5000 });
}

describe('generateSchedule', () => {
  it('should give the same faults at the same times for the same seed, and others for another', () => {
    assert.deepEqual(draw(1, ['partition', 'kill']), draw(1, ['partition', 'kill']));
    assert.notDeepEqual(draw(1, ['partition', 'kill']), draw(2, ['partition', 'kill']));
  });

  it('should not change one family when another is added', () => {
    const plans = (names: readonly string[]): unknown =>
      draw(3, names)
        .filter((fault) => fault.plan.family === 'kill')
        .map(({ start, end, plan }) => ({ start, end, plan }));
    assert.deepEqual(plans(['kill']), plans(['kill', 'pause', 'partition']));
  });

  it('should separate faults of one family, end them in time, and number them in order', async () => {
    await fc.assert(
      fc.property(fc.nat(), fc.integer({ min: 1000, max: 60_000 }), (seed, limitMs) => {
        const schedule = draw(seed, ['partition', 'kill', 'pause'], limitMs);
        schedule.forEach((fault, index) => {
          assert.equal(fault.id, index);
          assert.ok(fault.start <= fault.end && fault.end <= limitMs);
        });
        for (const family of ['partition', 'kill', 'pause']) {
          const own = schedule.filter((fault) => fault.plan.family === family);
          own.slice(1).forEach((fault, index) => assert.ok(fault.start >= (own[index]?.end ?? 0)));
        }
      }),
    );
  });

  it('should let some faults overlap with the next of their family', () => {
    const schedule = draw(1, ['partition'], 120_000);
    const handovers = schedule.slice(1).filter((fault, index) => fault.start === schedule[index]?.end);
    assert.ok(
      handovers.length > 0 && handovers.length < schedule.length / 2,
      `${handovers.length} of ${schedule.length}`,
    );
  });

  it('should draw every kind before any is repeated, and favourites twice as often', () => {
    for (let seed = 0; seed < 50; seed++) {
      const kills = draw(seed, ['kill'], 600_000).map((fault) => fault.plan.kind);
      for (let start = 0; start + 6 <= kills.length; start += 6) {
        const dealt = kills.slice(start, start + 6).sort();
        assert.deepEqual(dealt, ['all', 'leader', 'leader', 'majority', 'minority', 'one']);
      }
    }
  });

  it('should draw at least four faults in half a minute with three families', () => {
    for (let seed = 0; seed < 100; seed++) assert.ok(draw(seed, ['partition', 'kill', 'pause']).length >= 4);
  });
});
