/**
 * Does the runs of `splitbrain replay`. In the simulator, the first run gets a directory and all others stay in
 * memory. On other runtimes, each run has its own directory.
 */
import { withVariables } from '../../base/environment.ts';
import { HarnessError } from '../../base/errors.ts';
import { fromHere, quoted } from '../../base/shell.ts';
import type { Runtime } from '../../cluster/cluster.ts';
import { CHECKER_LIMIT_MS } from '../../explore/evaluate/evaluate.ts';
import { withListedOperations } from '../../explore/evaluate/recorded.ts';
import { type Diagnosis, type RunResults, findDecidingCheck } from '../../store/results.ts';
import { judge, simulate } from '../../explore/evaluate/simulate.ts';
import type { WrittenRun } from '../../run/write-run.ts';
import { findKind } from '../../run/kind.ts';
import { hasOperationsWithNodes } from '../../run/repro/scenario.ts';
import { type HistoryComparison, compareHistories } from '../../run/repro/compare-histories.ts';
import type { StoredRun } from '../../run/repro/stored-run.ts';
import { defaultReplayRuntime } from '../../run/repro/replay.ts';
import type { Testbed } from '../../run/testbed.ts';
import { formatLine } from '../../history/formats/jsonl.ts';
import { loadRun } from '../../store/load.ts';
import type { Watch } from '../common/cluster-steps.ts';
import { findRunKind } from '../common/run-kinds.ts';
import { runAndStore } from '../common/runs.ts';
import { failedChecks, keepRepro, updateReports } from '../failure/store.ts';
import { copyShrunkRun } from '../failure/shrunk-run.ts';
import type { RealRun, Repeated } from './messages.ts';

export interface Replay {
  readonly stored: StoredRun;
  readonly testbed: Testbed;
  readonly runtime: Runtime;
  readonly times: number;
  readonly store: string;
  readonly watch: Watch;
}

/** The verdict of a run, and the checks that failed in it. */
interface Judged extends RealRun {
  readonly failed: readonly string[];
}

interface SimulatedReplay extends WrittenRun {
  readonly runs: readonly Judged[];
  /** Both are undefined after an interruption, because half a run cannot be compared. */
  readonly comparison: HistoryComparison | undefined;
  readonly repeated: Repeated | undefined;
}

function summarize(results: Pick<RunResults, 'valid' | 'checks' | 'claims'>, { failure }: StoredRun): Judged {
  return {
    valid: results.valid,
    failure: findDecidingCheck(results, false, failure?.kind),
    failed: failedChecks(results.checks),
  };
}

export async function replaySimulated(replay: Replay, trace: boolean): Promise<SimulatedReplay> {
  const { stored, testbed, times, store, watch } = replay;
  const flag = defaultReplayRuntime(stored, testbed) === 'sim' ? '' : ' --runtime sim';
  const { scenario, requested } = stored;
  const repeat = stored.madeBy ?? {
    command: withVariables(scenario, `npx splitbrain replay ${quoted(fromHere(stored.path))}${flag}`),
  };
  const options = { store, requested, trace, replaysOutdated: stored.isOutdated || undefined, ...repeat };
  const first = await runAndStore(scenario, testbed, options, watch);
  const { history, results } = first.record;
  const isWhole = !watch.signal.aborted;
  const comparison = isWhole && stored.history !== undefined ? compareHistories(stored, history) : undefined;
  const runs = [summarize(results, stored)];
  const repeated = isWhole && times > 1 ? await repeatInMemory(replay, first, runs) : undefined;
  // With another history the code has changed, and the earlier experiments say nothing about it.
  const diagnosis = comparison?.same === true ? stored.results?.diagnosis : undefined;
  if (diagnosis !== undefined) copyShrunkRun(stored.path, first.directory);
  return { ...(await reportReruns(first, stored, runs.slice(1), diagnosis)), runs, comparison, repeated };
}

/** Adds the other runs to `runs`. */
async function repeatInMemory(
  { stored, testbed, times, watch: { observer, signal } }: Replay,
  first: WrittenRun,
  runs: Judged[],
): Promise<Repeated> {
  const history = first.record.history.map(formatLine).join('');
  let same = true;
  observer.phase(`repeating the simulation ${times - 1} times`, 'routine');
  while (runs.length < times) {
    const run = await simulate(stored.scenario, testbed, { signal });
    if (signal.aborted) break;
    runs.push(summarize(await judge(run, testbed, CHECKER_LIMIT_MS), stored));
    same &&= compareHistories({ history, complete: true }, run.history).same;
  }
  return { runs: runs.length, failed: runs.filter(({ valid }) => valid === false).length, same };
}

/** Does the same operations and faults on real clusters, until all runs are made or the harness fails. */
export async function replayOnClusters(
  { stored, testbed, runtime, times, store, watch }: Replay,
  onRun: (run: WrittenRun, number: number) => void,
): Promise<{
  readonly runs: readonly (Judged & { readonly directory: string })[];
  readonly error: HarnessError | undefined;
}> {
  const { observer, signal } = watch;
  const { path, requested } = stored;
  let { scenario } = stored;
  // In a recipe for real clusters, the workload generates the operations again from the seed.
  const isRecipe = !findKind(testbed.target).prefersSimulator || (stored.runtime ?? 'sim') !== 'sim';
  if (scenario.operations === undefined && !isRecipe) {
    observer.phase('simulating the run once to determine each operation and its time', 'routine');
    scenario = withListedOperations(await simulate(scenario, testbed, { signal }));
  }
  // Shrinking may have listed the final reads at simulated times, at which a real node has not restarted yet.
  if (hasOperationsWithNodes(scenario)) scenario = { ...scenario, final: true };
  const command = withVariables(
    scenario,
    `npx splitbrain replay ${quoted(fromHere(path))} --runtime ${runtime.name} --runs ${times}`,
  );
  const runs: (Judged & { readonly directory: string })[] = [];
  let error: HarnessError | undefined;
  try {
    while (runs.length < times && !signal.aborted) {
      const driver = findRunKind(scenario).createDriver();
      const options = {
        store,
        requested,
        runtime,
        command,
        driver,
        replaysOutdated: stored.isOutdated || undefined,
      };
      const run = await runAndStore(scenario, testbed, options, watch);
      if (watch.signal.aborted) break;
      runs.push({ ...summarize(run.record.results, stored), directory: run.directory });
      onRun(run, runs.length);
    }
  } catch (thrown) {
    if (!(thrown instanceof HarnessError)) throw thrown;
    error = thrown;
  }
  for (const [index, { valid, directory }] of runs.entries())
    if (valid === false)
      await reportReruns({ directory, record: await loadRun(directory) }, stored, runs.toSpliced(index, 1));
  return { runs, error };
}

/** Adds to a failing run's reports the shrunk repro, and how the stored run and the other repetitions ended. */
function reportReruns(
  run: WrittenRun,
  { failure, repro }: StoredRun,
  others: readonly Judged[],
  diagnosis?: Diagnosis,
): Promise<WrittenRun> {
  if (
    repro?.shrunk !== undefined &&
    repro.failure.kind === findDecidingCheck(run.record.results, false)?.kind
  )
    keepRepro(run.directory, repro);
  // Count the stored run only if it failed. If it passed, it may have run different code.
  const before = failure === undefined ? [] : [[failure.kind]];
  return updateReports(run, diagnosis, [...before, ...others.map(({ failed }) => failed)]);
}
