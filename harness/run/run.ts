/**
 * Performs one test run, from a plan to a verdict and its reports. write-run.ts calls it. `performRun` has the steps:
 *
 * 1. The plan and the fault schedule are written to the run's directory.
 * 2. The cluster starts (start.ts), and must be healthy (cluster-health.ts).
 * 3. Clients work on the cluster while the nemesis injects and heals faults (drive/). Every operation and fault is
 *    recorded in the history. Another kind of run, such as a search for races, replaces this step with its `Driver`.
 * 4. The nodes' logs and disks are collected, and the cluster is stopped whatever has happened.
 * 5. Checkers read the history. Their verdicts and the target's claims give the verdict of the run (checks/).
 * 6. The results and the reports are written.
 *
 * A failure of the harness never discards a verdict. If a report cannot be written or logs cannot be collected, the
 * results list that as a problem. A run that cannot go on is still checked as far as it got, and has reports.
 */
import assert from 'node:assert/strict';
import { randomInt } from 'node:crypto';
import { join, resolve } from 'node:path';
import type { ClusterPlan, Runtime, Cluster } from '../cluster/cluster.ts';
import type { History } from '../history/operation.ts';
import type { Checker } from '../history/checker.ts';
import { ownMark } from '../platform/owner.ts';
import { HarnessError, messageOf } from '../base/errors.ts';
import { loadRunRepro } from './repro/run-repro.ts';
import { type Recorder, openRecorder } from '../history/recorder.ts';
import type { PackedHistory } from '../history/formats/packed.ts';
import { writeRunFile } from '../base/files/run-file.ts';
import { RUN_FILES, createRunDirectory, linkLatest, writeRunJson, discardDisks } from '../store/directory.ts';
import { openTrace } from '../store/load.ts';
import { areLogsComplete, readNodeLogs } from '../store/node-logs.ts';
import { releaseDiskSpace, reserveDiskSpace } from '../store/running.ts';
import { saveRun, saveWarnings } from '../store/save.ts';
import {
  ALL_CHECKERS,
  CHECK_LIMIT_MS,
  type CheckRequest,
  toStorableResult,
  checkRun,
  unfinishedResult,
  downgradeExpectedErrors,
} from './checks/check-run.ts';
import { addCodeLocations } from './checks/places.ts';
import { addStatements } from './checks/evidence/statements.ts';
import { addClientHints } from './checks/evidence/client-hints.ts';
import { findClientCode } from './drive/clients.ts';
import type { ExchangeSink } from '../external/exchanges/watch.ts';
import { ExchangeSpool, writeExchanges } from '../store/exchanges.ts';
import { addTimeoutAdvice } from '../history/time-up.ts';
import { assertHealthy } from './cluster-health.ts';
import { planClusterNodes } from './cluster-nodes.ts';
import { drive } from './drive/drive.ts';
import type { DriveOutcome, RunSetup } from './drive/request.ts';
import { type Follower, followInOtherProcess, followInThisThread } from './checks/follow.ts';
import { type NemesisPart, collectAbilities } from './faults/nemesis-spec.ts';
import { selectStoppingCheckers, isPrefixClosed } from './checks/online-checks.ts';
import type { Reporter, RunRecord } from '../store/reporter.ts';
import type { CheckResult, Gap } from '../store/results.ts';
import { findKind } from './kind.ts';
import { RunLog } from './run-log.ts';
import { startCluster } from './start.ts';
import type { Workload } from './target/workload.ts';
import { checkInThisThread } from './testbed.ts';
import type { TraceWriter } from './trace-writer.ts';
import { formatSchedule } from './faults/schedule-file.ts';
import { collectWithDisks } from '../store/stored-disks.ts';
import { buildResults } from './checks/verdicts.ts';
import { releaseMemory } from '../base/threads/memory.ts';
import { defined } from '../base/json.ts';

export interface TestRequest extends Omit<RunSetup, 'workload'> {
  /** Undefined if the run has no clients. */
  readonly workload: Workload | undefined;
  /** Default: `CLIENTS_AND_NEMESIS`. */
  readonly driver?: Driver | undefined;
  /** The run's directory, from `createRun`. */
  readonly directory: string;
  /** The URL of the module whose default export is the target. The checkers' process loads the target from it. */
  readonly targetModule: string;
  readonly runtime: Runtime;
  /** Whether the workload's final operations, such as a read of each key, run after the faults are healed. */
  readonly final: boolean;
  /** The URL of the module that exports `standardCheckers`. */
  readonly standardModule: string;
  readonly reporters: readonly Reporter[];
  /** Present if the simulator's events are written to `trace.jsonl`. */
  readonly trace?: Pick<TraceWriter, 'begin' | 'close'> | undefined;
  /**
   * The run's checkers, if they are known not to hang on this run. If the run is recorded completely, they work in this
   * thread, which saves the start of a process.
   */
  readonly inThreadCheckers?: readonly Checker[] | undefined;
}

/** A run whose cluster has started. */
export interface StartedRun extends TestRequest {
  readonly clusterPlan: ClusterPlan;
  readonly log: RunLog;
  /** The checks that watch the growing history, if the run stops at its first violation. */
  readonly follower: Follower | undefined;
  /** Stores the exchanges: the requests that clients send to an external system, with their responses. */
  readonly exchangeSink?: ExchangeSink | undefined;
}

/** What a kind of run does with its started cluster. The steps before and after are the same for all kinds. */
export interface Driver {
  /** Fields to add to the cluster's plan. */
  readonly needs?: Pick<ClusterPlan, 'tracesOrigins'>;
  /** Works on the cluster, and records the history with `recorder`. */
  drive(run: StartedRun, cluster: Cluster, recorder: Recorder): Promise<DriveOutcome>;
  /** If present, these replace all other checkers. They must be quick, because they also judge an interrupted run. */
  readonly checkers?: readonly Checker[];
  /** Writes `repro.json`. Present if this kind of run can repeat a failure without shrinking it first. */
  writeRepro?(directory: string, plan: RunRecord['plan'], history: History): void;
}

/** The driver of an ordinary test: clients send operations while the nemesis injects faults. */
export const CLIENTS_AND_NEMESIS: Driver = {
  drive({ workload, log, ...run }, cluster, recorder) {
    assert(workload !== undefined, 'a run without clients needs the driver of its kind');
    run.trace?.begin(cluster.time.now());
    return drive({ ...run, workload, observer: log, note: log.note.bind(log) }, cluster, recorder);
  },
};

/** The error for a run that could not begin or not go on. `directory` has its reports and all that was recorded. */
export class UnfinishedRun extends HarnessError {
  readonly directory: string;

  constructor(cause: HarnessError, directory: string) {
    super(`${cause.message}\n  partial results of the run: ${directory}`, { cause });
    this.directory = directory;
  }
}

/** The directory of a new run, and the id by which its containers, networks and processes are known. */
export interface NewRun {
  readonly directory: string;
  readonly runId: string;
  /** When the run was created, in ISO 8601. */
  readonly started: string;
}

/** A run's id ends in up to four random hex digits, in case one process creates two runs in the same millisecond. */
const RUN_ID_SUFFIXES = 0x10000;

/** Creates a run's directory inside `store`, and an id that is unique even among harnesses that start together. */
export function createRun(store: string, targetName: string, seed: string): NewRun {
  const started = new Date();
  const directory = createRunDirectory(resolve(store), targetName, started, seed);
  linkLatest(resolve(store), directory);
  const unique = `${started.getTime().toString(36)}-${process.pid}-${randomInt(RUN_ID_SUFFIXES).toString(16)}`;
  return { directory, runId: `${targetName}-${unique}`, started: started.toISOString() };
}

/**
 * Runs one test and writes its directory. Rejects with an UnfinishedRun when the test could not begin, or not go on
 * (its history cannot be written, its generator is stuck), unless it had shown a violation by then. Rejects with a
 * UsageError when the target itself is wrong.
 */
export async function runTest(request: TestRequest): Promise<RunRecord> {
  const exchangeSpool = new ExchangeSpool(request.directory);
  return performRun(request, exchangeSpool).finally(() => exchangeSpool.close());
}

async function performRun(request: TestRequest, exchangeSpool: ExchangeSpool): Promise<RunRecord> {
  const { directory, target, schedule, operations, final, signal } = request;
  const log = new RunLog(directory, request.observer);
  const plan = { ...request.plan, schedule, ...defined({ operations }), final };
  log.note({ owner: ownMark() });
  writeRunJson(directory, RUN_FILES.plan, plan);

  const recording = await recordHistory(request, log, exchangeSpool);
  const { history: packedHistory, faults, startedMs, watched, misreports, passNotes, error } = recording;
  const logs = readNodeLogs(directory, [...plan.nodes, ...(plan.spares ?? [])]);
  const gaps: Gap[] = error !== undefined || signal.aborted ? ['history'] : [];
  if (!areLogsComplete(logs) || log.hasLostLogs) gaps.push('logs');
  if (gaps.length === 0) log.note({ recorded: true });

  log.phase(`checking ${packedHistory.length} entries of history`, 'routine');
  for (const note of recording.notes) log.phase(note, 'routine');
  const logsForCheckers = downgradeExpectedErrors(logs, faults, recording.problems);
  let checks = await runCheckers(request, {
    history: packedHistory,
    logs: logsForCheckers,
    faults,
    startedMs,
    watched,
    misreports,
    gaps,
  });
  // The history is unpacked only now, so that this process and the checkers' do not both hold all of its entries.
  const history = packedHistory.operations;
  releaseMemory(history);

  // Add the evidence that checkers cannot see: lines of code, the clients' requests, and database statements.
  checks = await addCodeLocations(addTimeoutAdvice(checks, plan.invocation?.name), request);
  const exchanges = exchangeSpool.select(checks, history);
  await log.attempt('The exchanges could not be written', () => writeExchanges(directory, exchanges));
  checks = addClientHints(checks, history, exchanges, findClientCode(request));
  checks = await addStatements(checks, directory, { history, startedMs });

  // The checks of an interrupted run cannot confirm the violation at which it was stopped.
  const stopped = signal.aborted ? undefined : recording.stopped;
  const problems = [...recording.problems, ...log.problems];
  const results = buildResults(
    { plan, target, history, logs, checks, faults, stopped, problems, passNotes },
    { ...recording, gaps },
  );

  // The disks help to debug a failure, but only take up space after a pass.
  if (results.valid === true) discardDisks(directory, plan.nodes);
  await log.attempt('The repro could not be written', () =>
    request.driver?.writeRepro?.(directory, plan, history),
  );
  const artifacts = {
    ...(exchanges.length > 0 && { exchanges }),
    ...openTrace(directory),
    ...loadRunRepro(directory, { plan, results, history }),
  };
  const record = await saveRecord({ plan: request.plan, results, history, logs, ...artifacts }, request, log);
  if (error !== undefined && results.valid !== false) throw new UnfinishedRun(error, directory);
  return record;
}

/** What is known of a run when its cluster has stopped. */
interface Recording extends Pick<
  DriveOutcome,
  'faults' | 'problems' | 'notes' | 'passNotes' | 'stopped' | 'watched' | 'misreports' | 'leaders'
> {
  /** Milliseconds since the epoch at time 0 of the history. Absent if the test never began. */
  readonly startedMs?: number;
  /** What precedes each key of the history in the system. */
  readonly keyPrefix?: string;
  readonly history: PackedHistory;
  /** Why the test could not begin, or not go on. */
  readonly error?: HarnessError;
}

/**
 * Runs the cluster and the clients. Each operation is written to the run's directory before its request is sent. A
 * HarnessError does not reject: it is returned as `error`, with all that was recorded until then.
 */
async function recordHistory(
  request: TestRequest,
  log: RunLog,
  exchangeSink: ExchangeSink,
): Promise<Recording> {
  const { directory } = request;
  const recorder = openRecorder(join(directory, RUN_FILES.history));
  const history = recorder.packed;
  const follower = await startFollower(request, history);
  reserveDiskSpace(directory);
  try {
    // The end of the history may need the reserved disk space. Free it once the nodes are gone and cannot fill it.
    const outcome = await driveCluster(request, recorder, { follower, log, exchangeSink }).finally(() =>
      releaseDiskSpace(directory),
    );
    await log.attempt('The faults that happened could not be written', () =>
      writeRunFile(directory, RUN_FILES.faults, formatSchedule(outcome.happened)),
    );
    // The follower adds its last note when it is closed.
    await follower?.close();
    const followerNotes = hasFailFastFlag(request) ? (follower?.notes ?? []) : [];
    return { ...outcome, history, notes: [...outcome.notes, ...followerNotes] };
  } catch (error) {
    await follower?.close();
    const line = `failed: ${messageOf(error)}`;
    if (!(error instanceof HarnessError)) {
      // The caller shows this error to the user, so it only goes to the file here.
      log.write(line);
      throw error;
    }
    log.phase(line);
    const problems = [{ title: 'The run did not end', explanation: error.message }];
    return { ...log.noted, problems, history, notes: [], error };
  } finally {
    await log.attempt('The history could not be written to its end', () => recorder.close());
  }
}

/**
 * Whether the user has given `--fail-fast`. Searches and the demo stop early without that flag, and their users would
 * be puzzled by notes on its limits.
 */
function hasFailFastFlag({ plan }: TestRequest): boolean {
  return plan.invocation?.failFast === true;
}

/** Starts the checks that stop a run at its first violation (checks/follow.ts). Undefined if the run must not stop. */
async function startFollower(request: TestRequest, history: PackedHistory): Promise<Follower | undefined> {
  const { plan, target, targetModule, workload, runtime, observer } = request;
  // A run with known failures goes on, because a new failure may follow a known one.
  const stopsAtViolation = plan.failFast === true && plan.known === undefined;
  if (!stopsAtViolation || workload === undefined) return undefined;
  const checkers = selectStoppingCheckers(target, workload, plan);
  const showNote = (note: string): void => {
    if (hasFailFastFlag(request)) observer.phase(note, 'routine');
  };
  // If no checker can judge an unfinished history, the follower only produces a note, and needs no process.
  if (runtime.simulates === true || !checkers.some(isPrefixClosed))
    return followInThisThread(checkers, showNote);
  const checkerNames = checkers.map(({ name }) => name);
  return followInOtherProcess(
    { targetModule, workload: workload.name, checkers: checkerNames },
    history,
    showNote,
  );
}

/** Starts the cluster, lets the driver work on it, and stops the cluster whatever happens. */
async function driveCluster(
  request: TestRequest,
  recorder: Recorder,
  helpers: Pick<StartedRun, 'follower' | 'log' | 'exchangeSink'>,
): Promise<DriveOutcome> {
  const { log } = helpers;
  const { plan, directory, runtime, trace, signal, driver = CLIENTS_AND_NEMESIS } = request;
  const neededAbilities = collectAbilities([...request.nemesis, ...familiesThatRemoveNodes(request)]);
  const clusterPlan: ClusterPlan = {
    runId: plan.runId,
    ...planClusterNodes(plan, request.target, neededAbilities),
    seed: plan.seed,
    ...defined({ settings: plan.settings }),
    ...driver.needs,
    directory,
    progress: (line) => log.phase(line, findKind(request.target).warnsAtStart ? undefined : 'routine'),
  };
  await runtime.prepare?.({ progress: (line) => log.phase(line), signal });
  const cluster = runtime.create(clusterPlan);
  // `startCluster` may take the cluster down early, so the second call must do nothing.
  let isDown = false;
  const takeDown = async (): Promise<void> => {
    if (isDown) return;
    isDown = true;
    log.phase('collecting logs, stopping the cluster', 'routine');
    const collect = (): Promise<void> => collectWithDisks(cluster, clusterPlan);
    log.hasLostLogs = !(await log.attempt('Logs could not be collected', collect));
    await log.attempt('The cluster could not be stopped', () => cluster.stop());
    await log.attempt('The trace could not be written to its end', () => trace?.close());
    log.rethrowUsageError();
  };
  try {
    log.phase(`starting ${plan.nodes.join(' ')} on ${plan.runtime}`, 'routine');
    const failedStart = await startCluster(cluster, {
      runtime,
      plan: clusterPlan,
      recorder,
      takeDown,
      signal,
    });
    if (failedStart !== undefined) return failedStart;
    // The addresses let people query a node themselves, with curl or a browser.
    log.phase(`the nodes listen at ${plan.nodes.map((node) => cluster.endpoint(node)).join(' ')}`, 'routine');
    await assertHealthy(cluster);
    return await driver.drive({ ...request, ...helpers, clusterPlan }, cluster, recorder);
  } finally {
    await takeDown();
  }
}

/**
 * With `--progress-limit`, a run ends by taking a minority of the nodes away, to see whether the others make progress.
 * Returns the fault families that can do that. The runtime must prepare for them although they are not in the schedule.
 */
function familiesThatRemoveNodes({ plan, families = [] }: TestRequest): NemesisPart[] {
  const checksProgress = (plan.progressLimitMs ?? 0) > 0;
  return families
    .filter((family) => checksProgress && 'takeAway' in family)
    .map((family) => ({ family, kinds: Object.keys(family.kinds) }));
}

interface CheckInput extends Pick<CheckRequest, 'logs' | 'faults' | 'startedMs' | 'watched' | 'misreports'> {
  readonly history: PackedHistory;
  readonly gaps: readonly Gap[];
}

/** Returns the result of every checker. Checkers get a process of their own, unless they are known to be harmless. */
async function runCheckers(
  { plan, target, targetModule, driver, inThreadCheckers, standardModule, signal }: TestRequest,
  input: CheckInput,
): Promise<readonly CheckResult[]> {
  const isRecordComplete = input.startedMs !== undefined && input.gaps.length === 0;
  const harmlessCheckers = driver?.checkers ?? (isRecordComplete ? inThreadCheckers : undefined);
  if (harmlessCheckers !== undefined) {
    const run = { ...input, plan, history: input.history.operations };
    return (await checkInThisThread(run, target, harmlessCheckers, CHECK_LIMIT_MS)).map(toStorableResult);
  }
  if (signal.aborted) {
    const why = 'the run was interrupted; `splitbrain check` can check what was recorded';
    return [unfinishedResult(ALL_CHECKERS, why, 0)];
  }
  const { variant, workload, known, checkLimitMs: timeoutMs = CHECK_LIMIT_MS } = plan;
  return checkRun(
    { ...input, plan, targetModule, standardModule, variant, workload, known, timeoutMs },
    signal,
  );
}

/** Writes results and reports. Returns the record with a problem for each file that could not be written. */
async function saveRecord(
  record: RunRecord,
  { directory, reporters }: TestRequest,
  log: RunLog,
): Promise<RunRecord> {
  const saved = await saveRun(directory, record, reporters);
  for (const line of saveWarnings(saved)) log.phase(line);
  const harnessProblems = [...record.results.harnessProblems, ...saved.problems];
  return { ...record, results: { ...record.results, harnessProblems } };
}
