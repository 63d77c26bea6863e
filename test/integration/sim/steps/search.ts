/** The runs in steps of a simulated search, one by one and in this process. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { judge, simulate } from '../../../../harness/explore/evaluate/simulate.ts';
import { loadSubject } from '../../../../harness/plan/plan.ts';
import { planSearch } from '../../../../harness/plan/search.ts';
import { ROOT } from '../../../support/e2e/cli.ts';

export const DEPOT = join(ROOT, 'test/fixtures/external/depot/target.ts');
const SEEDS = Array.from({ length: 60 }, (_, index) => String(index + 1));
const CHECK_MS = 60_000;

export async function planSteps(target, flags = {}) {
  const options = { runtime: 'sim', timeLimit: '4s', ...flags };
  const { testbed, createScenario } = planSearch(await loadSubject(target, options), options);
  const scenarios = SEEDS.map(createScenario).filter(({ steps }) => steps !== undefined);
  const run = async (scenario) => {
    const simulated = await simulate(scenario, testbed);
    return { ...simulated, ...(await judge(simulated, testbed, CHECK_MS)) };
  };
  const findFailure = async (change = (scenario) => scenario) => {
    for (const scenario of scenarios) {
      const result = await run(change(scenario));
      if (result.valid === false) return result;
    }
    return assert.fail(`all ${scenarios.length} runs passed`);
  };
  return { testbed, scenarios, run, findFailure };
}

export function assertPassed({ valid, checks, unknownReasons, problems }) {
  const open = checks.filter((check) => check.valid !== true).map(({ summary }) => summary);
  assert.equal(valid, true, [...open, ...unknownReasons, ...problems].join('\n'));
}
