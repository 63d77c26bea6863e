import assert from 'node:assert/strict';
import { drawScenario } from '../../../../harness/explore/swarm.ts';
import { WEIGHTS, familyWeights } from '../../../../harness/explore/weights.ts';
import { loadSubject } from '../../../../harness/plan/plan.ts';
import { planSearch } from '../../../../harness/plan/search.ts';
import { faults, kill } from '../../../../nemesis/index.ts';

const plan = async (options) => planSearch(await loadSubject('raft', options, 'sim'), options);
const seeds = (first, length) => Array.from({ length }, (_, at) => String(first + at));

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
    const { space } = await plan({ runtime: 'process', nemesis: 'kill,pause,partition,packets' });
    for (const workloads of ['a', 'ab', 'abc', 'abcd', 'abcdef'].map((names) => names.split('')))
      for (const inTurn of [2, 3, 4].map((length) => space.parts.slice(0, length)))
        for (const first of [0, 1, 987_654_321]) {
          // Rare families hardly ever join a run by chance, which would hide a missing turn.
          const rotating = {
            ...space,
            workloads,
            parts: [],
            rareParts: inTurn,
            real: { ...space.real, inTurn },
          };
          const count = workloads.length * inTurn.length;
          const pairs = seeds(first, count)
            .map((seed) => drawScenario(rotating, seed))
            .flatMap((one) => one.faults.map((fault) => `${one.workload} ${fault.plan.family}`));
          assert.equal(new Set(pairs).size, count);
        }
  });

  it("should weigh only families that exist, and prefer a family's own weight", () => {
    for (const name of Object.keys(WEIGHTS.families))
      assert.ok(
        faults.some((family) => family.name === name),
        name,
      );
    assert.equal(familyWeights(kill).searchShare, WEIGHTS.families.kill.searchShare);
    assert.equal(familyWeights({ ...kill, searchShare: 0.9 }).searchShare, 0.9);
  });
});
