/** Shrinks a failure on real clusters for `shrink`, `explore` and `test --shrink`, and writes `repro.json`. */
import { messageOf } from '../../base/errors.ts';
import { formatDuration } from '../../base/time.ts';
import type { Runtime } from '../../cluster/cluster.ts';
import type { Outcome } from '../../explore/evaluate/evaluate.ts';
import type { WrittenRun } from '../../explore/evaluate/write-run.ts';
import { shrinkReal, triesFor, type Try } from '../../explore/shrink/real.ts';
import { failsAlike, reproOf, type ShrinkProgress } from '../../explore/shrink/shrink.ts';
import { Tries, tryOf } from '../../explore/shrink/tries.ts';
import type { Testbed } from '../../explore/testbed.ts';
import { type Repro, writeRepro } from '../../run/repro/repro.ts';
import { scenarioOf } from '../../run/repro/scenario.ts';
import { RUN_FILES } from '../../store/directory.ts';
import { decisive } from '../../store/results.ts';
import { readPlan } from '../../store/shapes.ts';
import { showing, type Watch } from '../common/cluster-steps.ts';
import { amendRun, type WrittenShrunk } from './follow-up.ts';
import { liveShrinking } from './messages.ts';

/** The least runs in which a failure may show again before shrinking gives up. */
const REPEATS_MIN = 5;

export interface RealFailure extends Pick<Repro, 'scenario' | 'failure' | 'fails'> {
  /** The run that has failed so, on this runtime. Without it, the scenario is run until it fails. */
  readonly run?: WrittenRun;
}

export interface RealShrinking {
  readonly testbed: Testbed;
  readonly runtime: Runtime;
  readonly budgetMs: number;
  readonly watch: Watch;
}

/** Writes the result into this directory. If the failure does not show again, returns the outcomes of those runs. */
export async function shrinkOnClusters(
  directory: string,
  found: RealFailure,
  shrinking: RealShrinking,
): Promise<WrittenShrunk | Outcome[]> {
  const { testbed, runtime, budgetMs, watch } = shrinking;
  const { signal, observer } = watch;
  const { failure } = found;
  // Checks that follow a run need a thread of their own, and a short run gains nothing from them.
  const { failFast: _failFast, ...given } = found.scenario;
  const begun = performance.now();
  const tries = new Tries(testbed, runtime, signal);
  let state: ShrinkProgress | undefined;
  const work = async (): Promise<WrittenShrunk | Outcome[]> => {
    const first = found.run
      ? tryOf(given, found.run)
      : await repeat({ ...found, scenario: given }, tries, shrinking);
    if (Array.isArray(first)) return first;
    const { outcome } = first;
    const scenario = given.operations === undefined ? (outcome.recorded ?? given) : given;
    const shrunk = await shrinkReal({ ...first, scenario }, tries, {
      budgetMs: budgetMs - (performance.now() - begun),
      signal,
      progress: (now) => (state = now),
    });
    if (shrunk.trouble !== undefined)
      observer.phase(`stopping, because the harness keeps failing: ${shrunk.trouble}`);
    const file = writeRepro(directory, { ...reproOf(shrunk, failure), runtime: runtime.name });
    return { ...shrunk, file, tookMs: performance.now() - begun };
  };
  try {
    const phase = `shrinking it on ${runtime.name} for ${formatDuration(budgetMs)} at most`;
    return await showing(phase, watch, work, (elapsedMs) => liveShrinking(state, elapsedMs, 'run'));
  } finally {
    await tries.close().catch((error: unknown) => {
      observer.phase(`the cluster could not be stopped: ${messageOf(error)}`);
    });
  }
}

/** Shrinks a run that has just failed, and writes its reports again. Never rejects. */
export async function followUpOnClusters(
  run: WrittenRun,
  shrinking: RealShrinking,
): Promise<WrittenRun & { readonly shrunk?: WrittenShrunk }> {
  const { directory, record } = run;
  const failure = decisive(record.results, false);
  if (failure === undefined || shrinking.watch.signal.aborted) return run;
  try {
    const scenario = scenarioOf(readPlan(directory), RUN_FILES.plan);
    const shrunk = await shrinkOnClusters(directory, { scenario, failure, run }, shrinking);
    return Array.isArray(shrunk) ? run : { ...(await amendRun(run)), shrunk };
  } catch (error) {
    shrinking.watch.observer.phase(`not shrunk: ${messageOf(error)}`);
    return run;
  }
}

/** The first run that fails in the recorded way, or else the outcomes of all runs. */
async function repeat(
  { scenario, failure, fails }: RealFailure,
  tries: Tries,
  { budgetMs, watch }: RealShrinking,
): Promise<Try | Outcome[]> {
  const deadline = performance.now() + budgetMs;
  const runs = Math.max(REPEATS_MIN, fails === undefined ? 0 : 2 * triesFor(fails));
  const outcomes: Outcome[] = [];
  do {
    const tried = await tries.attempt(scenario, true);
    if (failsAlike(tried.outcome, { failure })) return tried;
    outcomes.push(tried.outcome);
  } while (outcomes.length < runs && performance.now() < deadline && !watch.signal.aborted);
  return outcomes;
}
