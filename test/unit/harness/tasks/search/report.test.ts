/** With which command a search goes on that ended without a verdict. */
import assert from 'node:assert/strict';
import { prepareExploration, type ExploreOptions } from '../../../../../harness/tasks/search/plan.ts';
import { buildReport } from '../../../../../harness/tasks/search/report.ts';
import type { Exploration } from '../../../../../harness/explore/exploration.ts';
import { temporaryDirectory } from '../../../../support/e2e/cli.ts';

const CALM: Exploration = {
  runs: 12,
  next: 13,
  operations: 1,
  simulatedMs: 1,
  elapsedMs: 1,
  behaviours: 1,
  found: [],
  unjudged: { runs: 0, thin: 0, harnessFailures: 0, reasons: [], untested: [] },
  interrupted: false,
};
const RAFT = 'npx splitbrain explore raft --nemesis kill --time-limit 5s --operation-timeout 3s';

describe('the command after a search', () => {
  const scratch = temporaryDirectory();
  after(() => scratch.remove());

  async function ending(exploration: Partial<Exploration>, more: Partial<ExploreOptions> = {}) {
    const options = {
      nemesis: 'kill',
      timeLimit: '5s',
      operationTimeout: '3s',
      shrink: true,
      out: scratch.path,
      ...more,
    };
    const prepared = await prepareExploration('raft', options);
    return buildReport({ tested: new Map(), known: new Map(), ...CALM, ...exploration }, 'unknown', prepared);
  }

  it('should repeat the first run that was not judged, of what was never tested before all others', async () => {
    const reasons = [{ reason: 'out of time', runs: 3, seeds: ['4', '5', '6'] }];
    const unjudged = { ...CALM.unjudged, runs: 3, reasons };
    assert.equal((await ending({ unjudged })).repeat, `${RAFT} --seeds 4..4`);
    const untested = [{ part: 'the workload kv', runs: 10, seeds: ['9'] }];
    const { repeat, goOn } = await ending({ unjudged: { ...unjudged, untested } });
    assert.deepEqual([repeat, goOn], [`${RAFT} --seeds 9..9`, undefined]);
    assert.equal((await ending({})).repeat, undefined);
  });

  it('should go on where the search was interrupted', async () => {
    const interrupted = { interrupted: true };
    const seeds = await ending(interrupted, { seeds: '1..20', keepGoing: true });
    assert.equal(seeds.goOn, `${RAFT} --seeds 13..20 --keep-going`);
    assert.equal((await ending(interrupted, { budget: '5m' })).goOn, `${RAFT} --budget 5m`);
    assert.equal((await ending(interrupted)).goOn, RAFT);
  });

  it('should give a search more time in which no run was begun', async () => {
    assert.equal((await ending({ runs: 0 }, { budget: '1ms' })).goOn, `${RAFT} --budget 60s`);
  });
});

describe('the time for shrinking', () => {
  const scratch = temporaryDirectory();
  after(() => scratch.remove());

  const times = async (more: Partial<ExploreOptions>) =>
    (
      await prepareExploration('raft', {
        timeLimit: '5s',
        operationTimeout: '3s',
        shrink: true,
        out: scratch.path,
        ...more,
      })
    ).shrinking;

  it('should be no longer than the search may take, for all failures together', async () => {
    assert.deepEqual(await times({ budget: '20s' }), { eachMs: 60_000, allMs: 20_000 });
    assert.deepEqual(await times({ budget: '8h' }), { eachMs: 60_000, allMs: 8 * 3_600_000 });
    assert.deepEqual(
      await times({ budget: '1s' }),
      { eachMs: 60_000, allMs: 10_000 },
      'enough to get anywhere',
    );
    for (const seeds of [{}, { seeds: '20' }])
      assert.deepEqual(await times(seeds), { eachMs: 60_000, allMs: 60_000 });
  });

  it('should be for each failure what the user says', async () => {
    assert.deepEqual(await times({ budget: '20s', shrinkBudget: '2m' }), {
      eachMs: 120_000,
      allMs: Infinity,
    });
  });
});
