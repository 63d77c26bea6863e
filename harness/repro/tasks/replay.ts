/**
 * Performs the runs of `splitbrain replay`. In the simulator, the first run gets a directory and all others stay in
 * memory. On other runtimes, each run has its own directory.
 */
import { HarnessError } from '../../base/errors.ts';
import { withListedOperations } from '../../explore/evaluate/recorded.ts';
import { type Diagnosis, findDecidingCheck } from '../../store/results.ts';
import { simulate } from '../../explore/evaluate/simulate.ts';
import type { WriteRunOptions, WrittenRun } from '../../run/write-run.ts';
import { findKind } from '../../run/kind.ts';
import { formatCommand } from '../run/repro.ts';
import { type Scenario, hasOperationsWithNodes } from '../run/scenario.ts';
import { type HistoryComparison, compareHistories } from '../run/compare-histories.ts';
import type { StoredRun } from '../run/stored-run.ts';
import { defaultReplayRuntime } from '../run/replay.ts';
import type { Validity } from '../../history/checker.ts';
import { formatLine } from '../../history/formats/jsonl.ts';
import { loadRun } from '../../store/load.ts';
import { findRunKind } from '../../tasks/common/run-kinds.ts';
import { runAndStore } from '../../tasks/common/runs.ts';
import { simulateAgain } from '../../tasks/failure/follow-up.ts';
import { type FailureContext, failedChecks, keepRepro, updateReports } from '../../tasks/failure/store.ts';
import { copyShrunkRun } from '../../tasks/failure/shrunk-run.ts';
import type { RealRun, Repeated } from './messages.ts';

export interface Replay extends FailureContext {
  readonly stored: StoredRun;
  readonly times: number;
  readonly store: string;
}

export interface SimulatedReplay extends WrittenRun {
  /** Both are undefined after an interruption, because half a run cannot be compared. */
  readonly comparison: HistoryComparison | undefined;
  readonly repeated: Repeated | undefined;
  readonly verdicts: readonly Validity[];
}

export interface StoredVerdict extends RealRun {
  readonly directory: string;
  readonly failed: readonly string[];
}

export async function replaySimulated(replay: Replay, trace: boolean): Promise<SimulatedReplay> {
  const { stored, testbed, runtime, times, watch } = replay;
  const flag = defaultReplayRuntime(stored, testbed) === runtime.name ? '' : ` --runtime ${runtime.name}`;
  const { scenario } = stored;
  const command = formatCommand('replay', stored.path, { scenario }) + flag;
  const first = await replayOnce(scenario, replay, { trace, command, ...stored.madeBy });
  const { history } = first.record;
  const isUninterrupted = !watch.signal.aborted;
  const comparison =
    isUninterrupted && stored.history !== undefined ? compareHistories(stored, history) : undefined;

  const { verdicts, otherFailedChecks, same } = await repeatInMemory(first, replay);
  const failed = verdicts.filter((valid) => valid === false).length;
  const repeated = isUninterrupted && times > 1 ? { runs: verdicts.length, failed, same } : undefined;

  // If the history differs, the code has changed, and the stored diagnosis no longer applies.
  const diagnosis = comparison?.same === true ? stored.results?.diagnosis : undefined;
  if (diagnosis !== undefined) copyShrunkRun(stored.path, first.directory);
  const reported = await reportReruns(first, stored, otherFailedChecks, diagnosis);
  return { ...reported, verdicts, comparison, repeated };
}

/** Makes the runs after the first. `verdicts` includes the first run, and `same` says whether all had its history. */
async function repeatInMemory(
  { record }: WrittenRun,
  replay: Replay,
): Promise<{ verdicts: Validity[]; otherFailedChecks: string[][]; same: boolean }> {
  const { stored, times, watch } = replay;
  const verdicts = [record.results.valid];
  const otherFailedChecks: string[][] = [];
  const firstHistory = { history: record.history.map(formatLine).join(''), complete: true };
  let same = true;
  if (times > 1) watch.observer.phase(`repeating the simulation ${times - 1} times`, 'routine');
  while (verdicts.length < times && !watch.signal.aborted) {
    const rerun = await simulateAgain(stored.scenario, record, replay);
    if (rerun === undefined) break;
    verdicts.push(rerun.valid);
    otherFailedChecks.push(failedChecks(rerun.checks));
    same &&= compareHistories(firstHistory, rerun.history).same;
  }
  return { verdicts, otherFailedChecks, same };
}

/** Repeats the operations and faults on real clusters, until all runs are made or the harness fails. */
export async function replayOnClusters(
  replay: Replay,
  onRun: (run: WrittenRun, number: number) => void,
): Promise<{ readonly runs: readonly StoredVerdict[]; readonly error: HarnessError | undefined }> {
  const { stored, runtime, times, watch } = replay;
  const { signal } = watch;
  const scenario = await adaptToClusters(replay);
  const command = `${formatCommand('replay', stored.path, { scenario, runtime: runtime.name })} --runs ${times}`;
  const runs: StoredVerdict[] = [];
  let error: HarnessError | undefined;
  try {
    while (runs.length < times && !signal.aborted) {
      const driver = findRunKind(scenario).createDriver();
      const run = await replayOnce(scenario, replay, { runtime, command, driver });
      if (watch.signal.aborted) break;
      const { directory, record } = run;
      const { valid, checks } = record.results;
      const failure = findDecidingCheck(record.results, false, stored.failure?.kind);
      runs.push({ directory, valid, failure, failed: failedChecks(checks) });
      onRun(run, runs.length);
    }
  } catch (thrown) {
    if (!(thrown instanceof HarnessError)) throw thrown;
    error = thrown;
  }
  for (const [index, { valid, directory }] of runs.entries()) {
    const otherFailedChecks = runs.toSpliced(index, 1).map(({ failed }) => failed);
    if (valid === false)
      await reportReruns({ directory, record: await loadRun(directory) }, stored, otherFailedChecks);
  }
  return { runs, error };
}

async function adaptToClusters({ stored, testbed, watch: { observer, signal } }: Replay): Promise<Scenario> {
  let { scenario } = stored;
  // In a recipe for real clusters, the workload generates the operations again from the seed.
  const isRecipe = !findKind(testbed.target).prefersSimulator || (stored.runtime ?? 'sim') !== 'sim';
  if (scenario.operations === undefined && !isRecipe) {
    observer.phase('simulating the run once to determine each operation and its time', 'routine');
    scenario = withListedOperations(await simulate(scenario, testbed, { signal }));
  }
  // Shrinking may have listed the final reads at simulated times, at which a real node has not restarted yet.
  return hasOperationsWithNodes(scenario) ? { ...scenario, final: true } : scenario;
}

function replayOnce(
  scenario: Scenario,
  { stored: { requested, isOutdated }, testbed, store, watch }: Replay,
  options: Partial<WriteRunOptions>,
): Promise<WrittenRun> {
  const replaysOutdated = isOutdated || undefined;
  return runAndStore(scenario, testbed, { ...options, store, requested, replaysOutdated }, watch);
}

/** Adds to a failing run's reports the shrunk repro, and the checks that failed in the stored run and in reruns. */
function reportReruns(
  run: WrittenRun,
  stored: StoredRun,
  otherFailedChecks: readonly (readonly string[])[],
  diagnosis?: Diagnosis,
): Promise<WrittenRun> {
  const { failure, ...repro } = stored.smaller ?? stored;
  // Count the stored run only if it failed. If it passed, it may have run different code.
  if (failure === undefined) return updateReports(run, diagnosis, otherFailedChecks);
  if (repro.shrunk !== undefined && failure.kind === findDecidingCheck(run.record.results, false)?.kind)
    keepRepro(run.directory, { ...repro, failure });
  return updateReports(run, diagnosis, [[failure.kind], ...otherFailedChecks]);
}
