/**
 * Drives a running cluster through one test. run.ts calls `drive` for a stored run, and explore/evaluate/simulate.ts
 * for a run in memory. This file puts the phases (phases.ts) in order:
 *
 * 1. The main phase: clients send operations while the nemesis injects faults.
 * 2. The nemesis heals all faults.
 * 3. If the plan asks for it, a minority of the nodes is removed, and the majority must make progress.
 * 4. The workload's final operations read every key that was used.
 * 5. The audit checks that everything that worked before the faults works again.
 *
 * A violation that is found on the way stops the clients (early-stop.ts), and only the healing follows. A run whose
 * real time is up is cut short (cut.ts). A failure of the harness becomes a problem in the outcome, and the history is
 * kept in every case.
 */
import { messageOf, UsageError } from '../../base/errors.ts';
import { defined } from '../../base/json.ts';
import { capitalized } from '../../base/words.ts';
import type { Cluster } from '../../cluster/cluster.ts';
import { NO_LEADS } from '../../external/probes.ts';
import { ASSERTIONS } from '../../history/assertions.ts';
import type { Recorder } from '../../history/recorder.ts';
import { CUT } from '../../history/time-up.ts';
import { BackgroundWork } from '../application/background.ts';
import { runAudit } from './audit/audit.ts';
import { describeViolation } from '../checks/online-checks.ts';
import { assertFaultsCanTakeEffect } from '../checks/requirements.ts';
import { CutWatch } from './cut.ts';
import { watchRuntime } from '../cluster-watchers.ts';
import { type DriveOutcome, type DriveRequest, moveToHost } from './request.ts';
import { type Watcher, watchInvariants } from './invariants.ts';
import { LiveRun } from './live-run.ts';
import { heal, runFinalPhase, runMainPhase, runProgressPhase } from './phases.ts';

/**
 * Drives a healthy cluster through the test. Rejects with a HarnessError when the test cannot go on, as with a full
 * disk, and with a UsageError that names the line when the target itself is wrong.
 */
export async function drive(
  request: DriveRequest,
  cluster: Cluster,
  recorder: Recorder,
): Promise<DriveOutcome> {
  if (cluster.enter === undefined) return runPhases(new LiveRun(request, cluster, recorder));
  // For a simulated external system, only code that runs inside `enter` gets simulated sockets and timers.
  const hosted = moveToHost(request, cluster);
  return cluster.enter(() => runPhases(new LiveRun(hosted, cluster, recorder)));
}

async function runPhases(run: LiveRun): Promise<DriveOutcome> {
  const { signal, note, plan, nemesis, runtime } = run.request;
  const families = nemesis.map(({ family }) => family);
  assertFaultsCanTakeEffect(plan.requires ?? [], run.cluster.lacks, families, runtime);
  note?.({ startedMs: run.startedMs });
  const unsubscribe = stopOnOnlineViolation(run);
  const watcher = createWatcher(run);
  const runtimeWatch = abortOnRuntimeFailure(run);
  // These words follow "while" in the note about a run that was cut short.
  let phase = 'the clients were working';
  let outcomeAtCut: DriveOutcome | undefined;
  const cutWatch = new CutWatch(run.request, run.cluster, run.kind, {
    describePhase: () => (run.recovery.isWaiting ? 'it waited for the system to recover' : phase),
    onCut(cut) {
      outcomeAtCut = buildOutcome(run, []);
      run.cutShort(cut);
    },
  });
  const clientWarnings: string[] = [];
  try {
    await watcher.start?.();
    await runMainPhase(run);
    run.request.worked?.();
    phase = 'the faults were being healed';
    if (!cutWatch.hasFrozen) await heal(run);
    // All faults are healed, so a node that is still down has exited on its own.
    if (run.stopsAtExit && !run.clientsStopped.aborted)
      for (const node of run.ledger.members())
        if ((await run.cluster.state(node)) === 'down') run.onExit(node);
    phase = 'it waited for progress or background work';
    if (!run.clientsStopped.aborted) await runProgressPhase(run);
    if (!run.clientsStopped.aborted) await watcher.drain?.(run.clientsStopped);
    phase = 'it made its final operations and checks of the data';
    if (!run.clientsStopped.aborted && run.request.final !== false) await runFinalPhase(run);
    await watcher.finish?.(run.clientsStopped);
    phase = 'it audited the recovery';
    if (!run.clientsStopped.aborted && run.request.final !== false) await runAudit(run);
    if (run.targetError !== undefined) throw run.targetError;
    if (!signal.aborted && run.cut === undefined)
      clientWarnings.push(...run.clients.results.conclude(run.earlyStopper.violation !== undefined));
  } catch (error) {
    // Some faults recur until they are healed, so heal them before the cluster stops.
    for (const { f, id } of run.nemesis.healingOperations) await run.nemesis.perform(f, id);
    // A cut that freezes the databases makes the first check of an invariant throw. That error is expected.
    if (!cutWatch.hasFrozen) throw error;
  } finally {
    cutWatch.stop();
    run.abort();
    for (const worker of run.clients.workers) worker.close();
    run.clients.exchanges?.flush();
    unsubscribe();
    await runtimeWatch;
    await run.failovers.leaders.stop();
    await watcher.stop?.();
  }
  if (run.cut === undefined) return buildOutcome(run, clientWarnings);
  const { time, value } = run.cut;
  run.recorder.record({ process: 'nemesis', type: 'info', f: CUT, time, value });
  // Nodes that were not frozen have gone on logging, so their outcome needs the fault records up to the healing.
  return (cutWatch.hasFrozen ? outcomeAtCut : undefined) ?? buildOutcome(run, []);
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

function buildOutcome(run: LiveRun, clientWarnings: readonly string[]): DriveOutcome {
  if (run.request.signal.aborted) run.addProblem('Interrupted', 'The run was stopped before its time limit.');
  for (const failure of run.nemesis.failures) run.addProblem('A fault operation failed', failure);
  run.nemesis.maskLacking();
  const { lacks, notes = [] } = run.cluster;
  // A system without elections needs no `leads` function, so a note that the function is missing would mislead.
  const clusterNotes = notes.filter(
    (note) => note !== NO_LEADS || run.request.target.hasNoElections !== true,
  );
  const unsupportedFaultNotes = [...new Set(Object.values(lacks ?? {}))].map((why) => `${capitalized(why)}.`);
  const { misreports = [], notes: passNotes = [] } =
    run.clients.exchanges?.conclude(() => run.recorder.operations) ?? {};
  return {
    ...(misreports.length > 0 && { misreports }),
    ...(passNotes.length > 0 && { passNotes }),
    startedMs: run.startedMs,
    faults: [...run.nemesis.records],
    leaders: run.failovers.listLeaders(),
    happened: run.nemesis.happened,
    problems: [...run.problems],
    notes: [...clientWarnings, ...clusterNotes, ...unsupportedFaultNotes],
    keyPrefix: run.cluster.system?.keyPrefix ?? '',
    ...defined({ lacks, watched: run.watchedInvariants, stopped: run.earlyStopper.violation }),
  };
}

/**
 * Creates the checks that run beside the clients. For node programs, they test invariants on the nodes' statuses. For
 * an external system, they test invariants on the data, and record the background work.
 */
function createWatcher(run: LiveRun): Watcher {
  const { target, plan, note, observer } = run.request;
  const { system } = run.cluster;
  const abortRun = (targetError: UsageError): void => run.abortForTargetError(targetError);
  if (target.system === undefined)
    return watchInvariants({
      cluster: run.cluster,
      target,
      onFirstCheck: (names) => {
        run.watchedInvariants = names;
        note?.({ watched: names });
      },
      continuesAfterViolation: plan.known !== undefined,
      onBroken: (value) =>
        run.earlyStopper.onAssertionFailed(value, run.recordMarker(ASSERTIONS, value).index),
      onTargetBug: abortRun,
      signal: run.stopped,
    });
  // The nodes of a Maelstrom program expose neither statuses nor data, so there is nothing to watch.
  if (system === undefined) return {};
  return new BackgroundWork({
    ...run.request,
    system,
    recorder: run.recorder,
    time: run.time,
    record: (event) => run.sink.record({ ...event, process: 'nemesis', type: 'info', time: run.time.now() }),
    findCutOff: (node) => run.instances?.findCutOff(node, run.nemesis.records),
    stopEarly: (violation) => run.earlyStopper.stop(violation),
    onTargetBug: abortRun,
    progress: (line) => observer.phase(line, 'routine'),
  });
}
