/** Tries a kept failure as if the system had become slower since, for the test and the benchmark of regressions. */
import type { Evaluator } from '../../../harness/explore/evaluate/evaluate.ts';
import { type Regression, runRegression } from '../../../harness/repro/tasks/regression.ts';
import type { Scenario } from '../../../harness/repro/run/scenario.ts';
import type { Distribution } from '../../../harness/simulator/options.ts';

function slower(delay: Distribution, plusMs: number): Distribution {
  const change = (ms: number): number => 1.5 * ms + plusMs;
  if ('constant' in delay) return { constant: change(delay.constant) };
  if ('uniform' in delay) return { uniform: [change(delay.uniform[0]), change(delay.uniform[1])] };
  return { exponential: { least: change(delay.exponential.least), mean: change(delay.exponential.mean) } };
}

function withOtherTiming({ settings, ...scenario }: Scenario): Scenario {
  const latencyMs = slower(settings.latencyMs, 0.3);
  const syncMs = slower(settings.syncMs, 0.3);
  return { ...scenario, settings: { ...settings, latencyMs, syncMs, bootMs: slower(settings.bootMs, 5) } };
}

export interface Tried {
  /** Which run of the regression fails on its variant. */
  readonly caughtBy: 'replay' | 'neighbour' | undefined;
  /** Why the regression is not green for the correct target. */
  readonly falseAlarm: string | undefined;
}

export async function tryWithOtherTiming(regression: Regression, evaluator: Evaluator): Promise<Tried> {
  const scenario = withOtherTiming(regression.scenario);
  const { variant: _variant, ...correct } = scenario;
  const { run } = (await runRegression({ ...regression, scenario }, evaluator)) ?? {};
  return {
    caughtBy: run?.outcome.failure && (run.scenario === scenario ? 'replay' : 'neighbour'),
    falseAlarm: (await runRegression({ ...regression, scenario: correct }, evaluator))?.why,
  };
}
