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
import { GUEST_SHRINK_MS, followUp } from '../failure/follow-up.ts';
import { writeSuite } from '../pages/suite-page.ts';

interface RunSettings {
  readonly store: string;
  /** Real time for shrinking a failure. Default: seconds in the simulator, minutes in a guest, otherwise none. */
  readonly shrinkMs?: number | false | undefined;
}

interface SeriesSettings extends RunSettings {
  readonly seeds: readonly string[];
  /** The runs that the user has asked for. Further runs only test further claims, so a failure makes them needless. */
  readonly wantedRuns: number;
  /** Whether the first run that does not pass is the last. */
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

/** The shrinking that nobody has asked for. Each process has to warm up, so more of them gain little in this time. */
const QUICK = { budgetMs: 4000, limitMs: 4300, jobs: 4 };
/** The first run of an application would use up half of that. */
const QUICK_COSTLY = { budgetMs: 15_000, limitMs: 20_000 };

export async function runSeries(test: PlannedTest, settings: SeriesSettings, watch: Watch): Promise<Series> {
  const { seeds, store } = settings;
  const { observer, signal } = watch;
  const series: Series = { verdicts: [], reached: new CoverageTally(), harnessFailed: false };
  try {
    for (const [index, seed] of seeds.entries()) {
      if (index >= settings.wantedRuns && series.verdicts.includes(false)) break;
      const position = `run ${index + 1} of ${seeds.length}, seed ${seed}`;
      if ((test.runsMin ?? 1) > 1)
        observer.phase(`${position}, with the faults ${test.requestFaults(seed).nemesis}`);
      else if (seeds.length > 1) observer.phase(position, 'routine');
      if (test.values.verifyDeterminism)
        await verifyDeterminism(test.createScenario(seed), test.testbed, watch);
      if (signal.aborted) break;
      // Unless it is asked for, shrinking adds its seconds to the command only once.
      const shrinkMs = settings.shrinkMs ?? (series.verdicts.includes(false) ? false : undefined);
      const run = await runOnce(test, seed, { store, shrinkMs }, watch);
      observer.end();
      settings.onRun(run);
      const { valid, harnessProblems } = run.record.results;
      series.verdicts.push(valid);
      series.reached.add({ valid, asserted: findReachedAssertions(run.record.logs) });
      series.harnessFailed = harnessProblems.length > 0;
      if (watch.signal.aborted || series.harnessFailed || (settings.failFast && valid !== true)) break;
    }
  } catch (error) {
    // A mistake that only a later run shows must not take the exit code from an earlier violation.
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

/** Makes the run with this seed, and follows up a failure. */
export async function runOnce(
  { testbed, runtime, requestFaults, values, createScenario, command, invocation, driver }: PlannedTest,
  seed: string,
  { store, shrinkMs }: RunSettings,
  watch: Watch,
): Promise<WrittenRun> {
  const scenario = createScenario(seed);
  const requested = requestFaults(seed);
  const options = { store, runtime, requested, invocation, driver, checkLimitMs: values.checkLimit };
  const run = await runAndStore(scenario, testbed, { ...options, command: command(seed) }, watch);
  const failure = findDecidingCheck(run.record.results, false);
  if (failure === undefined || watch.signal.aborted || !findRunTraits(scenario).hasClients) return run;
  const stored = { ...run, scenario, failure };
  const quick = findKind(testbed.target).isSlowToSimulate ? QUICK_COSTLY : QUICK;
  const budget =
    shrinkMs === undefined && runtime.simulates
      ? { ...(runtime.isOpaque ? { budgetMs: GUEST_SHRINK_MS } : quick), isPatient: true }
      : { budgetMs: shrinkMs || undefined };
  const context = { testbed, runtime, watch, ...budget };
  if (!runtime.simulates || shrinkMs === false) return followUp(stored, context);
  const jobs = Math.min(availableParallelism(), shrinkMs === undefined ? QUICK.jobs : Infinity);
  // The processes load the target while this one repeats the run.
  const pool = poolEvaluator(testbed.modules, { jobs });
  return withEvaluator(pool, watch.signal, (evaluator) => followUp(stored, { ...context, evaluator }));
}

export async function findUnreached(
  { testbed, values }: PlannedTest,
  { reached }: Series,
): Promise<Assertion[]> {
  const written = await listSourceAssertions(testbed.target, values.variant);
  return reached.countAssertions(written).filter(({ runs }) => runs === 0);
}
