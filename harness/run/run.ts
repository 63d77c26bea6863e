/**
 * One test, from a plan to a verdict. `runSteps` is the table of contents:
 *
 * - the plan and the fault schedule are written down (faults/schedule.ts has generated the faults);
 * - the cluster starts (start.ts), and must be healthy (cluster-health.ts);
 * - clients work on it while the nemesis injects faults; then everything is healed (drive/). Another kind of run
 *   brings a `Driver` that takes their place;
 * - logs and disks are collected, and the cluster goes down whatever happened;
 * - checkers read the history, and their verdicts and the claims give the verdict of the run (checks/);
 * - reports are written (reports/).
 *
 * A verdict that is known stands: a report that cannot be written, or logs that cannot be collected, are listed in the
 * results as problems of the harness. A run that cannot go on is still checked as far as it came, and gets its reports.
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
  asJson,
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
import { clusterNodes } from './cluster-nodes.ts';
import { drive } from './drive/drive.ts';
import type { DriveOutcome, RunSetup } from './drive/request.ts';
import { type Follower, followInThread, followHere } from './checks/follow.ts';
import { type NemesisPart, collectAbilities } from './faults/nemesis-spec.ts';
import { selectStoppingCheckers, isPrefixClosed } from './checks/online-checks.ts';
import type { Reporter, RunRecord } from '../store/reporter.ts';
import type { CheckResult, Gap } from '../store/results.ts';
import { findKind } from './kind.ts';
import { RunLog } from './run-log.ts';
import { startCluster } from './start.ts';
import type { Workload } from './target/workload.ts';
import { checkHere } from './testbed.ts';
import type { TraceWriter } from './trace-writer.ts';
import { formatSchedule } from './faults/schedule-file.ts';
import { collectWithDisks } from '../store/stored-disks.ts';
import { buildResults } from './checks/verdicts.ts';
import { releaseMemory } from '../base/threads/memory.ts';
import { defined } from '../base/json.ts';

export interface TestRequest extends Omit<RunSetup, 'workload'> {
  /** Undefined if the run has no clients. */
  readonly workload: Workload | undefined;
  /** Default: clients and nemesis. */
  readonly driver?: Driver | undefined;
  readonly directory: string;
  /** URL of the module whose default export is the target; the checkers' thread loads it again. */
  readonly targetModule: string;
  readonly runtime: Runtime;
  /** Whether the workload's final operations follow. */
  readonly final: boolean;
  /** URL of the module that exports `standardCheckers`. */
  readonly standardModule: string;
  readonly reporters: readonly Reporter[];
  readonly trace?: Pick<TraceWriter, 'begin' | 'close'> | undefined;
  /** The run's checkers, if they are known not to hang on it. If it is complete, they need no process of their own. */
  readonly provenCheckers?: readonly Checker[] | undefined;
}

/** A run whose cluster has started. */
export interface StartedRun extends TestRequest {
  readonly clusterPlan: ClusterPlan;
  readonly log: RunLog;
  readonly follower: Follower | undefined;
  readonly exchangeSink?: ExchangeSink | undefined;
}

/** What a kind of run does with its cluster. The steps before and after it are the same for all kinds. */
export interface Driver {
  readonly needs?: Pick<ClusterPlan, 'tracesOrigins'>;
  drive(run: StartedRun, cluster: Cluster, recorder: Recorder): Promise<DriveOutcome>;
  /** Present if only these checkers judge the run. They are quick, so they also judge an interrupted run. */
  readonly checkers?: readonly Checker[];
  /** Present if a failure needs no shrinking for its `repro.json`. */
  writeRepro?(directory: string, plan: RunRecord['plan'], history: History): void;
}

export const CLIENTS_AND_NEMESIS: Driver = {
  drive({ workload, log, ...run }, cluster, recorder) {
    assert(workload !== undefined, 'a run without clients needs the driver of its kind');
    run.trace?.begin(cluster.time.now());
    return drive({ ...run, workload, observer: log, note: log.note.bind(log) }, cluster, recorder);
  },
};

/** A run that could not begin, or not go on. Its directory has its reports and all else that was recorded. */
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
  /** ISO 8601. */
  readonly started: string;
}

/** Makes the directory of a run in this store. The id is unique also among harnesses that start at the same moment. */
export function createRun(store: string, targetName: string, seed: string): NewRun {
  const started = new Date();
  const directory = createRunDirectory(resolve(store), targetName, started, seed);
  linkLatest(resolve(store), directory);
  const unique = `${started.getTime().toString(36)}-${process.pid}-${randomInt(0x10000).toString(16)}`;
  return { directory, runId: `${targetName}-${unique}`, started: started.toISOString() };
}

/**
 * Runs one test and writes its directory. Rejects with an UnfinishedRun when the test could not begin, or not go on
 * (its history cannot be written, its generator is stuck), unless it had shown a violation by then. Rejects with a
 * UsageError when the target itself is wrong.
 */
export async function runTest(request: TestRequest): Promise<RunRecord> {
  const spool = new ExchangeSpool(request.directory);
  return runSteps(request, spool).finally(() => spool.close());
}

async function runSteps(request: TestRequest, spool: ExchangeSpool): Promise<RunRecord> {
  const { directory, target, schedule, operations, final, signal } = request;
  const log = new RunLog(directory, request.observer);
  const plan = { ...request.plan, schedule, ...defined({ operations }), final };
  log.note({ owner: ownMark() });
  writeRunJson(directory, RUN_FILES.plan, plan);

  const recorded = await recordHistory(request, log, spool);
  const { history: packed, faults, startedMs, watched, misreports, passNotes, error } = recorded;
  const logs = readNodeLogs(directory, [...plan.nodes, ...(plan.spares ?? [])]);
  const gaps: Gap[] = error !== undefined || signal.aborted ? ['history'] : [];
  if (!areLogsComplete(logs) || log.hasLostLogs) gaps.push('logs');
  if (gaps.length === 0) log.note({ recorded: true });

  log.phase(`checking ${packed.length} entries of history`, 'routine');
  for (const note of recorded.notes) log.phase(note, 'routine');
  const explained = downgradeExpectedErrors(logs, faults, recorded.problems);
  const found = await check(request, {
    history: packed,
    logs: explained,
    faults,
    startedMs,
    watched,
    misreports,
    gaps,
  });
  // Only now, so that this process and the checkers' do not hold all entries at the same time.
  const history = packed.operations;
  releaseMemory(history);
  const placed = await addCodeLocations(addTimeoutAdvice(found, plan.invocation?.name), request);
  const exchanges = spool.select(placed, history);
  await log.attempt('The exchanges could not be written', () => writeExchanges(directory, exchanges));
  const hinted = addClientHints(placed, history, exchanges, findClientCode(request));
  const checks = await addStatements(hinted, directory, { history, startedMs });

  // The checks of an interrupted run cannot confirm the violation at which it was stopped.
  const stopped = signal.aborted ? undefined : recorded.stopped;
  const problems = [...recorded.problems, ...log.problems];
  const results = buildResults(
    { plan, target, history, logs, checks, faults, stopped, problems, passNotes },
    { ...recorded, gaps },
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
  const record = await save({ plan: request.plan, results, history, logs, ...artifacts }, request, log);
  if (error !== undefined && results.valid !== false) throw new UnfinishedRun(error, directory);
  return record;
}

interface Recorded extends Pick<
  DriveOutcome,
  'faults' | 'problems' | 'notes' | 'passNotes' | 'stopped' | 'watched' | 'misreports' | 'leaders'
> {
  readonly startedMs?: number;
  readonly keyPrefix?: string;
  readonly history: PackedHistory;
  /** Why the test could not begin, or not go on. */
  readonly error?: HarnessError;
}

/** Runs the cluster and the clients, with every operation in the run's directory before its request is sent. */
async function recordHistory(
  request: TestRequest,
  log: RunLog,
  exchangeSink: ExchangeSink,
): Promise<Recorded> {
  const { directory } = request;
  const recorder = openRecorder(join(directory, RUN_FILES.history));
  const history = recorder.packed;
  const follower = await startOnlineChecks(request, history);
  reserveDiskSpace(directory);
  try {
    // The end of the history may need the reserved disk space. Free it once the nodes are gone and cannot fill it.
    const outcome = await withCluster(request, recorder, { follower, log, exchangeSink }).finally(() =>
      releaseDiskSpace(directory),
    );
    await log.attempt('The faults that happened could not be written', () =>
      writeRunFile(directory, RUN_FILES.faults, formatSchedule(outcome.happened)),
    );
    // The follower adds its last note when it is closed.
    await follower?.close();
    // Notes on the limits of a flag help only those who gave it.
    const notes = request.plan.invocation?.failFast === true ? (follower?.notes ?? []) : [];
    return { ...outcome, history, notes: [...outcome.notes, ...notes] };
  } catch (error) {
    await follower?.close();
    const line = `failed: ${messageOf(error)}`;
    if (!(error instanceof HarnessError)) {
      // The caller shows this error next.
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

/** With --fail-fast: the checks that follow the run, and notes on those that cannot. */
async function startOnlineChecks(
  { plan, target, targetModule, workload, runtime, observer }: TestRequest,
  history: PackedHistory,
): Promise<Follower | undefined> {
  if (plan.failFast !== true || plan.known !== undefined || workload === undefined) return undefined;
  const checkers = selectStoppingCheckers(target, workload, plan);
  const report = (note: string): void => {
    if (plan.invocation?.failFast === true) observer.phase(note, 'routine');
  };
  if (runtime.simulates === true || !checkers.some(isPrefixClosed)) return followHere(checkers, report);
  const names = checkers.map(({ name }) => name);
  return followInThread({ targetModule, workload: workload.name, checkers: names }, history, report);
}

/** Starts the cluster, drives the test, and takes the cluster down whatever happens. */
async function withCluster(
  request: TestRequest,
  recorder: Recorder,
  parts: Pick<StartedRun, 'follower' | 'log' | 'exchangeSink'>,
): Promise<DriveOutcome> {
  const { log } = parts;
  const { plan, directory, runtime, trace, signal, driver = CLIENTS_AND_NEMESIS } = request;
  const needed = collectAbilities([...request.nemesis, ...familiesThatRemoveNodes(request)]);
  const clusterPlan: ClusterPlan = {
    runId: plan.runId,
    ...clusterNodes(plan, request.target, needed),
    seed: plan.seed,
    ...defined({ settings: plan.settings }),
    ...driver.needs,
    directory,
    progress: (line) => log.phase(line, findKind(request.target).warnsAtStart ? undefined : 'routine'),
  };
  await runtime.prepare?.({ progress: (line) => log.phase(line), signal });
  const cluster = runtime.create(clusterPlan);
  let isDown = false;
  const takeDown = async (): Promise<void> => {
    if (isDown) return;
    isDown = true;
    log.phase('collecting logs, stopping the cluster', 'routine');
    const collect = (): Promise<void> => collectWithDisks(cluster, clusterPlan);
    log.hasLostLogs = !(await log.attempt('Logs could not be collected', collect));
    await log.attempt('The cluster could not be stopped', () => cluster.stop());
    await log.attempt('The trace could not be written to its end', () => trace?.close());
    log.throwRefusal();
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
    // For people who want to query a node themselves, with curl or a browser.
    log.phase(`the nodes listen at ${plan.nodes.map((node) => cluster.endpoint(node)).join(' ')}`, 'routine');
    await assertHealthy(cluster);
    return await driver.drive({ ...request, ...parts, clusterPlan }, cluster, recorder);
  } finally {
    await takeDown();
  }
}

/** The families that may remove the minority in the progress phase. The runtime has to prepare for them too. */
function familiesThatRemoveNodes({ plan, families = [] }: TestRequest): NemesisPart[] {
  const removing = families.filter((family) => 'takeAway' in family && (plan.progressLimitMs ?? 0) > 0);
  return removing.map((family) => ({ family, kinds: Object.keys(family.kinds) }));
}

/** Every check's result. */
async function check(
  { plan, target, targetModule, driver, provenCheckers, standardModule, signal }: TestRequest,
  recorded: Pick<CheckRequest, 'logs' | 'faults' | 'startedMs' | 'watched' | 'misreports'> & {
    history: PackedHistory;
    gaps: Gap[];
  },
): Promise<readonly CheckResult[]> {
  const isComplete = recorded.startedMs !== undefined && recorded.gaps.length === 0;
  const checkers = driver?.checkers ?? (isComplete ? provenCheckers : undefined);
  if (checkers !== undefined) {
    const run = { ...recorded, plan, history: recorded.history.operations };
    return (await checkHere(run, target, checkers, CHECK_LIMIT_MS)).map(asJson);
  }
  if (signal.aborted) {
    const why = 'the run was interrupted; `splitbrain check` can check what was recorded';
    return [unfinishedResult(ALL_CHECKERS, why, 0)];
  }
  const { variant, workload, known, checkLimitMs: timeoutMs = CHECK_LIMIT_MS } = plan;
  return checkRun(
    { ...recorded, plan, targetModule, standardModule, variant, workload, known, timeoutMs },
    signal,
  );
}

/** Writes results and reports. Returns the record with a problem for each file that could not be written. */
async function save(
  record: RunRecord,
  { directory, reporters }: TestRequest,
  log: RunLog,
): Promise<RunRecord> {
  const saved = await saveRun(directory, record, reporters);
  for (const line of saveWarnings(saved)) log.phase(line);
  const harnessProblems = [...record.results.harnessProblems, ...saved.problems];
  return { ...record, results: { ...record.results, harnessProblems } };
}
