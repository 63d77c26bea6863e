/** Catches broken variants of Raft in long runs, and shrinks these runs to a few operations and faults. */
import assert from 'node:assert/strict';
import type { Evaluator, Outcome } from '../../../harness/explore/evaluate/evaluate.ts';
import { createLocalEvaluator } from '../../../harness/explore/evaluate/local-evaluator.ts';
import { simulate } from '../../../harness/explore/evaluate/simulate.ts';
import { withLateRules } from '../../../harness/explore/shrink/simplify/settings.ts';
import { RECOVERY } from '../../../harness/history/recovery.ts';
import { resolveRuleTypes } from '../../../harness/simulator/late.ts';
import type { Testbed } from '../../../harness/run/testbed.ts';
import type { Scenario } from '../../../harness/repro/run/scenario.ts';
import { shrink, type Shrunk } from '../../../harness/explore/shrink/shrink.ts';
import { testbedOf, scenarioOf } from '../../support/simulate.ts';

const BUDGET_MS = 60_000;
const SEEDS = [1, 2, 3, 4, 5, 6];
const TIMES = 20;

/** The first scenario in which the variant fails, and its outcome. */
async function failing(
  testbed: Testbed,
  evaluator: Evaluator,
  variant: string,
): Promise<[Scenario, Outcome]> {
  for (const seed of SEEDS) {
    const scenario = scenarioOf(testbed, { seed, variant, rate: 100, timeLimitMs: 10_000 });
    const outcome = await evaluator.evaluate(scenario);
    if (outcome.valid === false) return [scenario, outcome];
  }
  throw new Error(`${variant} was not caught with seeds ${SEEDS.join(', ')}`);
}

describe('shrinking Raft', function () {
  /** Stops as soon as the scenario is small enough. */
  async function shrunkBelow(
    variant: string,
    operations: number,
    faults: number,
  ): Promise<[Testbed, Shrunk]> {
    const testbed = await testbedOf('raft');
    const evaluator = createLocalEvaluator(testbed);
    const [scenario, { failure }] = await failing(testbed, evaluator, variant);
    assert.ok(failure !== undefined);
    const enough = new AbortController();
    const shrunk = await shrink(scenario, failure, evaluator, {
      testbed,
      budgetMs: BUDGET_MS,
      signal: enough.signal,
      progress({ outcome, scenario: smallest }) {
        if (outcome.operations <= operations && smallest.faults.length <= faults) enough.abort();
      },
    });
    assert.equal(shrunk.outcome.failure?.kind, failure.kind);
    return [testbed, shrunk];
  }

  for (const variant of ['volatile-vote', 'early-ack']) {
    it(`should shrink ${variant} to 15 operations and 4 faults that fail only with the variant`, async () => {
      const [testbed, { scenario, outcome }] = await shrunkBelow(variant, 15, 4);
      assert.ok(outcome.operations <= 15, `${outcome.operations} operations`);
      assert.ok(scenario.faults.length <= 4, `${scenario.faults.length} faults`);
      const evaluator = createLocalEvaluator(testbed);
      for (let time = 0; time < TIMES; time++)
        assert.equal((await evaluator.evaluate(scenario)).checksum, outcome.checksum);
      const { variant: _, ...correct } = scenario;
      const { valid, notPassed = [] } = await evaluator.evaluate(correct);
      assert.notEqual(valid, false);
      assert.ok(!notPassed.includes(outcome.failure?.kind ?? ''), 'the check that failed has a verdict');
    });
  }

  it('should write out a run whose faults wait for one another, so that its history stays the same', async () => {
    const testbed = await testbedOf('raft');
    const options = {
      seed: 1,
      rate: 20,
      timeLimitMs: 2000,
      intervalMs: 100,
      nemesis: 'partition,power,clients,kill,pause',
    };
    const late = [
      { types: { share: 0.5, seed: 1 }, chance: 1, everyMs: 500, mostMs: 900, copies: true, untilMs: 2000 },
    ];
    const drawn = scenarioOf(testbed, options);
    const scenario = { ...drawn, recoveryLimitMs: 60_000, settings: { ...drawn.settings, late } };
    const { recorded, messageTypes = [] } = await createLocalEvaluator(testbed).evaluate(scenario, {
      recorded: true,
      messageTypes: true,
    });
    assert.ok(recorded?.operations !== undefined && messageTypes.length > 0);
    const named = withLateRules(
      recorded,
      late.map((rule) => resolveRuleTypes(rule, messageTypes)),
    );
    const seen = async (one: Scenario): Promise<unknown[]> =>
      (await simulate(one, testbed)).history
        .filter(({ f }) => f !== RECOVERY)
        .map(({ time, type, value }) => [time, type, value]);
    assert.deepEqual(await seen(named), await seen(scenario));
  });
});
