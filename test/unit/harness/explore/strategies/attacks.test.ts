import assert from 'node:assert/strict';
import { createRandom } from '../../../../../harness/base/random.ts';
import { dropUnplannedAttack } from '../../../../../harness/explore/strategies/requirements.ts';
import { planFirstAttacks } from '../../../../../harness/explore/strategies/attacks.ts';
import { faults as families } from '../../../../../nemesis/index.ts';

const nodes = ['n1', 'n2', 'n3'];
const partsOf = (...names) =>
  families
    .filter(({ name }) => names.includes(name))
    .map((family) => ({ family, kinds: Object.keys(family.kinds) }));
const planFirst = (request) => planFirstAttacks({ nodes, ...request }, 20_000, createRandom(1))?.faults ?? [];

describe('the first attacks', () => {
  const describeEach = (request) =>
    planFirst(request).map(({ plan, standIn }) => [plan.family, plan.kind, standIn]);

  it('should cut a known leader off once, and otherwise be ready to take each node in turn', () => {
    const parts = partsOf('kill', 'partition');
    assert.deepEqual(describeEach({ parts, namesLeader: true }), [['partition', 'leader', undefined]]);
    assert.deepEqual(
      describeEach({ parts }),
      [0, 1, 2].map((standIn) => ['partition', 'leader', standIn]),
    );
  });

  it('should use only the faults that the search has', () => {
    assert.deepEqual(describeEach({ parts: partsOf('kill'), namesLeader: true }), [
      ['kill', 'leader', undefined],
    ]);
    assert.deepEqual(planFirst({ parts: partsOf('clock') }), []);
    assert.deepEqual(planFirst({ parts: [{ ...partsOf('kill')[0], kinds: ['one'] }] }), []);
  });

  it('should spare a lone node, and a system without elections', () => {
    assert.deepEqual(planFirst({ parts: partsOf('kill'), nodes: ['n1'] }), []);
    assert.deepEqual(planFirst({ parts: partsOf('kill'), hasNoElections: true }), []);
  });

  it('should be required only of runs among which one has them', () => {
    const draw = (run) => ({ faults: run === 2 ? planFirst({ parts: partsOf('kill') }) : [] });
    assert.deepEqual(dropUnplannedAttack(['fault', 'failover'], draw, 3), ['fault', 'failover']);
    assert.deepEqual(dropUnplannedAttack(['fault', 'failover'], draw, 2), ['fault']);
  });
});
