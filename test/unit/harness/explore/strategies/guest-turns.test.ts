import assert from 'node:assert/strict';
import { loadSubject } from '../../../../../harness/plan/plan.ts';
import { planSearch } from '../../../../../harness/plan/search.ts';

const TARGET = 'test/tools/track-record/targets/etcd.ts';

async function drawRuns(options = {}) {
  const { createScenario } = planSearch(await loadSubject(TARGET, { runtime: 'vm' }), options);
  return Array.from({ length: 12 }, (_, at) => createScenario(String(at + 1)));
}

describe('the runs of a search in a guest', () => {
  it('should give each workload one of the first runs, and each theme', async () => {
    const runs = await drawRuns();
    assert.deepEqual(new Set(runs.slice(0, 3).map(({ workload }) => workload)).size, 3);
    const themed = runs.flatMap(({ workload, seed }) => (seed % 4 === 0 ? [] : `${workload} ${seed % 4}`));
    assert.equal(new Set(themed).size, 9);
  });

  it('should share the steps among the workloads', async () => {
    const measure = ({ faults }) => new Set(faults.map(({ start }) => start)).size;
    assert.deepEqual(
      [measure((await drawRuns())[1]), measure((await drawRuns({ workload: 'register' }))[1])],
      [10, 30],
    );
  });

  it('should soon cut the power of the smallest cluster, unless the user has named the size', async () => {
    const { nodes, faults, rate } = (await drawRuns())[3];
    assert.deepEqual(nodes, ['n1']);
    assert.ok(faults.some(({ plan }) => plan.family === 'power') && rate <= 30);
    assert.ok((await drawRuns({ nodes: '3' })).every((run) => run.nodes.length === 3));
  });

  it("should hold the leader's syncs for seconds within eight runs, if the search may do that", async () => {
    const isStuck = ({ faults }) =>
      faults.some(({ plan, start, end }) => plan.kind === 'stuck-sync' && end - start > 5000);
    assert.ok((await drawRuns()).slice(0, 8).some(isStuck));
    assert.ok(!(await drawRuns({ nemesis: 'kill,partition' })).some(isStuck));
  });
});
