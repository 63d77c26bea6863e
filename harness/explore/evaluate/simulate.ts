/**
 * Runs one scenario in the simulator. The cluster, the clients and the nemesis work as in `splitbrain test`, but the
 * history and the logs stay in memory: a search makes thousands of runs, and only a failing run needs a directory.
 */
import { HarnessError } from '../../base/errors.ts';
import { defined } from '../../base/json.ts';
import type { Time } from '../../base/time.ts';
import type { Cluster } from '../../cluster/cluster.ts';
import type { LogEntry } from '../../history/checker.ts';
import type { History } from '../../history/operation.ts';
import { type Recorder, memoryRecorder } from '../../history/recorder.ts';
import { CUT, findCut } from '../../history/time-up.ts';
import { ENGINE } from '../../store/migrations.ts';
import { type Judgement as RunJudgement, judgeRun } from '../../run/checks/verdicts.ts';
import { assertHealthy } from '../../run/cluster-health.ts';
import { describeCut } from '../../run/drive/cut.ts';
import { drive } from '../../run/drive/drive.ts';
import {
  type DriveOutcome,
  type DriveRequest,
  SILENT_OBSERVER,
  createEmptyOutcome,
} from '../../run/drive/request.ts';
import { findKind } from '../../run/kind.ts';
import type { Scenario } from '../../repro/run/scenario.ts';
import { toTestPlan } from '../../repro/run/stored-plan.ts';
import { startCluster } from '../../run/start.ts';
import { findWorkload } from '../../run/target/load-target.ts';
import { checkInThisThread } from '../../run/checks/check-in-thread.ts';
import { findSimRuntime, listCheckers, type Testbed } from '../../run/testbed.ts';
import { assertSimulated } from '../../simulator/cluster.ts';
import type { SimObserver } from '../../simulator/observer.ts';
import type { SimFuture, SimJournal, World } from '../../simulator/world.ts';
import { type TestPlan, formatProblem } from '../../store/results.ts';
import type { RunFacts } from '../../store/running.ts';
import { planCluster, prepareRun, startFollower } from '../../run/setup.ts';
import { StepBudget } from '../../steps/search/budget.ts';

export interface SimulatedRun extends DriveOutcome {
  /** The scenario that repeats the run. If the run ended early, `eventLimit` or `stepsMax` ends it there too. */
  readonly scenario: Scenario;
  readonly plan: TestPlan;
  readonly history: History;
  readonly checksum: string;
  /** The virtual time from before the nodes booted to the end of the run. */
  readonly simulatedNs: number;
  /** The virtual time that corresponds to time 0 of the history. */
  readonly startedNs: number;
  readonly logs: Readonly<Record<string, readonly LogEntry[]>>;
  /** The number of events before each entry of the history. Empty unless an external system ran with `timeUp`. */
  readonly eventCounts: readonly number[];
  /** What the run has noted beside its history, such as violated invariants. */
  readonly facts: readonly RunFacts[];
}

/** Only `future`, `signal`, `timeUp` and `endMs` can change the run. The other options just watch it. */
export interface SimulateOptions {
  readonly future?: SimFuture | undefined;
  readonly observer?: SimObserver | undefined;
  readonly journal?: SimJournal | undefined;
  readonly signal?: AbortSignal | undefined;
  /** Aborts when the real time for the run is over. The history then ends with an entry that marks the cut. */
  readonly timeUp?: AbortSignal | undefined;
  /** The real time, by `performance.now()`, by which a run in steps tries to close, with fewer steps if need be. */
  readonly endMs?: number | undefined;
  readonly onStart?: ((time: Time) => void) | undefined;
  /** Is called before the cluster starts, for a debugger that may stop the run. */
  readonly lookOn?: (cluster: Cluster, recorder: Recorder) => Onlooker;
}

export interface Onlooker {
  started(): void;
  ended(): void;
}

/** Rejects with a UsageError if the scenario cannot be run, and with a HarnessError if the run could not begin. */
export async function simulate(
  scenario: Scenario,
  testbed: Testbed,
  options: SimulateOptions = {},
): Promise<SimulatedRun> {
  const { observer, journal, future, timeUp } = options;
  const isExternalSystem = findKind(testbed.target).isSlowToSimulate === true;
  const runtime = await findSimRuntime(testbed, scenario.variant);
  const plan = planInMemory(scenario, testbed, runtime.name);
  const prepared = prepareRun(scenario, testbed, plan, runtime);
  const clusterPlan = { ...planCluster(prepared), directory: '', progress: () => undefined };
  await runtime.prepare?.(clusterPlan);
  const cluster = runtime.create(clusterPlan);
  assertSimulated(cluster);
  Object.assign(cluster.world, { observer, journal, future });
  options.onStart?.(cluster.time);

  const recorder = memoryRecorder();
  const onlooker = options.lookOn?.(cluster, recorder);
  const eventCounts: number[] = [];
  const facts: RunFacts[] = [];
  const countsEvents = timeUp !== undefined && isExternalSystem;
  const stepBudget = new StepBudget(options.endMs);
  const request: DriveRequest = {
    ...prepared,
    workload: findWorkload(testbed.target, scenario.workload),
    onMainPhaseEnded: () => future?.calmDown(),
    onFacts: (noted) => void facts.push(noted),
    follower: await startFollower(prepared, recorder),
    signal: options.signal ?? new AbortController().signal,
    timeUp,
    hasTimeForStep: (taken) => stepBudget.allowsStep(taken),
    onEntryRecorded: countsEvents ? () => void eventCounts.push(cluster.world.events) : undefined,
    observer: SILENT_OBSERVER,
  };

  let outcome: DriveOutcome;
  let startedNs = cluster.time.now();
  let checksum: string;
  try {
    const takeDown = (): Promise<void> => cluster.stop();
    // An interruption does not abort the start, because the run must still have a result. Only the user of a debugger
    // needs no result, and should not wait for a slow start.
    const hasDebugger = onlooker !== undefined;
    const signal = hasDebugger ? options.signal : timeUp;
    const start = { runtime, plan: clusterPlan, recorder, takeDown, ...defined({ signal }) };
    const outcomeOfCutStart = await startCluster(cluster, start).catch((error: unknown) => {
      const ranOutOfTime = timeUp?.aborted === true && error instanceof HarnessError;
      if (!ranOutOfTime) throw error;
      if (isExternalSystem) cluster.world.freeze();
      return recordCutStart(cluster.world, recorder, cluster.time);
    });
    if (outcomeOfCutStart !== undefined) {
      outcome = outcomeOfCutStart;
    } else {
      await assertHealthy(cluster);
      startedNs = cluster.time.now();
      onlooker?.started();
      outcome = await drive(request, cluster, recorder);
    }
    // Read the checksum before the cluster stops, because stopping uses random numbers to tear unsynced writes.
    checksum = cluster.world.checksum;
    onlooker?.ended();
  } finally {
    // `stop` rejects if the program is not deterministic. That error replaces any other, because it explains them.
    await cluster.stop();
  }

  const eventLimit = findCut(recorder.operations)?.events;
  const nodes = [...plan.nodes, ...(plan.spares ?? [])];
  return {
    ...outcome,
    scenario: { ...stepBudget.limit(scenario), ...defined({ eventLimit }) },
    eventCounts,
    plan,
    history: recorder.operations,
    facts,
    checksum,
    simulatedNs: cluster.time.now(),
    startedNs,
    logs: Object.fromEntries(nodes.map((node) => [node, cluster.entries(node)])),
  };
}

function recordCutStart(world: World, recorder: Recorder, time: Time): DriveOutcome {
  const value = { why: describeCut('the cluster was starting', world) };
  recorder.record({ process: 'nemesis', type: 'info', f: CUT, time: 0, value });
  return createEmptyOutcome(time.wall());
}

/** A run in memory has no directory and no report, so the fields that only describe a stored run stay empty. */
function planInMemory(scenario: Scenario, { target }: Testbed, runtime: string): TestPlan {
  return toTestPlan(scenario, {
    runId: 'simulation',
    targetName: target.name,
    runtime,
    started: '',
    command: '',
    versions: { splitbrain: '', node: process.versions.node, engine: ENGINE },
  });
}

export interface Judgement extends Omit<RunJudgement, 'problems'> {
  readonly problems: readonly string[];
}

export async function judge(run: SimulatedRun, testbed: Testbed, timeoutMs: number): Promise<Judgement> {
  const checkers = listCheckers(testbed, findWorkload(testbed.target, run.plan.workload));
  const checks = await checkInThisThread(run, testbed.target, checkers, timeoutMs);
  const plan = { ...run.plan, final: run.scenario.final, operations: run.scenario.operations };
  const judgement = judgeRun({ ...run, plan, target: testbed.target, checks });
  return { ...judgement, problems: judgement.problems.map(formatProblem) };
}
