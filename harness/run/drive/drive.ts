/**
 * Drives a running cluster through a test: it puts the phases (phases.ts) in order. Clients and nemesis work on the
 * cluster, with pauses in which it recovers; all faults are healed; if the plan asks for it, a minority is removed and
 * the rest must make progress; the workload's final operations read everything that was used; and the audit asks for
 * all that worked before the faults. A violation that is found on the way ends the clients' work (early-stop.ts), and
 * only healing follows. Failures of the harness become problems of the run, and the history is kept in any case. A run
 * whose real time is up is cut short (cut.ts).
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
import { assertWithinReach } from '../checks/requirements.ts';
import { CutWatch } from './cut.ts';
import { watchRuntime } from '../cluster-health.ts';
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
  const hosted = moveToHost(request, cluster);
  return cluster.enter(() => runPhases(new LiveRun(hosted, cluster, recorder)));
}

async function runPhases(run: LiveRun): Promise<DriveOutcome> {
  const { signal, follower, note, plan, nemesis, runtime } = run.request;
  const families = nemesis.map(({ family }) => family);
  assertWithinReach(plan.requires ?? [], run.cluster.lacks, families, runtime);
  note?.({ startedMs: run.startedMs });
  const keyPrefix = run.cluster.system?.keyPrefix ?? '';
  const stopEarly = (): void => {
    if (follower?.found === undefined) return;
    const { index, ...found } = follower.found;
    run.stopper.stop({ ...found, operation: index, why: describeViolation(follower.found, keyPrefix) });
  };
  follower?.signal.addEventListener('abort', stopEarly);
  const watcher = createWatcher(run);
  const watched = watchRuntime(run.cluster, run.stopped, (error) => {
    const refused = error instanceof UsageError;
    const title = refused ? 'The test cannot go on' : "The cluster's runtime went away during the test";
    run.addProblem(title, messageOf(error));
    run.abort();
  });
  // These words follow "while" in the note about a run that was cut short.
  let phase = 'the clients were working';
  let outcomeAtCut: DriveOutcome | undefined;
  const cutWatch = new CutWatch(run.request, run.cluster, run.kind, {
    describePhase: () => (run.recovery.isWaiting ? 'it waited for the system to recover' : phase),
    cut(value) {
      outcomeAtCut = buildOutcome(run, []);
      run.cutShort(value);
    },
  });
  const clientWarnings: string[] = [];
  try {
    await watcher.start?.();
    await runMainPhase(run);
    run.request.worked?.();
    phase = 'the faults were being healed';
    if (!cutWatch.hasFrozen) await heal(run);
    for (const node of run.stopsAtExit && !run.clientsStopped.aborted ? run.ledger.members() : [])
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
      clientWarnings.push(...run.clients.results.conclude(run.stopper.violation !== undefined));
  } catch (error) {
    // Some faults recur until they are healed, so heal them before the cluster stops.
    for (const { f, id } of run.nemesis.healing) await run.nemesis.perform(f, id);
    // A frozen database fails the first check of an invariant.
    if (!cutWatch.hasFrozen) throw error;
  } finally {
    cutWatch.stop();
    run.abort();
    for (const worker of run.clients.workers) worker.close();
    run.clients.exchanges?.flush();
    follower?.signal.removeEventListener('abort', stopEarly);
    await watched;
    await run.failovers.leaders.stop();
    await watcher.stop?.();
  }
  if (run.cut === undefined) return buildOutcome(run, clientWarnings);
  const { time, value } = run.cut;
  run.recorder.record({ process: 'nemesis', type: 'info', f: CUT, time, value });
  // Nodes that are not frozen were healed meanwhile, and their logs need the faults' whole records.
  return (cutWatch.hasFrozen ? outcomeAtCut : undefined) ?? buildOutcome(run, []);
}

function buildOutcome(run: LiveRun, clientWarnings: readonly string[]): DriveOutcome {
  if (run.request.signal.aborted) run.addProblem('Interrupted', 'The run was stopped before its time limit.');
  for (const failure of run.nemesis.failures) run.addProblem('A fault operation failed', failure);
  run.nemesis.maskLacking();
  const { lacks, notes = [] } = run.cluster;
  const clusterNotes = notes.filter(
    (note) => note !== NO_LEADS || run.request.target.hasNoElections !== true,
  );
  const leftOut = [...new Set(Object.values(lacks ?? {}))].map((why) => `${capitalized(why)}.`);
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
    notes: [...clientWarnings, ...clusterNotes, ...leftOut],
    keyPrefix: run.cluster.system?.keyPrefix ?? '',
    ...defined({ lacks, watched: run.watchedInvariants, stopped: run.stopper.violation }),
  };
}

/** Node programs show their statuses. An external system shows its data, and what it does in the background. */
function createWatcher(run: LiveRun): Watcher {
  const { target, plan, note, observer } = run.request;
  const { system } = run.cluster;
  const mistake = (targetError: UsageError): void => run.abortForTargetError(targetError);
  if (target.system === undefined)
    return watchInvariants({
      cluster: run.cluster,
      target,
      watched: (names) => {
        run.watchedInvariants = names;
        note?.({ watched: names });
      },
      goesOn: plan.known !== undefined,
      broken: (value) => run.stopper.onAssertionFailed(value, run.recordMarker(ASSERTIONS, value).index),
      mistake,
      signal: run.stopped,
    });
  // The nodes of a Maelstrom program show nothing but their messages.
  if (system === undefined) return {};
  return new BackgroundWork({
    ...run.request,
    system,
    recorder: run.recorder,
    time: run.time,
    record: (event) => run.sink.record({ ...event, process: 'nemesis', type: 'info', time: run.time.now() }),
    findCutOff: (node) => run.instances?.findCutOff(node, run.nemesis.records),
    stopEarly: (violation) => run.stopper.stop(violation),
    mistake,
    progress: (line) => observer.phase(line, 'routine'),
  });
}
