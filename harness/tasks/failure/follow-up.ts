/**
 * What commands do with a failing run once it has its reports: they repeat it, shrink it, and write the reports again.
 */
import { availableParallelism } from 'node:os';
import { isDeepStrictEqual } from 'node:util';
import { messageOf } from '../../base/errors.ts';
import type { Evaluator } from '../../explore/evaluate/evaluate.ts';
import { poolEvaluator } from '../../explore/evaluate/pool.ts';
import { writeRepro, type Repro } from '../../run/repro/repro.ts';
import { reproIn } from '../../run/repro/run-repro.ts';
import { scenarioOf, type Scenario } from '../../run/repro/scenario.ts';
import { diagnose, type DiagnoseOptions, type Diagnosed } from '../../explore/diagnose/diagnose.ts';
import { simulatedLeads } from '../../explore/shrink/leads.ts';
import { reproOf, type ShrinkOptions, type ShrinkProgress } from '../../explore/shrink/shrink.ts';
import { simulate } from '../../explore/evaluate/simulate.ts';
import { findTestbed } from '../../stock/testbed.ts';
import type { Testbed } from '../../explore/testbed.ts';
import type { WrittenRun } from '../../explore/evaluate/write-run.ts';
import { CHECK_LIMIT_MS, checkRun, withErrorsExplained } from '../../run/checks/check-run.ts';
import { decisive, symptomsOf, type CheckResult, type Diagnosis } from '../../store/results.ts';
import { RUN_FILES } from '../../store/directory.ts';
import { saveRun, saveWarnings } from '../../store/save.ts';
import { readPlan } from '../../store/shapes.ts';
import { formatDuration } from '../../base/time.ts';
import { showing, type Watch } from '../common/cluster-steps.ts';
import { reporters } from '../../stock/registry.ts';
import { liveShrinking } from './messages.ts';
import { storyOf } from '../../../reports/story.ts';

/**
 * The shrinking that a failure gets without being asked for. Runs that are under way at the limit are dropped. Each
 * process has to warm up, so more of them gain little in this time.
 */
const QUICK = { budgetMs: 4000, limitMs: 4300, jobs: 4 };

/** The run with the diagnosis of its new repro in place of an older one. */
export function withDiagnosis(
  { directory, record }: WrittenRun,
  diagnosis: Diagnosis | undefined,
): WrittenRun {
  const { diagnosis: _older, ...results } = record.results;
  return { directory, record: { ...record, results: { ...results, ...(diagnosis && { diagnosis }) } } };
}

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

/** Repeats a failing simulated run of `splitbrain test`, and shrinks it unless the budget is false. Never rejects. */
export async function followUp(
  first: WrittenRun,
  budgetMs: number | false | undefined,
  watch: Watch,
): Promise<WrittenRun> {
  const { plan, results } = first.record;
  const failure = decisive(results, false);
  // A run that was cut short cannot be compared with a whole one.
  if (failure === undefined || results.gaps?.includes('history') === true) return first;
  const others: string[][] = [];
  let diagnosis: Diagnosis | undefined;
  let evaluator: Evaluator | undefined;
  try {
    watch.signal.throwIfAborted();
    const scenario = scenarioOf(readPlan(first.directory), RUN_FILES.plan);
    const testbed = await findTestbed(plan.target);
    const jobs = Math.min(availableParallelism(), budgetMs === undefined ? QUICK.jobs : Infinity);
    // The processes load the target while this one repeats the run.
    if (budgetMs !== false) evaluator = poolEvaluator(testbed.modules, { jobs });
    const checks = await showing('it failed; repeating it in memory', watch, () =>
      repeat(first, scenario, testbed, watch),
    );
    watch.signal.throwIfAborted();
    others.push(failedChecks(checks));
    if (evaluator !== undefined && budgetMs !== false) {
      // An experiment proves nothing if the result changes on its own.
      if (!others[0].includes(failure.kind))
        throw new Error('it did not fail again; try --verify-determinism');
      diagnosis = await diagnoseRun(first, { scenario, failure }, budgetMs, { testbed, evaluator, watch });
    }
  } catch (error) {
    if (!watch.signal.aborted)
      watch.observer.phase(`not ${others.length === 0 ? 'repeated' : 'shrunk'}: ${messageOf(error)}`);
  }
  const closed = evaluator?.close();
  try {
    return others.length === 0 ? first : await amendRun(withDiagnosis(first, diagnosis), others);
  } catch (error) {
    watch.observer.phase(`the reports were not written again: ${messageOf(error)}`);
    return first;
  } finally {
    await closed;
  }
}

/** Without a budget, it ends at a limit, whatever the runs cost. */
async function diagnoseRun(
  run: WrittenRun,
  found: Pick<Repro, 'scenario' | 'failure'>,
  budgetMs: number | undefined,
  { testbed, evaluator, watch }: Omit<Shrinking, 'budgetMs'>,
): Promise<Diagnosis | undefined> {
  const limit = budgetMs === undefined ? [AbortSignal.timeout(QUICK.limitMs)] : [];
  const signal = AbortSignal.any([watch.signal, ...limit]);
  signal.addEventListener('abort', () => void evaluator.close(), { once: true });
  try {
    const shrinking = {
      testbed,
      evaluator,
      budgetMs: budgetMs ?? QUICK.budgetMs,
      watch: { ...watch, signal },
    };
    const leads = leadsFor(run.record, found.scenario);
    return (await shrinkInto(run.directory, found, { ...shrinking, leads })).diagnosis;
  } catch (error) {
    if (!limit.some(({ aborted }) => aborted)) throw error;
    throw new Error('it needs more time; use "splitbrain shrink", or --shrink 1m', { cause: error });
  }
}

export function leadsFor(record: WrittenRun['record'], scenario: Scenario): ShrinkOptions['leads'] {
  const [story, symptoms] = [storyOf(record), symptomsOf(record.results)];
  if (story === undefined || symptoms === undefined) return undefined;
  const problem = { ...story.problem, ...(story.scene.period && { window: story.scene.period }) };
  return { scenarios: simulatedLeads(scenario, record.history, problem), symptoms };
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

export interface Shrinking extends Pick<DiagnoseOptions, 'leads' | 'isThorough'> {
  readonly testbed: Testbed;
  readonly evaluator: Evaluator;
  readonly budgetMs: number;
  readonly watch: Watch;
}

export type WrittenShrunk = Diagnosed & { readonly file: string; readonly tookMs: number };

/** Shrinks a failure, and writes the result into this directory as `repro.json`. Rejects like `shrink`. */
export async function shrinkInto(
  directory: string,
  { scenario, failure }: Pick<Repro, 'scenario' | 'failure'>,
  { evaluator, watch, ...given }: Shrinking,
): Promise<WrittenShrunk> {
  const begun = performance.now();
  let state: ShrinkProgress | undefined;
  const options = {
    ...given,
    signal: watch.signal,
    progress: (now: ShrinkProgress) => (state = now),
  };
  const shrunk = await showing(
    `shrinking it for ${formatDuration(given.budgetMs)} at most`,
    watch,
    () => diagnose(scenario, failure, evaluator, options),
    (elapsedMs) => liveShrinking(state, elapsedMs),
  );
  const found = shrunk.diagnosis?.certain;
  const certain = found && {
    certain: {
      node: found.event.node,
      time: found.event.time,
      tied: found.tied,
      ...(found.event.what === 'answer' && { isAnswer: true }),
    },
  };
  return {
    ...shrunk,
    file: writeRepro(directory, { ...reproOf(shrunk, failure), ...certain }),
    tookMs: performance.now() - begun,
  };
}
