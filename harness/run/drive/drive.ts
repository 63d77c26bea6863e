/**
 * Drives a running cluster through the two phases of a run:
 *
 * 1. In the main phase, clients send operations while the loop plays the script of faults (main-phase.ts).
 * 2. The closing phase checks what is left of the data, and that everything works again (closing/close.ts).
 *
 * A violation that is found on the way stops the clients (early-stop.ts), and only the healing follows. A run whose
 * real time is up is cut short (cut.ts). A failure of the harness becomes a problem in the outcome, and the history is
 * kept in every case.
 */
import { messageOf, UsageError } from '../../base/errors.ts';
import type { Cluster } from '../../cluster/cluster.ts';
import type { Recorder } from '../../history/recorder.ts';
import { CUT } from '../../history/time-up.ts';
import { describeViolation } from '../checks/online-checks.ts';
import { assertFaultsCanTakeEffect } from '../checks/requirements.ts';
import { watchRuntime } from '../cluster-watchers.ts';
import { close } from './closing/close.ts';
import { CutWatch } from './cut.ts';
import { LiveRun } from './live-run.ts';
import { MainPhase } from './main-phase.ts';
import { concludeRun } from './outcome.ts';
import type { DriveOutcome, DriveRequest } from './request.ts';
import { adaptToSimulatedHost } from './simulated-host.ts';
import { createWatcher } from './watcher.ts';

/**
 * Drives a healthy cluster through the test. Rejects with a HarnessError when the test cannot go on, as with a full
 * disk, and with a UsageError that names the line when the target itself is wrong.
 */
export async function drive(
  request: DriveRequest,
  cluster: Cluster,
  recorder: Recorder,
): Promise<DriveOutcome> {
  // Only a simulated external system has `enter`, and only the code inside it gets simulated sockets and timers.
  if (cluster.enter === undefined) return runPhases(new LiveRun(request, cluster, recorder));
  const hosted = adaptToSimulatedHost(request, cluster);
  return cluster.enter(() => runPhases(new LiveRun(hosted, cluster, recorder)));
}

async function runPhases(run: LiveRun): Promise<DriveOutcome> {
  const { request } = run;
  assertRequiredFaultsWork(run);
  request.onFacts?.({ startedMs: run.startedMs });
  const unsubscribe = stopOnOnlineViolation(run);
  const watcher = createWatcher(run);
  const runtimeWatch = abortOnRuntimeFailure(run);
  let outcomeAtCut: DriveOutcome | undefined;
  const cutWatch = new CutWatch(request, run.cluster, run.kind, {
    describePhase: () => run.activity,
    onCut(cut) {
      outcomeAtCut = concludeRun(run);
      run.cutShort(cut);
    },
  });
  let clientWarnings: readonly string[] = [];
  try {
    await watcher.start?.();
    await new MainPhase(run).perform();
    request.onMainPhaseEnded?.();
    run.rethrowFailure();
    await (cutWatch.hasFrozenNodes ? watcher.finish?.(run.clientsStopped) : close(run, watcher));
    run.rethrowFailure();
    if (run.cluster.findMiss !== undefined && !run.stopped.aborted) await run.nemesis.withdrawMisses();
    clientWarnings = concludeClientResults(run);
  } catch (error) {
    // Some faults recur until they are healed, so heal them before the cluster stops.
    run.abort();
    await run.faults.healUnrecorded();
    // A cut that freezes the databases makes the first check of an invariant throw. That error is expected.
    if (!cutWatch.hasFrozenNodes) throw error;
  } finally {
    cutWatch.stop();
    closeClients(run);
    unsubscribe();
    await runtimeWatch;
    await run.leaders.stop();
    await watcher.stop?.();
  }
  if (run.cut === undefined) return concludeRun(run, clientWarnings);
  run.recorder.record({ process: 'nemesis', type: 'info', f: CUT, time: run.cut.time, value: run.cut.value });
  // Nodes that were not frozen have gone on logging, so their outcome needs the fault records up to the healing.
  return cutWatch.hasFrozenNodes && outcomeAtCut !== undefined ? outcomeAtCut : concludeRun(run);
}

function assertRequiredFaultsWork({ request, cluster }: LiveRun): void {
  const families = request.nemesis.map(({ family }) => family);
  assertFaultsCanTakeEffect(request.plan.requires ?? [], cluster.lacks, families, request.runtime);
}

/** Returns warnings about the clients' results, or throws if they show a bug in the client. Skips unfinished runs. */
function concludeClientResults(run: LiveRun): readonly string[] {
  if (run.request.signal.aborted || run.cut !== undefined) return [];
  const hasStoppedEarly = run.earlyStopper.violation !== undefined;
  return run.clients.results.conclude(hasStoppedEarly);
}

function closeClients(run: LiveRun): void {
  run.abort();
  for (const worker of run.clients.workers) worker.close();
  run.clients.exchanges?.flush();
}

/** Stops the clients when a checker that follows the history finds a violation. Returns a function to unsubscribe. */
function stopOnOnlineViolation(run: LiveRun): () => void {
  const { follower } = run.request;
  const keyPrefix = run.cluster.system?.keyPrefix ?? '';
  const stopEarly = (): void => {
    if (follower?.found === undefined) return;
    const { index, ...found } = follower.found;
    run.earlyStopper.stop({ ...found, operation: index, why: describeViolation(follower.found, keyPrefix) });
  };
  follower?.signal.addEventListener('abort', stopEarly);
  return () => follower?.signal.removeEventListener('abort', stopEarly);
}

/** Aborts the run if its runtime fails, as when Docker goes away. Resolves when the watch has ended. */
function abortOnRuntimeFailure(run: LiveRun): Promise<void> {
  return watchRuntime(run.cluster, run.stopped, (error) => {
    const isUsageError = error instanceof UsageError;
    const title = isUsageError ? 'The test cannot go on' : "The cluster's runtime went away during the test";
    run.addProblem(title, messageOf(error));
    run.abort();
  });
}
