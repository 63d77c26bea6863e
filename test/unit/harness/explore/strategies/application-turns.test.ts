import assert from 'node:assert/strict';
import { createApplicationTurns } from '../../../../../harness/explore/strategies/application-turns.ts';
import { faults } from '../../../../../nemesis/index.ts';

function drawRuns(names, { isSimulated = false, count = 6, ...more } = {}) {
  const parts = names.map((name) => {
    const family = faults.find((one) => one.name === name);
    return { family, kinds: name === 'kill' ? ['one-of-app'] : Object.keys(family.kinds) };
  });
  const space = { workloads: ['jobs'], nodeCounts: [3], parts, fixed: { timeLimitMs: 30_000 }, ...more };
  const { draw } = createApplicationTurns(space, ['db', 'app-1', 'app-2'], isSimulated);
  return Array.from({ length: count }, (_, at) => draw(String(at + 1)));
}

/** The length and the families of the runs of one round. */
const listRuns = (...names) =>
  drawRuns(names).map(({ timeLimitMs, faults: schedule }) =>
    [timeLimitMs / 1000, ...new Set(schedule.map(({ plan }) => plan.family))].join(' '),
  );
const listKinds = (run) => [...new Set(run.faults.map(({ plan }) => `${plan.family}:${plan.kind}`))];
const USUAL = ['statements', 'steps', 'kill', 'outage'];

describe('the search of an application', () => {
  it('should take turns between runs with an outage, with only deaths, and with all short faults', () => {
    assert.deepEqual(listRuns('statements', 'kill', 'outage'), [
      '30 statements kill outage',
      '10 kill',
      '18 kill',
      '18 statements',
      '30 statements kill outage',
      '18 statements kill',
    ]);
  });

  it('should give every run a fault, though none fits its turn', () => {
    assert.deepEqual(
      new Set(listRuns('statements')),
      new Set(['30 statements', '10 statements', '18 statements']),
    );
    assert.deepEqual(new Set(listRuns('outage')), new Set(['30 outage']));
  });

  it('should give each fault that breaks connections a long run of its own', () => {
    const alone = drawRuns(USUAL, { isSimulated: true, count: 45 })
      .filter(({ timeLimitMs }) => timeLimitMs === 30_000)
      .map(listKinds)
      .filter((kinds) => kinds.length === 1 && !kinds[0].includes('pause'));
    assert.deepEqual(alone.flat().slice(0, 5).toSorted(), [
      'statements:commit',
      'statements:idle',
      'statements:reply',
      'statements:transaction',
      'steps:reset',
    ]);
  });

  it('should disturb some starts in each way, unless the search leaves statements alone', () => {
    const listStarts = (names) =>
      drawRuns(names, { isSimulated: true, count: 45 }).map(({ startTrouble }) =>
        startTrouble === undefined ? 'none' : (startTrouble.breaks ?? 'delay'),
      );
    assert.deepEqual(
      new Set(listStarts(USUAL)),
      new Set(['none', 'delay', 'reply', 'transaction', 'commit']),
    );
    assert.deepEqual(new Set(listStarts(['kill', 'outage'])), new Set(['none']));
  });

  it('should have many clients at full speed on processes, unless the user sets a pace', () => {
    const fast = drawRuns(USUAL).filter(({ rate }) => rate === undefined);
    assert.deepEqual(
      fast.map(({ concurrency }) => concurrency),
      [40],
    );
    assert.ok(fast[0].faults.every(({ start }) => start >= 7000));
    for (const run of drawRuns(USUAL, { rate: 30, concurrency: () => 4 }))
      assert.partialDeepStrictEqual(run, { rate: 30, concurrency: 4 });
    assert.ok(drawRuns(USUAL, { isSimulated: true, count: 15 }).every(({ rate }) => rate > 0));
  });
});
