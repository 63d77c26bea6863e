/** The runs of `splitbrain test`: one for each seed, each in its own directory. */
import { availableParallelism } from 'node:os';
import { HarnessError, UsageError, messageOf } from '../../base/errors.ts';
import { fromHere } from '../../base/shell.ts';
import { listSourceAssertions } from '../../explore/coverage/program.ts';
import { type Assertion, CoverageTally, findReachedAssertions } from '../../explore/coverage/tally.ts';
import { poolEvaluator } from '../../explore/evaluate/pool.ts';
import { findRunTraits } from '../../history/external/run-traits.ts';
import type { WrittenRun } from '../../run/write-run.ts';
import { findKind } from '../../run/kind.ts';
import type { Validity } from '../../history/checker.ts';
import type { PlannedTest } from '../../plan/test.ts';
import { findDecidingCheck } from '../../store/results.ts';
import type { Watch } from '../common/cluster-steps.ts';
import { runAndStore, verifyDeterminism, withEvaluator } from '../common/runs.ts';
import { GUEST_SHRINK_MS, type ShrinkBudget, followUp } from '../failure/follow-up.ts';
import { writeSuite } from '../pages/suite-page.ts';

/** How long to shrink a failure: for the runtime's default time, not at all, or for this many milliseconds. */
export type ShrinkTime = 'default' | 'off' | number;

interface RunSettings {
  readonly store: string;
  readonly shrinkTime: ShrinkTime;
}

interface SeriesSettings extends RunSettings {
  readonly seeds: readonly string[];
  /** How many runs the user asked for. Any further seeds cover more claims, and are skipped after a failure. */
  readonly wantedRuns: number;
  /** Whether to stop after the first run that does not pass. */
  readonly failFast: boolean;
  readonly onRun: (run: WrittenRun) => void;
}

export interface Series {
  readonly verdicts: Validity[];
  readonly reached: CoverageTally;
  harnessFailed: boolean;
  /** Why the last run has no verdict. */
  error?: HarnessError | UsageError;
}

/** Default shrinking in the simulator is short, because the user is waiting for the verdict. */
const DEFAULT_SHRINKING = { budgetMs: 4000, limitMs: 4300 };
/** An application takes about two seconds to load in a new process, so it gets a longer default. */
const DEFAULT_SHRINKING_OF_SLOW_TARGETS = { budgetMs: 15_000, limitMs: 20_000 };
/** Each process must load the target first, so within the default time more processes gain little. */
const DEFAULT_SHRINK_JOBS_MAX = 4;

export async function runSeries(test: PlannedTest, settings: SeriesSettings, watch: Watch): Promise<Series> {
  const { seeds, store } = settings;
  const { observer, signal } = watch;
  const series: Series = { verdicts: [], reached: new CoverageTally(), harnessFailed: false };
  try {
    for (const [index, seed] of seeds.entries()) {
      const hasFailed = series.verdicts.includes(false);
      if (index >= settings.wantedRuns && hasFailed) break;
      const position = `run ${index + 1} of ${seeds.length}, seed ${seed}`;
      const faultsDifferByRun = (test.runsMin ?? 1) > 1;
      if (faultsDifferByRun)
        observer.phase(`${position}, with the faults ${test.requestFaults(seed).nemesis}`);
      else if (seeds.length > 1) observer.phase(position, 'routine');
      if (test.values.verifyDeterminism)
        await verifyDeterminism(test.createScenario(seed), test.testbed, watch);
      if (signal.aborted) break;
      // By default, only the first failure is shrunk.
      const shrinkTime = settings.shrinkTime === 'default' && hasFailed ? 'off' : settings.shrinkTime;
      const run = await runOnce(test, seed, { store, shrinkTime }, watch);
      observer.end();
      settings.onRun(run);
      const { valid, harnessProblems } = run.record.results;
      series.verdicts.push(valid);
      series.reached.add({ valid, asserted: findReachedAssertions(run.record.logs) });
      series.harnessFailed = harnessProblems.length > 0;
      if (watch.signal.aborted || series.harnessFailed || (settings.failFast && valid !== true)) break;
    }
  } catch (error) {
    // A UsageError normally sets the exit code. After a violation it is only recorded, so that the exit code is 1.
    const followsViolation = error instanceof UsageError && series.verdicts.includes(false);
    if (!(error instanceof HarnessError || followsViolation)) throw error;
    series.harnessFailed = true;
    series.error = error;
  }
  observer.end();
  // The verdicts stand even if the page cannot be written.
  if (seeds.length > 1 && !signal.aborted)
    await writeSuite(store).then(
      ({ page }) => observer.phase(`the suite page: ${fromHere(page)}`),
      (error: unknown) =>
        observer.phase(`the overview page of the runs could not be written: ${messageOf(error)}`),
    );
  return series;
}

export async function runOnce(
  { testbed, runtime, requestFaults, values, createScenario, command, invocation, driver }: PlannedTest,
  seed: string,
  { store, shrinkTime }: RunSettings,
  watch: Watch,
): Promise<WrittenRun> {
  const scenario = createScenario(seed);
  const requested = requestFaults(seed);
  const options = { store, runtime, requested, invocation, driver, checkLimitMs: values.checkLimit };
  const run = await runAndStore(scenario, testbed, { ...options, command: command(seed) }, watch);
  const failure = findDecidingCheck(run.record.results, false);
  if (failure === undefined || watch.signal.aborted || !findRunTraits(scenario).hasClients) return run;
  const stored = { ...run, scenario, failure };
  const context = { testbed, runtime, watch, ...chooseShrinkBudget(shrinkTime, { testbed, runtime }) };
  // Only shrinking in the simulator needs a pool of processes.
  if (!runtime.simulates || shrinkTime === 'off') return followUp(stored, context);
  const cores = availableParallelism();
  const jobs = shrinkTime === 'default' ? Math.min(cores, DEFAULT_SHRINK_JOBS_MAX) : cores;
  // The pool starts now, so that its processes load the target while this process repeats the run.
  const pool = poolEvaluator(testbed.modules, { jobs });
  return withEvaluator(pool, watch.signal, (evaluator) => followUp(stored, { ...context, evaluator }));
}

/** Without `budgetMs`, the failure is not shrunk. Real clusters are so slow that they shrink only on request. */
function chooseShrinkBudget(
  shrinkTime: ShrinkTime,
  { testbed, runtime }: Pick<PlannedTest, 'testbed' | 'runtime'>,
): ShrinkBudget {
  if (typeof shrinkTime === 'number') return shrinkTime > 0 ? { budgetMs: shrinkTime } : {};
  if (shrinkTime === 'off' || !runtime.simulates) return {};
  if (runtime.isOpaque) return { budgetMs: GUEST_SHRINK_MS, extendsUnderLoad: true };
  const { isSlowToSimulate } = findKind(testbed.target);
  return {
    ...(isSlowToSimulate ? DEFAULT_SHRINKING_OF_SLOW_TARGETS : DEFAULT_SHRINKING),
    extendsUnderLoad: true,
  };
}

export async function findUnreachedAssertions(
  { testbed, values }: PlannedTest,
  { reached }: Series,
): Promise<Assertion[]> {
  const declared = await listSourceAssertions(testbed.target, values.variant);
  return reached.countAssertions(declared).filter(({ runs }) => runs === 0);
}
