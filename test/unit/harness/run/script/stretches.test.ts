import assert from 'node:assert/strict';
import { createRandom } from '../../../../../harness/base/random.ts';
import { generateStretches } from '../../../../../harness/run/script/stretches.ts';
import { faults } from '../../../../../nemesis/index.ts';

const PARTS = ['statements', 'steps', 'kill', 'terminate', 'outage'].map((name) => {
  const family = faults.find((one) => one.name === name);
  return { family, kinds: ['kill', 'terminate'].includes(name) ? ['one-of-app'] : Object.keys(family.kinds) };
});
const generate = (seed, limitMs, intervalMs = 3000) =>
  generateStretches(PARTS, ['db', 'app-1', 'app-2'], createRandom(String(seed)), { limitMs, intervalMs });
const isOfConnections = ({ plan }) => plan.family === 'statements' || ['wait', 'reset'].includes(plan.kind);
const listOutages = (schedule) => schedule.filter(({ plan }) => plan.family === 'outage');

describe("the schedule of an application's faults", () => {
  const schedules = Array.from({ length: 50 }, (_, seed) => generate(seed, 30_000, 1500 + 70 * seed));

  it('should begin with every fault of connections, and end with an outage of 10 to 15 s', () => {
    for (const schedule of schedules) {
      const first = schedule.slice(0, schedule.filter(isOfConnections).length);
      assert.ok(first.every((fault) => isOfConnections(fault) && fault.start >= 1000));
      assert.equal(new Set(first.map(({ plan }) => plan.kind)).size, 7);
      const { plan, start, end } = schedule.at(-1);
      assert.deepEqual([plan.family, end], ['outage', 30_000]);
      assert.ok(end - start >= 10_000 && end - start <= 15_000);
    }
  });

  it('should give each fault of nodes its time to itself', () => {
    for (const schedule of schedules) {
      const ofNodes = schedule.filter((fault) => !isOfConnections(fault));
      assert.ok(ofNodes.length > 1);
      for (const fault of ofNodes)
        assert.ok(
          schedule.every((other) => other === fault || other.end < fault.start || other.start > fault.end),
        );
    }
  });

  it('should have an outage in each half minute, and none that is cut short', () => {
    assert.equal(listOutages(generate(1, 90_000)).length, 3);
    assert.equal(listOutages(generate(1, 15_000)).length, 1);
    assert.equal(listOutages(generate(1, 14_000)).length, 0);
  });

  it('should let late faults of connections keep their length, but only in the last round', () => {
    for (const fault of generate(1, 90_000))
      assert.equal(fault.keepsLength ?? false, isOfConnections(fault) && fault.start >= 60_000);
  });

  it('should follow from the seed', () => {
    assert.deepEqual(generate(1, 30_000), generate(1, 30_000));
    assert.notDeepEqual(generate(1, 30_000), generate(2, 30_000));
  });
});
