import assert from 'node:assert/strict';
import { createRandom } from '../../../../../harness/base/random.ts';
import { planUnevenRestart } from '../../../../../harness/steps/search/uneven-restarts.ts';
import { faults as families } from '../../../../../nemesis/index.ts';

function plan({ size = 3, names = ['kill', 'partition'], kinds, isLong = false, seed = 1 }) {
  const nodes = Array.from({ length: size }, (_, at) => `n${at + 1}`);
  const parts = families
    .filter(({ name }) => names.includes(name))
    .map((family) => ({ family, kinds: kinds ?? Object.keys(family.kinds) }));
  const step = { parts, nodes, victim: 'n1', peers: nodes.slice(1), random: createRandom(seed) };
  return planUnevenRestart(step, isLong);
}

describe('an uneven restart', () => {
  it('should leave a bare majority, which has the node that was away last and any of the others', () => {
    for (const size of [3, 5]) {
      const everDown = new Set();
      for (let seed = 0; seed < 20; seed++) {
        const [crashes] = plan({ size, seed });
        const staying = crashes.filter(({ lastsMs }) => lastsMs === undefined);
        assert.deepEqual([crashes.length, staying.length], [size - 1, (size - 1) / 2]);
        assert.ok(crashes.every(({ plan: { parameters } }) => !parameters.includes('n2')));
        for (const { plan: crash } of staying) everDown.add(crash.parameters[0]);
      }
      assert.equal(everDown.size, size - 1);
    }
  });

  it('should keep the leader down while its successors restart', () => {
    const steps = plan({ isLong: true });
    const [[{ lastsSteps }]] = steps;
    assert.equal(steps.length, lastsSteps + 2);
    assert.ok(lastsSteps > 1 && steps.slice(1, lastsSteps).every(([{ lastsMs }]) => lastsMs === 0));
  });

  it('should end with a partition in which only one of five nodes reaches a majority', () => {
    const cut = JSON.stringify(plan({ size: 5 }).at(-1)[0].plan.parameters);
    const isCut = (from, to) =>
      cut.includes(`"from":"${from}","to":"${to}"`) || cut.includes(`${from}>${to}`);
    const nodes = ['n1', 'n2', 'n3', 'n4', 'n5'];
    const reached = nodes.map((from) => nodes.filter((to) => !isCut(from, to)).length);
    assert.deepEqual(reached, [1, 2, 4, 2, 2]);
  });

  it('should have no step if the search may not crash a node, or if the cluster cannot spare one', () => {
    assert.deepEqual([plan({ names: ['partition', 'pause'] }), plan({ size: 2 })], [[], []]);
    assert.equal(plan({ names: ['power'] }).length, 1);
  });

  it('should have no step if the search may crash only one node at a time', () => {
    assert.deepEqual(plan({ kinds: ['one'] }), []);
    assert.equal(plan({ kinds: ['one', 'all'] }).length, 2);
  });
});
