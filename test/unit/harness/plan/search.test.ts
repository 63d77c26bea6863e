import assert from 'node:assert/strict';
import { WEIGHTS, getFamilyWeights } from '../../../../harness/explore/strategies/weights.ts';
import { loadSubject } from '../../../../harness/plan/plan.ts';
import { explainLeftOut, planSearch } from '../../../../harness/plan/search.ts';
import { faults, kill } from '../../../../nemesis/index.ts';

const plan = async (options) => planSearch(await loadSubject('raft', options, 'sim'), options);
const seeds = (first, length) => Array.from({ length }, (_, at) => String(first + at));
const listPairs = (scenarios) =>
  scenarios.flatMap((one) => one.faults.map((fault) => `${one.workload} ${fault.plan.family}`));

describe('the plan of a search', () => {
  it('should count 2n clients for the nodes of each run, and keep a plain number', async () => {
    const sizes = async (concurrency) => {
      const scenarios = seeds(1, 20).map((await plan({ concurrency })).createScenario);
      return new Set(scenarios.map((one) => `${one.concurrency} on ${one.nodes.length}`));
    };
    assert.deepEqual(await sizes('2n'), new Set(['10 on 5', '6 on 3']));
    assert.deepEqual(await sizes(7), new Set(['7 on 5', '7 on 3']));
    await assert.rejects(plan({ concurrency: '3000n' }), /--concurrency: expected at most 10,000 clients/);
  });

  it('should give every pair of workload and family its turn on real clusters', async () => {
    const { space, strategy, createScenario } = await plan({
      runtime: 'process',
      nemesis: 'kill,pause,partition,packets',
    });
    for (const first of [0, 1, 987_654_321]) {
      const pairs = listPairs(seeds(first, strategy.cycleLength).map(createScenario));
      assert.equal(new Set(pairs).size, 4 * space.workloads.length);
    }
  });

  it('should give every pair a simulated run with few other families', async () => {
    const { space, createScenario } = await plan({});
    const count = space.workloads.length * space.parts.length;
    const narrow = seeds(4001, 4 * count)
      .map(createScenario)
      .filter((one) => new Set(listPairs([one])).size <= 3);
    const pairs = new Set(listPairs(narrow));
    for (const workload of space.workloads)
      for (const { family } of space.parts) assert.ok(pairs.has(`${workload} ${family.name}`), family.name);
  });

  it('should cut the power of a server, also in a scenario, only if it claims to survive that', async () => {
    const { testbed, runtime, reference } = await loadSubject('./test/fixtures/external/tally/target.ts', {});
    const abilities = new Map([...runtime.abilities, ['power', {}]]);
    const cutsPower = (under) => {
      const target = { ...testbed.target, claims: [{ property: 'p', checker: 'linearizable', under }] };
      const search = planSearch(
        { reference, testbed: { ...testbed, target }, runtime: { ...runtime, abilities } },
        {},
      );
      return [
        search.space.parts.some(({ kinds }) => kinds.includes('power-cut')),
        explainLeftOut(search).length,
      ];
    };
    assert.deepEqual(cutsPower('any'), [true, 0]);
    assert.deepEqual(cutsPower({ except: ['power'] }), [false, 1]);
  });

  it('should give a server at least as long to recover as to start', async () => {
    const subject = await loadSubject('./test/fixtures/external/tally/target.ts', {});
    const planLimit = (readyTimeoutMs) => {
      const { testbed } = subject;
      const target = { ...testbed.target, system: { ...testbed.target.system, readyTimeoutMs } };
      return planSearch({ ...subject, testbed: { ...testbed, target } }, {}).fixed.recoveryLimitMs;
    };
    assert.deepEqual([1000, 180_000].map(planLimit), [60_000, 180_000]);
  });

  it("should weigh only families that exist, and prefer a family's own weight", () => {
    for (const name of Object.keys(WEIGHTS.families))
      assert.ok(
        faults.some((family) => family.name === name),
        name,
      );
    assert.equal(getFamilyWeights(kill).searchShare, WEIGHTS.families.kill.searchShare);
    assert.equal(getFamilyWeights({ ...kill, searchShare: 0.9 }).searchShare, 0.9);
  });
});
