/** What shrinking returns: never more than it got, with faults that processes have, and after few runs. */
import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { createRandom } from '../../../../../harness/base/random.ts';
import { hashScenario } from '../../../../../harness/explore/shrink/runner.ts';
import { shrink } from '../../../../../harness/explore/shrink/shrink.ts';
import { endedAt } from '../../../../../harness/explore/shrink/simplify/timeline.ts';
import { needsMoreShrinking } from '../../../../../harness/explore/shrink/size.ts';
import { shrunkJson } from '../../../../../harness/tasks/failure/messages.ts';
import { connections, faults as families } from '../../../../../nemesis/index.ts';
import { sized } from '../../../../support/size.ts';
import { judgedBy, madeUp, outcomeOf } from '../scenarios.ts';

const FAILURE = { kind: 'linearizable', summary: 'made up' };
const SERVER = { system: { kind: 'service' }, workloads: [] };
const OPTIONS = { testbed: { families, target: SERVER }, budgetMs: 600_000 };
const REAL = { ...OPTIONS, runtime: { name: 'process' } };
const WHOLE = { ...madeUp('1'), progressLimitMs: 0 };

describe('the size of a shrunk run', () => {
  /** A run stops at its failure, which comes at another time in each scenario. */
  function run(scenario, given) {
    const random = createRandom(hashScenario(scenario));
    const stopMs = random.between(3000, 20_000);
    const operations = scenario.operations.filter(({ at }) => at < stopMs);
    const faults = scenario.faults.filter(({ start }) => start < stopMs);
    const fails = scenario === given || (operations.length > 0 && faults.length > 0 && random.chance(0.5));
    return outcomeOf({ ...scenario, operations, faults }, fails ? FAILURE.kind : undefined);
  }

  const shrinkers = {
    'in the simulator': ({ given, evaluate, signal }) =>
      shrink(given, FAILURE, { width: 1, evaluate }, { ...OPTIONS, signal }),
    'from a guess': ({ given, first, evaluate, signal }) => {
      const stored = {
        scenario: given,
        outcome: first,
        guesses: [{ scenario: { ...given, seed: 'guess' }, rank: 0 }],
      };
      return shrink(given, FAILURE, { width: 1, evaluate }, { ...OPTIONS, signal, stored });
    },
    'on real clusters': ({ given, first, evaluate, signal }) => {
      const stored = { scenario: given, outcome: first, guesses: [] };
      return shrink(given, FAILURE, { width: 1, evaluate }, { ...REAL, signal, stored });
    },
  };
  for (const [where, shrinker] of Object.entries(shrinkers))
    it(`should never be above that of the given run ${where}, whenever shrinking stops`, async () => {
      let smaller = 0;
      const property = fc.property(fc.nat(), fc.integer({ min: 1, max: 12 }), async (seed, runsMax) => {
        const given = { ...WHOLE, seed: String(seed) };
        const first = run(given, given);
        const stop = new AbortController();
        let runs = 0;
        const evaluate = (scenario) => {
          if (++runs > runsMax) stop.abort();
          return Promise.resolve(run(scenario, given));
        };
        const shrunk = await shrinker({ given, first, evaluate, signal: stop.signal });
        const { operations, faults, scenario } = shrunkJson(shrunk, {});
        assert.ok(operations <= first.operations, `${operations} of ${first.operations} operations`);
        assert.ok(faults <= first.faults.length, `${faults} of ${first.faults.length} faults`);
        assert.ok(scenario.faults.length <= given.faults.length);
        assert.equal(shrunk.outcome.valid, false);
        const isSame = operations === first.operations && faults === first.faults.length;
        assert.equal(shrunk.unchanged === true, isSame);
        smaller += Number(faults < first.faults.length);
      });
      await fc.assert(property, { seed: 1, numRuns: sized({ quick: 30, full: 300 }) });
      assert.ok(smaller > 0);
    });

  it('should be unchanged if a guess drops only what was planned for after the failure', async () => {
    const prefix = endedAt(WHOLE, 8000);
    const { operations, faults } = outcomeOf(prefix);
    assert.ok(faults.length < WHOLE.faults.length);
    const isUnchanged = async (more) => {
      const outcome = { failure: FAILURE, operations: operations + more, faults };
      const stored = { scenario: WHOLE, outcome, guesses: [{ scenario: prefix, rank: 0 }] };
      const evaluator = judgedBy((one) => one === prefix);
      const stop = new AbortController();
      const options = {
        ...OPTIONS,
        stored,
        signal: stop.signal,
        progress: ({ accepted }) => accepted > 0 && stop.abort(),
      };
      return (await shrink(WHOLE, FAILURE, evaluator, options)).unchanged;
    };
    assert.deepEqual([await isUnchanged(0), await isUnchanged(1)], [true, undefined]);
  });

  it('should be unchanged for a recipe unless one with less load fails', async () => {
    const scenario = { ...WHOLE, operations: undefined };
    const first = {
      scenario,
      outcome: { ...outcomeOf(WHOLE, FAILURE.kind), recorded: undefined },
      guesses: [],
    };
    const isUnchanged = async (fails) => {
      const evaluate = (one) => Promise.resolve(fails(one) ? first.outcome : outcomeOf(WHOLE));
      return (await shrink(scenario, FAILURE, { width: 1, evaluate }, { ...REAL, stored: first })).unchanged;
    };
    assert.deepEqual(
      [await isUnchanged((one) => one === scenario), await isUnchanged(() => true)],
      [true, undefined],
    );
  });

  it('should be reached in few runs where runs are costly', async () => {
    const needed = ({ operations, faults }) =>
      operations.some(({ value }) => value === 120) &&
      faults.some(({ plan }) => plan === WHOLE.faults[3].plan);
    const { scenario, tried, finished } = await shrink(WHOLE, FAILURE, judgedBy(needed), OPTIONS);
    assert.deepEqual([scenario.operations.length, scenario.faults.length, finished], [1, 1, true]);
    assert.ok(tried <= 45, `${tried} runs`);
  });
});

describe('the faults of a shrunk run', () => {
  const plan = connections.plan('half-open', WHOLE.nodes, createRandom('1'));
  const given = { ...WHOLE, faults: [{ id: 0, start: 100, end: 900, plan }] };
  const has = ({ faults }, kind) => faults.some((fault) => fault.plan.kind === kind);
  const writes = ({ operations }, wanted) => operations.some(({ value }) => value === wanted);

  async function shrinkPlans(failsUnderResets, abilities = ['reset']) {
    const fails = (one) =>
      (has(one, 'half-open') && writes(one, 5)) || (has(one, 'reset') && failsUnderResets(one));
    const processes = { families, abilities: new Set(abilities) };
    const { scenario } = await shrink(given, FAILURE, judgedBy(fails), { ...OPTIONS, processes });
    assert.equal(scenario.operations.length, 1);
    return scenario.faults.map((fault) => [fault.plan.kind, fault.plan.parameters.nodes]);
  }

  it('should be of a kind that processes have, at the same nodes', async () => {
    assert.deepEqual(await shrinkPlans((one) => writes(one, 5)), [['reset', plan.parameters.nodes]]);
  });

  it('should be of such a kind even if that needs an operation that was removed', async () => {
    assert.deepEqual(await shrinkPlans((one) => writes(one, 190)), [['reset', plan.parameters.nodes]]);
  });

  it('should stay if the failure needs them, or if processes have them', async () => {
    const same = [['half-open', plan.parameters.nodes]];
    assert.deepEqual(await shrinkPlans(() => false), same);
    assert.deepEqual(await shrinkPlans(() => true, ['reset', 'half-open']), same);
  });
});

describe('more shrinking before a failure is kept', () => {
  const GUEST = { setup: { image: 'a' } };
  const withFaults = (count: number, finished = false) => ({
    shrunk: { faults: Array.from({ length: count }, () => 'kill: n1'), finished },
  });

  it('should follow in the simulator, unless shrinking has finished', () => {
    assert.deepEqual(
      [{}, withFaults(1), withFaults(9, true)].map((run) => needsMoreShrinking(run, false)),
      [true, true, false],
    );
  });

  it('should follow in a guest only if many faults are left, or with a budget', () => {
    const runs = [{}, withFaults(7), withFaults(6), withFaults(7, true)].map((run) => ({ ...run, ...GUEST }));
    assert.deepEqual(
      runs.map((run) => needsMoreShrinking(run, false)),
      [true, true, false, false],
    );
    assert.equal(needsMoreShrinking(runs[2], true), true);
  });
});
