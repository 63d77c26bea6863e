import assert from 'node:assert/strict';
import { createApplicationTurns } from '../../../../harness/explore/application-turns.ts';
import { faults } from '../../../../nemesis/index.ts';

/** The length and the families of four runs in a row. */
function listRuns(...names) {
  const parts = names.map((name) => {
    const family = faults.find((one) => one.name === name);
    return { family, kinds: name === 'kill' ? ['one-of-app'] : Object.keys(family.kinds) };
  });
  const space = { workloads: ['jobs'], nodeCounts: [3], parts, fixed: { timeLimitMs: 30_000 } };
  const { draw } = createApplicationTurns(space, ['db', 'app-1', 'app-2'], false);
  return ['1', '2', '3', '4'].map((seed) => {
    const { timeLimitMs, faults: schedule } = draw(seed);
    return [timeLimitMs / 1000, ...new Set(schedule.map(({ plan }) => plan.family))].join(' ');
  });
}

describe('the search of an application', () => {
  it('should take turns between runs with an outage, with only deaths, and with all short faults', () => {
    assert.deepEqual(listRuns('statements', 'kill', 'outage'), [
      '30 statements kill outage',
      '18 kill',
      '30 statements kill outage',
      '18 statements kill',
    ]);
  });

  it('should give every run a fault, though none fits its turn', () => {
    assert.deepEqual(new Set(listRuns('statements')), new Set(['30 statements']));
    assert.deepEqual(new Set(listRuns('outage')), new Set(['30 outage']));
  });
});
