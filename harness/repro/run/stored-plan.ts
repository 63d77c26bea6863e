/**
 * Converts between a scenario, which has exactly what is needed to repeat a run, and a *test plan*, which a run stores
 * as `test.json`. The plan shares most fields, and also says when, where and by which command the run was made.
 */
import { UsageError } from '../../base/errors.ts';
import type { History } from '../../history/operation.ts';
import type { TestPlan } from '../../store/results.ts';
import { toRealReplay } from './recorded-scenario.ts';
import { type Scenario, isScenarioField, parseScenario } from './scenario.ts';
import { isSimulator } from '../../base/simulators.ts';

export function toTestPlan(
  scenario: Scenario,
  identity: Pick<TestPlan, 'runId' | 'targetName' | 'runtime' | 'started' | 'command' | 'versions'> &
    Partial<Pick<TestPlan, 'mistake' | 'invocation'>>,
): TestPlan {
  const { faults, settings, operations: _operations, final: _final, ...sharedFields } = scenario;
  const families = [...new Set(faults.map(({ plan }) => plan.family))];
  return {
    ...sharedFields,
    ...identity,
    nemesis: families.length === 0 ? 'none' : families.join(','),
    // The faults are given one by one, so there is no mean interval.
    intervalMs: 0,
    settings,
  };
}

/** The content of `test.json`. */
type StoredPlan = Omit<TestPlan, 'runId' | 'started' | 'command'> &
  Partial<Pick<Scenario, 'operations' | 'final'> & { schedule: Scenario['faults'] }>;

/**
 * Converts a stored plan to the scenario that repeats its run. A simulated run generates the same operations again.
 * A real run does not, so its operations are taken from `history`, if that is given. Throws like `parseScenario`.
 */
export function toScenario(plan: StoredPlan, file: string, history?: History): Scenario {
  const isSimulated = isSimulator(plan.runtime);
  const { schedule, final = true, progressLimitMs = 0, operations } = plan;
  if (schedule === undefined)
    throw new UsageError(
      `${file}: schedule: is missing, so the run's faults cannot be repeated; run the test again`,
    );
  const scenarioFields = Object.entries<unknown>({
    ...plan,
    rate: operations === undefined ? plan.rate : undefined,
    settings: isSimulated ? (plan.settings ?? {}) : {},
    faults: schedule,
    final,
    progressLimitMs,
  }).filter(([field, value]) => isScenarioField(field) && value !== undefined);
  const scenario = parseScenario(Object.fromEntries(scenarioFields), file, { faults: 'schedule' });
  return isSimulated || history === undefined ? scenario : toRealReplay(scenario, history);
}
