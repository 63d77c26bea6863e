/** The runs that tests, searches and replays plan for a simulated application. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { poolEvaluator } from '../../../../harness/explore/evaluate/pool.ts';
import { slowDownForRealNodes } from '../../../../harness/repro/tasks/slow-down.ts';
import { loadSubject } from '../../../../harness/plan/plan.ts';
import { planSearch } from '../../../../harness/plan/search.ts';
import { planTest } from '../../../../harness/plan/test.ts';
import { ROOT } from '../../../support/e2e/cli.ts';
import { requirePrograms } from '../../../support/programs.ts';

const load = (options, name = 'jobs') =>
  loadSubject(join(ROOT, `test/fixtures/external/app/${name}.ts`), options);
const listFamilies = (runs) => new Set(runs.flatMap(({ faults }) => faults.map(({ plan }) => plan.family)));

async function runInPool(param) {
  const { testbed, createScenario } = planSearch(await load({ runtime: 'sim', param }, 'asks'), { param });
  const pool = poolEvaluator(testbed.modules, { jobs: 1 });
  return pool.evaluate(createScenario('1')).finally(() => pool.close());
}

describe('the plan of a simulated application', () => {
  let simulated;
  let real;
  function drawRound(options) {
    const { strategy, createScenario } = planSearch(simulated, options);
    return Array.from({ length: strategy.cycleLength }, (_, at) => createScenario(String(at + 1)));
  }
  before(async function () {
    requirePrograms(this, 'redis-server', 'cc');
    simulated = await load({ runtime: 'sim' });
    real = await load({});
  });

  it('should begin a search with brief runs, and reach all usual faults in a round', () => {
    const round = drawRound({});
    assert.deepEqual(
      round.slice(0, 3).map(({ timeLimitMs }) => timeLimitMs),
      [1000, 2000, 30_000],
    );
    assert.deepEqual(
      listFamilies(round),
      new Set('statements steps kill terminate pause partition outage'.split(' ')),
    );
    for (const { nodes } of round) assert.deepEqual(nodes, real.runtime.nodes);
  });

  it('should give every run the faults and the limits that are asked for', () => {
    for (const nemesis of ['clock', 'outage', 'statements'])
      for (const run of drawRound({ nemesis })) assert.deepEqual(listFamilies([run]), new Set([nemesis]));
    for (const { faults, timeLimitMs, rate } of drawRound({ nemesis: 'none', timeLimit: '800ms', rate: 7 }))
      assert.deepEqual([faults, timeLimitMs, rate], [[], 800, 7]);
  });

  it('should name the simulator in commands and remedies', () => {
    assert.match(planSearch(simulated, {}).command(), / --runtime sim /);
    assert.throws(() => planTest(real, { sim: 'latency=5' }), /add --runtime sim/);
  });

  it('should refuse the settings that would have no effect', () => {
    assert.throws(() => planTest(simulated, { sim: 'timers=1' }), /--sim: only latency, boot, .* apply/);
    assert.equal(planTest(simulated, { sim: 'splits=0.1' }).createScenario('1').settings.splits, 0.1);
    for (const { settings } of drawRound({ sim: 'latency=5' }))
      assert.deepEqual(settings.latencyMs, { constant: 5 });
  });

  it('should limit the rate of a test only in the simulator', async () => {
    const subjects = await Promise.all(['sim', 'process'].map((runtime) => load({ runtime }, 'locks')));
    assert.deepEqual(
      subjects.map((subject) => planTest(subject, {}).createScenario('1').rate),
      [100, undefined],
    );
  });

  it('should give a simulated repro slack on processes, and leave a real one as it is', () => {
    const operations = [{ at: 0, thread: 0, f: 'enqueue', value: 1 }];
    const adapt = (runtime, ...faults) =>
      slowDownForRealNodes(
        { runtime, scenario: { ...drawRound({})[0], timeLimitMs: 4, operations, faults } },

        real.runtime,
      )?.faults.map(({ plan, end }) => `${plan.kind} until ${end}`);
    assert.deepEqual(adapt('sim'), ['delay until 2000']);
    assert.deepEqual(adapt('sim', { start: 0, end: 4, plan: { family: 'statements', kind: 'commit' } }), [
      'commit until 2250',
    ]);
    assert.equal(adapt('process'), undefined);
  });

  it('should hand a refusal from the pool to the user', async () => {
    await using server = createServer().listen(0, '127.0.0.1');
    await once(server, 'listening');
    await assert.rejects(runInPool(`does=dials,port=${server.address().port}`), { name: 'UsageError' });
  });

  it('should name the line of an endless loop', async () => {
    const { failure } = await runInPool('does=loops');
    assert.match(failure.summary, /^app-\d is blocking the event loop.* look \(.*asks\.ts:\d+/);
  });
});
