/** Shrinking in an invented guest: runs repeat exactly, but take seconds, and each change gives a new run. */
import assert from 'node:assert/strict';
import { createRandom } from '../../../../../harness/base/random.ts';
import { toRunWithGuesses } from '../../../../../harness/explore/shrink/runner.ts';
import { shrink } from '../../../../../harness/explore/shrink/shrink.ts';
import { groupSteps, numberFaults } from '../../../../../harness/run/script/schedule.ts';
import { parseSettings } from '../../../../../harness/simulator/options.ts';
import { madeUp, outcomeOf } from '../scenarios.ts';

const GUEST = { name: 'vm', simulates: true, isOpaque: true };
const KIND = 'linearizable';
const BUDGET_MS = 300_000;
/** As measured for a Go store, on two cores. */
const COST_MS = { start: 1500, step: 400, final: 800 };
const STEP_MS = 400;
const STEP_NS = 1e9;
/** The step with these random choices has a series of writes. */
const SERIES_CHOICES = 12 * STEP_MS;
/** The step with these random choices has a write whose result is unknown. */
const STRANDED_CHOICES = 20 * STEP_MS;
const SEEDS = ['1', '2', '3', '4', '5', '6', '7', '8'];

/** Forty steps, each with a partition or a pause, and half of them with a delay. `special` adds faults by step. */
function planSteps(seed: string, special: Record<number, string>) {
  const random = createRandom(seed);
  const faults = Array.from({ length: 40 }, (_, index) =>
    [random.pick(['partition', 'pause']), random.chance(0.5) && 'slow-link', special[index]]
      .filter(Boolean)
      .map((family) => ({
        plan: { family, kind: 'one', parameters: ['n1'] },
        start: index * STEP_MS,
        end: (index + 1) * STEP_MS,
      })),
  );
  const { operations: _operations, ...scenario } = madeUp(seed);
  return {
    ...scenario,
    settings: parseSettings({ duplicates: 0 }),
    progressLimitMs: 0,
    recoveryLimitMs: 60_000,
    faults: numberFaults(faults.flat()),
    steps: { seed: 1 },
  };
}

/**
 * Takes the steps until `bug` returns the index of the step in which the evidence begins.
 *
 * @param bug gets the steps so far, each as a list of fault types, a random source that depends on all of them, and
 *   what seeds the random choices of each
 */
function runSteps(scenario, bug) {
  const steps = groupSteps(scenario.faults);
  const findChoices = ([{ start }]) => start % (scenario.steps.periodMs ?? Infinity);
  const taken = [];
  let fromStep;
  while (fromStep === undefined && taken.length < steps.length) {
    taken.push(steps[taken.length]);
    const families = taken.map((step) => step.map(({ plan }) => plan.family));
    fromStep = bug(families, createRandom(JSON.stringify([scenario.seed, taken])), taken.map(findChoices));
  }
  const { recorded: _recorded, ...outcome } = outcomeOf(
    { ...scenario, faults: taken.flat() },
    fromStep === undefined ? undefined : KIND,
  );
  const closingMs = fromStep === undefined && scenario.final ? COST_MS.final : 0;
  const tookMs = COST_MS.start + COST_MS.step * taken.length + closingMs;
  if (fromStep === undefined) return { ...outcome, tookMs };
  const history = taken
    .flatMap((step, at) => {
      const time = at * STEP_NS;
      const writes = Array.from({ length: findChoices(step) === SERIES_CHOICES ? 150 : 5 }, (_, value) =>
        ['invoke', findChoices(step) === STRANDED_CHOICES && value === 0 ? 'info' : 'ok'].map((type) => ({
          process: value,
          type,
          f: 'write',
          value,
          time: time + 1,
        })),
      );
      const starts = step.map(({ id }) => ({ process: 'nemesis', f: 'start-fault', time, value: { id } }));
      return [...starts, ...writes.flat()];
    })
    .map((entry, index) => ({ ...entry, index }));
  const problems = [{ title: 'made up', window: [fromStep * STEP_NS, (taken.length - 0.5) * STEP_NS] }];
  const evidence = {
    history,
    problems,
    checker: KIND,
    stopped: { checker: KIND },
    startedMs: 0,
    kind: 'server',
  };
  return { ...outcome, tookMs, evidence };
}

/** The original run is lucky: each chance in it comes true from step `luckyFrom` on. */
async function shrinkSteps(bug, special: Record<number, string>, { seed = '1', luckyFrom = 0, change } = {}) {
  const original = planSteps(seed, special);
  const failed = runSteps(original, (steps, _, choices) =>
    bug(steps, { chance: () => steps.length > luckyFrom }, choices),
  );
  const runs = [];
  let now = 0;
  const evaluate = (scenario) => {
    const outcome = runSteps(scenario, bug);
    now += outcome.tookMs;
    runs.push(scenario);
    return Promise.resolve(change?.(outcome, scenario) ?? outcome);
  };
  const stored = toRunWithGuesses(original, failed, GUEST);
  const options = { testbed: {}, runtime: GUEST, stored, budgetMs: BUDGET_MS, now: () => now };
  const shrunk = await shrink(original, failed.failure, { width: 1, evaluate }, options);
  const families = shrunk.outcome.faults.map((fault) => fault.split(' ')[0]);
  return { ...shrunk, families, runs, original, tookMs: now };
}

/** A bug that shows in the step with a power loss, by this chance. */
const atPowerLoss = (chance: number) => (steps, random) =>
  steps.at(-1).includes('power') && random.chance(chance) ? steps.length - 1 : undefined;

/** A bug that needs these faults in order, in any steps. Its evidence begins at the first. */
const inOrder = (families: string[], chance: number) => (steps, random) => {
  const indexes = families.map((family) => steps.findLastIndex((step) => step.includes(family)));
  const isInOrder = indexes.every((index, at) => index > (indexes[at - 1] ?? -1));
  return isInOrder && indexes.at(-1) === steps.length - 1 && random.chance(chance) ? indexes[0] : undefined;
};

describe('shrinking in a guest', () => {
  it('should go straight to the cause, prove it, and end early', async () => {
    const { scenario, families, finished, needsEachFault, runs, tookMs } = await shrinkSteps(atPowerLoss(1), {
      30: 'power',
    });
    assert.deepEqual(
      [families, scenario.faults.length, finished, needsEachFault],
      [['power'], 1, true, true],
    );
    assert.ok(runs.every(({ faults }) => groupSteps(faults).length <= 6));
    assert.ok(tookMs < BUDGET_MS / 4, `${tookMs} ms`);
  });

  for (const [name, bug, special, luckyFrom] of [
    ['shows in one of eight tries of its step', atPowerLoss(1 / 8), { 30: 'power' }],
    [
      'needs three steps in order',
      inOrder(['kill', 'disk', 'power'], 0.4),
      { 28: 'kill', 29: 'disk', 30: 'power' },
    ],
    ['shows long after its cause', inOrder(['disk', 'kill'], 0.5), { 8: 'disk', 30: 'kill' }],
    [
      'has a cause in the middle',
      inOrder(['kill', 'disk', 'power'], 0.8),
      { 4: 'kill', 17: 'disk', 30: 'power' },
    ],
    [
      'can show in any step, but seldom does',
      (steps, random) => (random.chance(0.02) ? steps.length - 1 : undefined),
      {},
      30,
    ],
    [
      'needs the random choices of its step',
      (steps, random, choices) =>
        choices.at(-1) === 30 * STEP_MS && random.chance(0.1) ? steps.length - 1 : undefined,
      {},
    ],
  ])
    it(`should mostly leave at most six faults of a bug that ${name}`, async () => {
      const results = await Promise.all(SEEDS.map((seed) => shrinkSteps(bug, special, { seed, luckyFrom })));
      const counts = results.map(({ families }) => families.length);
      assert.ok(counts.filter((count) => count <= 6).length >= 0.75 * SEEDS.length, counts.join());
      for (const { scenario, unchanged } of results)
        assert.ok(unchanged || runSteps(scenario, bug).valid === false, 'the result fails as it is');
    });

  for (const [damage, damageChoices] of [
    ['series of writes', SERIES_CHOICES],
    ['write without a result', STRANDED_CHOICES],
  ])
    it(`should soon try an earlier ${damage} together with the step that showed the damage`, async () => {
      const afterDamage = (steps, random, choices) =>
        choices.includes(damageChoices) ? atPowerLoss(1)(steps, random) : undefined;
      const { runs, families } = await shrinkSteps(afterDamage, { 30: 'power' });
      assert.equal(families.length, 2);
      assert.ok(runs.every(({ faults }) => groupSteps(faults).length <= 6));
    });

  it('should make no run twice, and not repeat the original run', async () => {
    const { runs, original } = await shrinkSteps(atPowerLoss(0.3), { 30: 'power' });
    const keys = [original, ...runs].map(({ seed, faults, final }) => JSON.stringify([seed, faults, final]));
    assert.equal(new Set(keys).size, keys.length);
  });

  it('should make final operations only if a try lacks the step that showed the damage', async () => {
    const { runs } = await shrinkSteps(
      inOrder(['disk', 'kill'], 0),
      { 8: 'disk', 30: 'kill' },
      { luckyFrom: 0 },
    );
    const byFinal = Object.groupBy(runs, ({ final }) => final);
    const hasLastStep = ({ faults, steps }) =>
      faults.some(({ start }) => start % steps.periodMs === 30 * STEP_MS);
    assert.ok(byFinal.false.every(hasLastStep));
    assert.ok(byFinal.true.slice(0, 10).every((run) => !hasLastStep(run)));
  });

  it('should not call a fault needed if the failure is too rare to tell', async () => {
    // The bug needs no power loss, but most runs without one pass by chance.
    const anyStep = (steps, random) => (random.chance(0.05) ? steps.length - 1 : undefined);
    const results = await Promise.all(SEEDS.map((seed) => shrinkSteps(anyStep, {}, { seed, luckyFrom: 30 })));
    assert.ok(results.some(({ finished }) => finished));
    assert.ok(results.every(({ needsEachFault, isProved }) => !needsEachFault && !isProved));
  });

  it('should not call a fault needed if one of the runs without it is unknown', async () => {
    let faultless = 0;
    const change = (outcome, { faults }) =>
      faults.length === 0 && ++faultless === 3 ? { ...outcome, valid: 'unknown' } : outcome;
    const { families, finished, isProved } = await shrinkSteps(atPowerLoss(1), { 30: 'power' }, { change });
    assert.deepEqual([families, finished, isProved], [['power'], true, false]);
  });
});
