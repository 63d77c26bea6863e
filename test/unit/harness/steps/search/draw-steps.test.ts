import assert from 'node:assert/strict';
import { createRandom } from '../../../../../harness/base/random.ts';
import { drawSimulatedSteps } from '../../../../../harness/steps/search/draw-steps.ts';
import { groupSteps } from '../../../../../harness/run/script/schedule.ts';
import { faults as families } from '../../../../../nemesis/index.ts';

const ALL = families.map((family) => ({ family, kinds: Object.keys(family.kinds) }));
const only = (...names) => ALL.filter(({ family }) => names.includes(family.name));
const drawRuns = (parts, nodes = ['n1', 'n2', 'n3']) =>
  Array.from(
    { length: 200 },
    (_, seed) =>
      drawSimulatedSteps({ parts, fixed: { timeLimitMs: 4000 } }, nodes, createRandom(seed))?.faults ?? [],
  );
const listPlans = (...request) =>
  drawRuns(...request)
    .flat()
    .map(({ plan }) => plan);

describe('the faults of a run in steps', () => {
  it('should have valid parameters, and name no node in their kind', () => {
    for (const nodes of [
      ['a', 'b'],
      ['db-1', 'db-2', 'db-3', 'db-4', 'proxy'],
    ])
      for (const { family, kind, parameters } of listPlans(ALL, nodes)) {
        const [part] = only(family);
        assert.ok(part.kinds.includes(kind), `${family}:${kind}`);
        assert.equal(part.family.parametersProblem(kind, parameters), undefined);
      }
  });

  it('should keep to the kinds that the user has named', () => {
    const named = (kinds) => [{ ...only('kill')[0], kinds }];
    assert.deepEqual(
      new Set(listPlans(named(['one'])).map(({ family, kind }) => `${family}:${kind}`)),
      new Set(['kill:one']),
    );
    assert.deepEqual(listPlans(named(['n2', 'same-one', 'leader'])), []);
  });

  it('should not make a step or an extra rarer if there are further extras', () => {
    const few = only('partition', 'maintenance');
    const countMoves = (parts) => listPlans(parts).filter(({ family }) => family === 'maintenance').length;
    assert.ok(countMoves(few) > 400 && countMoves(ALL) > 0.8 * countMoves(few));
    for (const faults of drawRuns(ALL)) assert.equal(groupSteps(faults).length, 10);
  });

  it('should crash nodes at moments under a claim about kills, if the runtime can', () => {
    const listKinds = (hasCrashPoints) =>
      Array.from({ length: 50 }, (_, seed) => {
        const space = { parts: only('kill'), hasCrashPoints, fixed: { timeLimitMs: 4000 } };
        return drawSimulatedSteps(space, ['n1', 'n2', 'n3'], createRandom(seed)).faults;
      }).flatMap((faults) => faults.map(({ plan }) => plan.kind));
    assert.deepEqual(
      [true, false].map((can) => listKinds(can).includes('at-new-moment')),
      [true, false],
    );
  });

  it('should delay single links by about 10 ms as well as by hundreds', () => {
    const delays = listPlans(ALL).flatMap(({ parameters: { to, nodes, delayMs } }) =>
      to && nodes.length === 1 ? delayMs : [],
    );
    assert.equal(Math.min(...delays), 10);
    assert.ok(Math.max(...delays) > 400);
  });
});
