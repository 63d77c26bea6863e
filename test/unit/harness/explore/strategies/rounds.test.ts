import assert from 'node:assert/strict';
import { splitKind } from '../../../../../harness/cluster/fault.ts';
import { PairTally } from '../../../../../harness/explore/pairs.ts';
import { planRound } from '../../../../../harness/explore/strategies/plan-round.ts';
import { createRounds } from '../../../../../harness/explore/strategies/rounds.ts';
import { ROUND_WEIGHTS } from '../../../../../harness/explore/strategies/round-weights.ts';
import { faults } from '../../../../../nemesis/index.ts';

const NODES = ['n1', 'n2', 'n3'];
const ALL = faults.map((family) => ({ family, kinds: Object.keys(family.kinds) }));
const named = (...names) => ALL.filter(({ family }) => names.includes(family.name));
const USUAL = {
  workloads: ['a'],
  nodes: NODES,
  fewestNodes: NODES,
  parts: ALL,
  listRare: () => [],
  hasLeader: true,
};
const plan = (changes = {}) => planRound({ ...USUAL, ...changes });
const listFamilies = ({ stretches }) => stretches.map(({ part }) => part.family.name);
/** The scenarios of the first few rounds. */
function drawRounds(changes, { timeLimitMs = 25_000, rounds = 1 } = {}) {
  const { cycleLength, draw } = createRounds({ ...USUAL, ...changes, fixed: { timeLimitMs } });
  return Array.from({ length: rounds * cycleLength }, (_, index) => draw(String(index + 1)));
}

describe('the round of a search on real clusters', () => {
  it('should name only families and kinds that exist', () => {
    const { soloFamilies, nestedFamilies, backgroundFamilies } = ROUND_WEIGHTS;
    const listed = Object.entries(ROUND_WEIGHTS).flatMap(([name, run]) =>
      /Runs?$/.test(name) ? run.flat() : [],
    );
    for (const name of [...soloFamilies, ...nestedFamilies, ...backgroundFamilies])
      assert.equal(named(name).length, 1, name);
    for (const { family, kind = 'one' } of listed)
      assert.ok(named(family)[0].kinds.includes(splitKind(kind).kind), kind);
  });

  it('should give every workload every family, in turn, and begin each with other faults', () => {
    const round = plan({ workloads: ['a', 'b', 'c'] });
    assert.match(round.map(({ workload }) => workload).join(''), /^(abc)+$/);
    for (const turns of Map.groupBy(round, ({ workload }) => workload).values())
      assert.equal(new Set(turns.flatMap(listFamilies)).size, ALL.length);
    assert.deepEqual(round.slice(0, 3).map(listFamilies), [
      ['crash-point', 'power', 'kill'],
      ['partition'],
      ['disk', 'pause'],
    ]);
  });

  it('should have a run without faults, unless the user names some', () => {
    const parts = named('clients');
    assert.deepEqual(plan({ parts }).map(listFamilies), [['clients'], []]);
    assert.deepEqual(plan({ parts, isNamed: true }).map(listFamilies), [['clients']]);
    assert.deepEqual(plan({ parts: [], isNamed: true }).map(listFamilies), [[]]);
  });

  it('should crash the smallest cluster first, and the usual one later', () => {
    const sizes = (fewestNodes) =>
      plan({ fewestNodes, parts: [{ ...named('kill')[0], kinds: ['all'] }] }).flatMap((turn) =>
        listFamilies(turn).includes('kill') ? (turn.fewerNodes ?? NODES).length : [],
      );
    assert.deepEqual([sizes(['n1']), sizes(NODES)], [[1, 3], [3]]);
  });

  it('should keep to the kinds that it is given, and aim at a leader only if there is one', () => {
    const kinds = (changes) =>
      plan(changes).flatMap(({ stretches }) => stretches.flatMap(({ part }) => part.kinds));
    assert.deepEqual(kinds({ parts: [{ ...named('partition')[0], kinds: ['ring'] }] }), ['ring']);
    assert.ok(kinds({}).includes('stuck-sync@leader'));
    assert.ok(kinds({ hasLeader: false }).includes('stuck-sync@one'));
  });

  it('should cut a node off for 20 s, sometimes with another fault inside', () => {
    const runs = drawRounds({ parts: named('partition', 'clients') }, { rounds: 20 }).filter(
      (run) => run.faults[0]?.plan.family === 'partition' && run.timeLimitMs > 20_000,
    );
    for (const {
      faults: [outer, inner = outer],
    } of runs) {
      assert.equal(outer.end - outer.start, 20_000);
      assert.ok(outer.start <= inner.start && inner.end <= outer.end);
    }
    assert.deepEqual(new Set(runs.map((run) => run.faults.length)), new Set([1, 2]));
  });

  it('should fit each family of a turn into any time limit, without overlaps within a family', () => {
    const round = plan();
    for (const timeLimitMs of [500, 25_000])
      for (const [index, run] of drawRounds({}, { timeLimitMs, rounds: 20 }).entries()) {
        const byFamily = Map.groupBy(run.faults, (fault) => fault.plan.family);
        assert.ok(run.timeLimitMs <= timeLimitMs);
        assert.ok(listFamilies(round[index % round.length]).every((name) => byFamily.has(name)));
        for (const own of byFamily.values())
          assert.ok(own.every(({ end }, at) => end <= (own[at + 1]?.start ?? run.timeLimitMs)));
      }
  });
});

describe('the round of a cluster whose leader can be attacked', () => {
  const planWith = (parts, changes = {}) => plan({ parts, attacks: { parts }, ...changes });
  const drawWith = (parts, changes = {}, times = {}) =>
    drawRounds({ parts, attacks: { parts }, ...changes }, times);

  it('should have only steps and a calm run, unless the system has no elections', () => {
    const parts = named('partition', 'kill', 'pause', 'power');
    assert.deepEqual(
      planWith(parts).map(({ inSteps }) => inSteps?.deck),
      ['opening', 'lagging', 'long', undefined],
    );
    assert.ok(planWith(parts, { attacks: { parts, hasNoElections: true } }).every(({ inSteps }) => !inSteps));
  });

  it('should crash a smaller cluster right after the first run, if the target allows one', () => {
    const listSizes = (fewestNodes) =>
      drawWith(named('partition', 'kill'), { fewestNodes }).map(({ nodes }) => nodes.length);
    assert.deepEqual(listSizes(['n1']).slice(0, 3), [3, 1, 3]);
    assert.ok(!listSizes(NODES).includes(1));
  });

  it('should give each fault type a turn in the first run, except those that need a cluster of their own', () => {
    const round = planWith(ALL);
    assert.equal(new Set(round.flatMap(listFamilies)).size, ALL.length);
    const [{ faults: planned, steps }] = drawWith(ALL, {}, { timeLimitMs: 1000 });
    const certain = planned.slice(0, steps.stepsMin).map((fault) => fault.plan.family);
    const later = ALL.map(({ family }) => family.name).filter((name) => !certain.includes(name));
    assert.deepEqual(later.sort(), ['bit-flip', 'clock', 'files', 'membership']);
  });

  it('should keep to the kinds and nodes that the user has named', () => {
    const parts = [{ ...named('kill')[0], kinds: ['leader', 'n1'] }];
    const planned = drawWith(parts, { isNamed: true }).flatMap((run) => run.faults);
    const kinds = planned.map(
      ({ plan: { family, kind }, keepsNodes }) => `${family}:${kind}${kind === 'n1' ? ` ${keepsNodes}` : ''}`,
    );
    assert.deepEqual(new Set(kinds), new Set(['kill:leader', 'kill:n1 true']));
  });

  it('should take the majority away from the leader in some steps', () => {
    const [{ faults: planned }] = drawWith(named('pause'));
    assert.deepEqual(planned.find((fault) => fault.plan.kind === 'majority').plan.parameters.toSorted(), [
      'n2',
      'n3',
    ]);
  });
});

describe('the pairs of a search', () => {
  it('should count only confirmed faults of runs that were checked completely', () => {
    const pairs = new PairTally({ workloads: ['a', 'b'], parts: named('kill', 'pause') }, {});
    pairs.add('a', { valid: true, families: ['kill', 'pause'], confirmed: ['kill'] });
    pairs.add('a', { valid: 'unknown', confirmed: ['pause'] });
    pairs.add('a', { valid: false, isKnown: true, shown: { met: [] }, confirmed: ['pause'] });
    pairs.add('b', { valid: false, isKnown: true, shown: { met: ['run'] }, confirmed: ['kill', 'pause'] });
    assert.deepEqual(pairs.coverage, { tested: 3, all: 4, missed: { a: ['pause'] } });
  });
});
