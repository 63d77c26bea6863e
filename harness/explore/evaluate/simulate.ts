/**
 * Runs one scenario in memory: cluster, clients, nemesis and history as in any test, without a run directory. `judge`
 * then checks the run in this thread.
 */
import { HarnessError } from '../../base/errors.ts';
import { defined } from '../../base/json.ts';
import type { Time } from '../../base/time.ts';
import { assertSimulated } from '../../simulator/cluster.ts';
import type { SimObserver } from '../../simulator/observer.ts';
import type { SimFuture, SimJournal } from '../../simulator/world.ts';
import type { LogEntry } from '../../history/checker.ts';
import type { History } from '../../history/operation.ts';
import { memoryRecorder } from '../../history/recorder.ts';
import { CUT, findCut } from '../../history/time-up.ts';
import { describeCut } from '../../run/drive/cut.ts';
import { drive } from '../../run/drive/drive.ts';
import { type DriveOutcome, SILENT, createEmptyOutcome } from '../../run/drive/request.ts';
import { downgradeExpectedErrors } from '../../run/checks/check-run.ts';
import { followHere } from '../../run/checks/follow.ts';
import { clusterNodes } from '../../run/cluster-nodes.ts';
import { collectAbilities } from '../../run/faults/nemesis-spec.ts';
import { selectStoppingCheckers } from '../../run/checks/online-checks.ts';
import { assertHealthy } from '../../run/cluster-health.ts';
import { startCluster } from '../../run/start.ts';
import { findKind } from '../../run/kind.ts';
import { findWorkload } from '../../run/target/load-target.ts';
import { type TestPlan, formatProblem } from '../../store/results.ts';
import type { RunFacts } from '../../store/running.ts';
import { listScheduledFamilies } from '../../run/faults/schedule.ts';
import { type Judgement as RunJudgement, judgeRun } from '../../run/checks/verdicts.ts';
import { checkHere, findSimRuntime, listCheckers, type Testbed } from '../../run/testbed.ts';
import { toTestPlan, type Scenario } from '../../run/repro/scenario.ts';

export interface SimulatedRun extends DriveOutcome {
  /** If the run was cut short, it has the `eventLimit` that repeats this. */
  readonly scenario: Scenario;
  readonly plan: TestPlan;
  readonly history: History;
  /** Checksum of all draws and events: equal for equal runs. */
  readonly checksum: string;
  /** Virtual time in nanoseconds, from before the nodes booted to the end. */
  readonly simulatedNs: number;
  /** The virtual time at time 0 of the history. */
  readonly startedNs: number;
  readonly logs: Readonly<Record<string, readonly LogEntry[]>>;
  /** With `timeUp`, for an application: the number of events that had run at each entry of the history. */
  readonly eventCounts: readonly number[];
  /** What the run has noted beside its history. */
  readonly facts: readonly RunFacts[];
}

/** Only `future` and the signals change the run. */
export interface SimulateOptions {
  readonly future?: SimFuture;
  readonly observer?: SimObserver;
  readonly journal?: SimJournal;
  readonly signal?: AbortSignal;
  /** Cuts the run short when it aborts. */
  readonly timeUp?: AbortSignal | undefined;
  /** Gets the run's clock before the cluster starts. */
  readonly started?: ((time: Time) => void) | undefined;
}

/**
 * Runs the scenario. Rejects with a UsageError when it cannot be run, and with a HarnessError when it could not begin.
 */
export async function simulate(
  scenario: Scenario,
  testbed: Testbed,
  options: SimulateOptions = {},
): Promise<SimulatedRun> {
  const { target } = testbed;
  const kind = findKind(target);
  const plan = toTestPlan(scenario, {
    runId: 'simulation',
    targetName: target.name,
    runtime: 'sim',
    started: '',
    command: '',
    versions: { splitbrain: '', node: process.versions.node },
  });
  const parts = listScheduledFamilies(scenario.faults, testbed.families);
  const runtime = await findSimRuntime(testbed, scenario.variant);
  const clusterPlan = {
    runId: plan.runId,
    ...clusterNodes(plan, target, collectAbilities(parts)),
    seed: scenario.seed,
    settings: scenario.settings,
    directory: '',
    progress: () => undefined,
  };
  await runtime.prepare?.(clusterPlan);
  const cluster = runtime.create(clusterPlan);
  assertSimulated(cluster);
  const { observer, journal, future, timeUp } = options;
  Object.assign(cluster.world, { observer, journal, future });
  options.started?.(cluster.time);
  const recorder = memoryRecorder();
  const eventCounts: number[] = [];
  const workload = findWorkload(testbed.target, scenario.workload);
  const checkers =
    scenario.failFast === true && scenario.known === undefined
      ? selectStoppingCheckers(target, workload, plan)
      : [];
  const follower = checkers.length === 0 ? undefined : await followHere(checkers);
  const facts: RunFacts[] = [];
  const request = {
    plan,
    target,
    workload,
    nemesis: parts,
    schedule: scenario.faults,
    families: testbed.families,
    runtime,
    operations: scenario.operations,
    final: scenario.final,
    worked: () => options.future?.calmDown(),
    note: (noted: RunFacts) => void facts.push(noted),
    follower,
    signal: options.signal ?? new AbortController().signal,
    timeUp,
    recorded: timeUp && kind.isCostly ? () => void eventCounts.push(cluster.world.events) : undefined,
    observer: SILENT,
  };
  let outcome: DriveOutcome | undefined;
  let startedNs = cluster.time.now();
  let checksum: string;
  try {
    const takeDown = (): Promise<void> => cluster.stop();
    const start = { runtime, plan: clusterPlan, recorder, takeDown, ...defined({ signal: timeUp }) };
    outcome = await startCluster(cluster, start).catch((error: unknown) => {
      if (timeUp?.aborted !== true || !(error instanceof HarnessError)) throw error;
      if (kind.isCostly) cluster.world.freeze();
      const value = { why: describeCut('the cluster was starting', cluster.world) };
      recorder.record({ process: 'nemesis', type: 'info', f: CUT, time: 0, value });
      return createEmptyOutcome(cluster.time.wall());
    });
    if (outcome === undefined) {
      await assertHealthy(cluster);
      startedNs = cluster.time.now();
      outcome = await drive(request, cluster, recorder);
    }
    // Taken before the cluster stops, because stopping draws random numbers to tear unsynced writes.
    checksum = cluster.world.checksum;
  } finally {
    // `stop` rejects if the program is not deterministic. That error replaces any other, because it explains them.
    await cluster.stop();
  }
  return {
    ...outcome,
    scenario: { ...scenario, ...defined({ eventLimit: findCut(recorder.operations)?.events }) },
    eventCounts,
    plan,
    history: recorder.operations,
    facts,
    checksum,
    simulatedNs: cluster.time.now(),
    startedNs,
    logs: Object.fromEntries(
      [...plan.nodes, ...(plan.spares ?? [])].map((node) => [node, cluster.entries(node)]),
    ),
  };
}

export interface Judgement extends Omit<RunJudgement, 'problems'> {
  /** Failures of the harness, one sentence each. */
  readonly problems: readonly string[];
}

/** Checks a run as `splitbrain test` does. The time limit is for each checker. */
export async function judge(run: SimulatedRun, testbed: Testbed, timeoutMs: number): Promise<Judgement> {
  const logs = downgradeExpectedErrors(run.logs, run.faults);
  const checkers = listCheckers(testbed, findWorkload(testbed.target, run.plan.workload));
  const checks = await checkHere({ ...run, logs }, testbed.target, checkers, timeoutMs);
  const plan = { ...run.plan, final: run.scenario.final };
  const judged = judgeRun({ ...run, plan, target: testbed.target, checks });
  return { ...judged, problems: judged.problems.map(formatProblem) };
}
