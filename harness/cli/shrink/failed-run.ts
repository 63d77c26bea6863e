/**
 * What commands do with a failing run once it has its reports: they repeat it and shrink it. The reports are written
 * again after each step, so a user who stops the command loses only that step.
 */
import { isDeepStrictEqual } from 'node:util';
import { messageOf } from '../../base/errors.ts';
import type { Evaluator } from '../../explore/evaluate/evaluate.ts';
import { poolEvaluator } from '../../explore/evaluate/pool.ts';
import { writeRepro, type Repro } from '../../run/repro/repro.ts';
import { reproIn } from '../../run/repro/run-repro.ts';
import { scenarioOf, type Scenario } from '../../run/repro/scenario.ts';
import { reproOf, shrink, type Shrunk, type ShrinkProgress } from '../../explore/shrink/shrink.ts';
import { simulate } from '../../explore/evaluate/simulate.ts';
import { findTestbed } from '../../api/testbed.ts';
import type { Testbed } from '../../explore/testbed.ts';
import type { WrittenRun } from '../../explore/evaluate/write-run.ts';
import { CHECK_LIMIT_MS, checkRun, withErrorsExplained } from '../../run/checks/check-run.ts';
import { decisive, type CheckResult } from '../../store/results.ts';
import { RUN_FILES } from '../../store/directory.ts';
import { saveRun, saveWarnings } from '../../store/save.ts';
import { readPlan } from '../../store/shapes.ts';
import { formatDuration } from '../../base/time.ts';
import { showing, type Watch } from '../common/cluster-steps.ts';
import { reporters } from '../common/registry.ts';
import { liveShrinking } from './words.ts';

export function failedChecks(checks: readonly CheckResult[]): string[] {
  return checks.filter(({ valid }) => valid === false).map(({ checker }) => checker);
}

/**
 * Writes a failing run's results and reports again, with the `repro.json` that is in its directory now.
 *
 * @param others for each other run of the same scenario, the checks that failed in it
 */
export async function amendRun(
  run: WrittenRun,
  others: readonly (readonly string[])[] = [],
): Promise<WrittenRun> {
  const { directory, record: before } = run;
  const failure = decisive(before.results, false);
  if (failure === undefined) return run;
  const replays = {
    runs: others.length,
    same: others.filter((failed) => failed.includes(failure.kind)).length,
  };
  const results = others.length === 0 ? before.results : { ...before.results, replays };
  const record = { ...before, results, ...reproIn(directory, before) };
  for (const line of saveWarnings(await saveRun(directory, record, reporters)))
    process.stderr.write(`note: ${line}\n`);
  return { directory, record };
}

/** Writes `repro.json`, and returns the path to replay: the run's directory if the file does not fit on the disk. */
export function keepRepro(directory: string, repro: Omit<Repro, 'versions'>): string {
  try {
    return writeRepro(directory, repro);
  } catch (error) {
    process.stderr.write(`note: ${messageOf(error)}\n`);
    return directory;
  }
}

/** Repeats a failing simulated run of `splitbrain test`, and shrinks it if there is a budget. Never rejects. */
export async function followUp(
  first: WrittenRun,
  budgetMs: number | undefined,
  watch: Watch,
): Promise<WrittenRun> {
  const { plan, results } = first.record;
  const failure = decisive(results, false);
  // A run that was cut short cannot be compared with a whole one.
  if (failure === undefined || results.gaps?.includes('history') === true) return first;
  let run = first;
  let evaluator: Evaluator | undefined;
  try {
    watch.signal.throwIfAborted();
    const scenario = scenarioOf(readPlan(run.directory), RUN_FILES.plan);
    const testbed = await findTestbed(plan.target);
    const checks = await showing('it failed; repeating it in memory', watch, () =>
      repeat(first, scenario, testbed, watch),
    );
    watch.signal.throwIfAborted();
    run = await amendRun(run, [failedChecks(checks)]);
    if (budgetMs === undefined) return run;
    evaluator = poolEvaluator(testbed.modules);
    await shrinkInto(run.directory, { scenario, failure }, { testbed, evaluator, budgetMs, watch });
    return await amendRun(run);
  } catch (error) {
    if (!watch.signal.aborted)
      watch.observer.phase(`not ${run === first ? 'repeated' : 'shrunk'}: ${messageOf(error)}`);
    return run;
  } finally {
    await evaluator?.close();
  }
}

/** Simulates the run again, and returns the checks of that second run. */
async function repeat(
  { record }: WrittenRun,
  scenario: Scenario,
  testbed: Testbed,
  { signal }: Watch,
): Promise<readonly CheckResult[]> {
  const { history, logs, faults, startedMs, watched } = await simulate(scenario, testbed, { signal });
  signal.throwIfAborted();
  // Checkers are pure functions, so the same history and logs need no second check.
  if (isDeepStrictEqual([history, logs], [record.history, record.logs])) return record.results.checks;
  const { workload, checkLimitMs: timeoutMs = CHECK_LIMIT_MS } = record.plan;
  const recorded = { history, logs: withErrorsExplained(logs, faults), startedMs, watched };
  return checkRun({ ...testbed.modules, workload, ...recorded, timeoutMs }, signal);
}

export interface Shrinking {
  readonly testbed: Testbed;
  readonly evaluator: Evaluator;
  readonly budgetMs: number;
  readonly watch: Watch;
}

export type WrittenShrunk = Shrunk & { readonly file: string; readonly tookMs: number };

/** Shrinks a failure, and writes the result into this directory as `repro.json`. Rejects like `shrink`. */
export async function shrinkInto(
  directory: string,
  { scenario, failure }: Pick<Repro, 'scenario' | 'failure'>,
  { testbed, evaluator, budgetMs, watch }: Shrinking,
): Promise<WrittenShrunk> {
  const begun = performance.now();
  let state: ShrinkProgress | undefined;
  const options = {
    testbed,
    budgetMs,
    signal: watch.signal,
    progress: (now: ShrinkProgress) => (state = now),
  };
  const shrunk = await showing(
    `shrinking it for ${formatDuration(budgetMs)} at most`,
    watch,
    () => shrink(scenario, failure, evaluator, options),
    (elapsedMs) => liveShrinking(state, elapsedMs),
  );
  return {
    ...shrunk,
    file: writeRepro(directory, reproOf(shrunk, failure)),
    tookMs: performance.now() - begun,
  };
}
