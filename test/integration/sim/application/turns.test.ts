/** The turns of a search that are there for one kind of bug. Each finds such a bug, and passes its fix. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { toOutcome } from '../../../../harness/explore/evaluate/outcome.ts';
import { judge, simulate } from '../../../../harness/explore/evaluate/simulate.ts';
import { loadSubject } from '../../../../harness/plan/plan.ts';
import { planSearch } from '../../../../harness/plan/search.ts';
import { ANY_FAULT } from '../../../../harness/run/checks/requirements.ts';
import { parseScenario } from '../../../../harness/repro/run/scenario.ts';
import { ROOT } from '../../../support/e2e/cli.ts';
import { requirePrograms } from '../../../support/programs.ts';

const CHECK_MS = 60_000;
const SEEDS = {
  delayedStarts: ['10', '15', '26', '31', '42', '47'],
  repeatedReply: '11',
  calm: '13',
  commitsLostAtStart: '44',
  pauses: ['112', '128', '144', '160', '176', '192'],
};

async function run(name, seed, options, change = {}) {
  const file = join(ROOT, `test/fixtures/external/app/${name}.ts`);
  const { testbed, createScenario } = planSearch(
    await loadSubject(file, { runtime: 'sim', ...options }),
    options,
  );
  // As a repro holds it.
  const scenario = parseScenario(JSON.parse(JSON.stringify({ ...createScenario(seed), ...change })), name);
  const simulated = await simulate(scenario, testbed);
  const {
    valid,
    symptoms,
    shown,
    notes = [],
  } = toOutcome(simulated, await judge(simulated, testbed, CHECK_MS), {});
  return {
    verdict: valid === false ? symptoms.names.join() : valid,
    met: shown?.met,
    notes: notes.join('\n'),
  };
}

describe('the turns of a simulated search', () => {
  before(function () {
    requirePrograms(this, 'redis-server', 'pg_createcluster', 'cc');
  });

  it('should drain a pool that leaks', async () => {
    const drain = (leaks) =>
      run('signups', SEEDS.repeatedReply, {
        param: `poolSize=2,leaks=${leaks}`,
        timeLimit: '4s',
        recoveryLimit: '8s',
      });
    assert.match((await drain(true)).verdict, /^recovery: /);
    assert.equal((await drain(false)).verdict, true);
  });

  it('should find a lock that is lost without a fault', async () => {
    const compete = (countsWait) =>
      run('locks', SEEDS.calm, { param: `countsWait=${countsWait}`, timeLimit: '8s' });
    assert.equal((await compete(true)).verdict, 'one-holder: lock lost early');
    assert.equal((await compete(false)).verdict, true);
  });

  it('should find a holder that takes back a lock which has expired during its pause', async () => {
    const compete = async (seed, retakes) =>
      (await run('locks', seed, { param: `retakes=${retakes}` })).verdict;
    let found;
    for (const seed of SEEDS.pauses)
      if (found === undefined && (await compete(seed, true)) === 'one-holder: holder not told of its loss')
        found = seed;
    assert.notEqual(found, undefined);
    assert.equal(await compete(found, false), true);
  });

  describe('that disturb the start', () => {
    const start = (seed, param, change = {}) =>
      run('migrations', seed, { param, rate: 20 }, { faults: [], ...change });

    it('should find data that a race has left wrong', async () => {
      let found;
      for (const seed of SEEDS.delayedStarts)
        if (found === undefined && (await start(seed, 'locks=false')).verdict === 'invariants: one admin')
          found = seed;
      assert.notEqual(found, undefined);
      assert.equal((await start(found, 'locks=true')).verdict, true);
    });

    it('should find an instance that never comes up after a broken connection', async () => {
      assert.equal((await start(SEEDS.commitsLostAtStart, 'expires=false')).verdict, 'startup: not ready');
      assert.equal(
        (await start(SEEDS.commitsLostAtStart, 'expires=false', { startTrouble: undefined })).verdict,
        true,
      );
    });

    it('should pass one that exits and comes up again, and count that as no fault', async () => {
      const { verdict, met, notes } = await start(SEEDS.commitsLostAtStart, 'expires=true');
      assert.equal(verdict, true);
      assert.match(notes, /The supervisor restarted app-\d/);
      assert.ok(met.length > 0 && !met.includes(ANY_FAULT), met.join());
    });
  });
});
