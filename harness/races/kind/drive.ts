/**
 * Connects the search for races (../search.ts) to the steps that every run of splitbrain shares (run/run.ts). Those
 * steps start a cluster, hand it to a *driver*, and then check the *history*, the record of the run. The driver of a
 * test runs clients and injects faults. This driver runs the search instead.
 *
 * The search sends its requests itself, so the history gets only a few entries: the users' credentials, which reports
 * must know in order to hide them; the search's report; and which services were used. checker.ts judges those entries.
 */
import { existsSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { startup } from '../../../checkers/standard/startup.ts';
import { attempt } from '../../base/attempt.ts';
import { HarnessError, UsageError, messageOf } from '../../base/errors.ts';
import { type Json, defined } from '../../base/json.ts';
import { hideInTexts } from '../../base/passwords.ts';
import { quoted } from '../../base/shell.ts';
import { fromNow, sleep } from '../../base/time.ts';
import type { Cluster } from '../../cluster/cluster.ts';
import { NotStarted, startUnlessAborted } from '../../cluster/not-started.ts';
import { findBarrierObstacle } from '../../project/barrier/barrier.ts';
import { CREDENTIALS, SERVICES } from '../../history/external/background.ts';
import {
  RACES,
  type RaceFinding,
  type RaceReport,
  type RaceSettings,
  hasCommand,
  readRaceSettings,
} from '../../history/external/races.ts';
import type { Recorder } from '../../history/recorder.ts';
import { createEmptyOutcome, type DriveOutcome } from '../../run/drive/request.ts';
import type { Driver, StartedRun } from '../../run/test-request.ts';
import { findSecretsOfRun } from '../../store/secrets.ts';
import { assertHealthy } from '../../run/cluster-health.ts';
import type { RaceSearchOptions } from '../search/context.ts';
import { races } from './checker.ts';
import { listUntestedReasons, writeRaceRepro } from './repro.ts';
import { listDataInvariants } from '../../run/target/target.ts';
import { findServiceUse } from '../../run/application/background.ts';

/** Routine progress lines are shown only in a terminal. So that a CI log shows life too, one is kept this often. */
const KEPT_PROGRESS_INTERVAL_MS = 60_000;
/** After an interruption such as Ctrl-C, the search has this long to report what it has found. */
const INTERRUPT_GRACE_MS = 2000;
const EMPTY_REPORT = { requests: [], pairs: [], breaks: 0, noise: [], notes: [] };

/** Adds an entry with this name and value to the run's history. */
type AddEntry = (name: string, value: unknown) => unknown;

interface SearchRequest {
  readonly run: StartedRun;
  readonly cluster: Cluster;
  readonly addEntry: AddEntry;
  readonly say: (line: string, kind?: 'routine') => void;
  /** When the search's time budget began, by `performance.now()`. */
  readonly begunMs: number;
}

/** @param begunMs when the search's time budget began, by `performance.now()` */
export function createRaceDriver(begunMs = performance.now()): Driver {
  return {
    needs: { tracesOrigins: true },
    drive: (run, cluster, recorder) => driveRaces(run, cluster, recorder, begunMs),
    // The other checkers need the operations of clients, or would report the errors that the search provokes.
    checkers: [races, startup],
    writeRepro: writeRaceRepro,
  };
}

async function driveRaces(
  run: StartedRun,
  cluster: Cluster,
  recorder: Recorder,
  begunMs: number,
): Promise<DriveOutcome> {
  // The search is large, and other commands import this file too, so it is loaded only when it is needed.
  const { searchRaces } = await import('../search.ts');
  const time = fromNow(cluster.time);
  const startedMs = cluster.time.wall();
  run.log.note({ startedMs });
  // Entries that come from no client belong to the process `nemesis`.
  const addEntry: AddEntry = (name, value) =>
    recorder.record({ process: 'nemesis', type: 'info', f: name, time: time.now(), value: value as Json });
  await searchAndRecord(searchRaces, {
    run,
    cluster,
    addEntry,
    say: createProgressLogger(run, recorder),
    begunMs,
  });
  addEntry(SERVICES, (await findServiceUse(cluster.system?.application)) ?? {});
  return {
    ...createEmptyOutcome(startedMs),
    notes: [...(cluster.notes ?? []), ...(await listBarrierNotes(readRaceSettings(run.plan)))],
  };
}

/** Runs the search, and adds its report to the history. If the search throws, its findings so far are still added. */
async function searchAndRecord(
  searchRaces: (options: RaceSearchOptions) => Promise<RaceReport>,
  { run, cluster, addEntry, say, begunMs }: SearchRequest,
): Promise<void> {
  const settings = readRaceSettings(run.plan);
  const { only, part, strict } = settings;
  // A checker sees only the history, so the entry includes the settings that affect the verdict.
  const addReport = (report: RaceReport): unknown =>
    addEntry(RACES, { ...report, ...defined({ only, part, strict }) });
  // If the history cannot be written, this entry stays in memory, and the error comes again with the report.
  const addCredentials = (value: Json): unknown => attempt(() => addEntry(CREDENTIALS, value));
  const stopListening = cluster.system?.listen?.(
    ({ f, value }) => f === CREDENTIALS && addCredentials(value),
  );
  const findings: RaceFinding[] = [];
  const workOnFreshClusters: Promise<unknown>[] = [];
  let createInterruptedReport: (() => RaceReport) | undefined;
  try {
    const search = searchRaces({
      cluster,
      withFreshCluster(work) {
        const result = withFreshCluster(run, workOnFreshClusters.length + 1, work);
        workOnFreshClusters.push(result);
        return result;
      },
      requests: run.target.requests,
      invariants: listDataInvariants(run.target),
      ignore: run.target.ignore,
      settings: withRecordingDirectory(settings, run),
      begunMs,
      timeoutMs: run.plan.operationTimeoutMs,
      directory: run.clusterPlan.directory,
      signal: run.signal,
      say,
      onCredentials: (secret) => addCredentials({ secret }),
      onBegin: (createReport) => (createInterruptedReport = createReport),
      onFinding(finding) {
        findings.push(finding);
        // A finding that only follows from an announced finding can wait for the report.
        if (finding.cause !== undefined) return;
        say(`${finding.severity === 'failure' ? 'found' : 'warning'}: ${finding.sentence}`);
      },
    });
    const report = await abandonAfterInterrupt(search, run.signal);
    const untestedReasons = run.signal.aborted ? [] : listUntestedReasons(settings, report);
    // `doubts` are the reasons why the search cannot pass.
    addReport({ ...report, doubts: [...untestedReasons, ...report.doubts] });
  } catch (error) {
    const doubts = [{ requests: [], sentence: `The search ended early: ${messageOf(error)}` }];
    if (run.signal.aborted && createInterruptedReport) addReport(createInterruptedReport());
    else if (findings.length > 0) addReport({ ...EMPTY_REPORT, findings, doubts });
    throw error;
  } finally {
    stopListening?.();
    // An abandoned search has not waited for its fresh cluster to stop.
    await Promise.allSettled(workOnFreshClusters);
  }
}

/** Returns the function with which the search reports progress. A *kept* line appears in every kind of log. */
function createProgressLogger({ log }: StartedRun, recorder: Recorder): SearchRequest['say'] {
  let lastKeptMs = performance.now();
  return (line, kind) => {
    const isKept = kind === undefined || performance.now() - lastKeptMs > KEPT_PROGRESS_INTERVAL_MS;
    if (isKept) {
      lastKeptMs = performance.now();
      log.phase(hideInTexts(line, findSecretsOfRun(recorder.operations)));
    } else {
      log.phase(line, kind);
    }
  };
}

/**
 * Returns a note for the summary if the user's commands ran without the *barrier*, which keeps them from the user's own
 * databases. There was a warning at the start too, but that is easy to miss in a CI log.
 */
async function listBarrierNotes(settings: RaceSettings): Promise<string[]> {
  const obstacle = hasCommand(settings) ? await findBarrierObstacle() : undefined;
  if (obstacle === undefined) return [];
  return [
    `The project's commands ran without the barrier, and may have reached your own databases: ${obstacle}.`,
  ];
}

/**
 * Waits for `work`, but rejects if it has not ended shortly after `signal` aborts. The work may be stuck in a long
 * statement or in the target's code, which only stopping the cluster ends.
 */
async function abandonAfterInterrupt<T>(work: Promise<T>, signal: AbortSignal): Promise<T> {
  const raceSettled = new AbortController();
  const giveUp = async (): Promise<never> => {
    // An abort ends a sleep without an error. If the work has ended first, nothing awaits the error below.
    await sleep(Infinity, AbortSignal.any([signal, raceSettled.signal]));
    await sleep(INTERRUPT_GRACE_MS, raceSettled.signal);
    throw new HarnessError('interrupted while the search was waiting for the application');
  };
  return Promise.race([work, giveUp()]).finally(() => raceSettled.abort());
}

/** Makes the command of `--record` or `--tests` run in its original directory, even in a replay from elsewhere. */
function withRecordingDirectory(settings: RaceSettings, { plan, targetModule }: StartedRun): RaceSettings {
  const field = settings.tests === undefined ? 'record' : 'tests';
  const command = settings[field];
  if (typeof command !== 'string' || plan.recordedIn === undefined) return settings;
  const directory = resolve(dirname(fileURLToPath(targetModule)), plan.recordedIn);
  if (directory === process.cwd()) return settings;
  if (!existsSync(directory))
    throw new UsageError(
      `recordedIn: there is no directory ${directory} to run "${command}" in; ` +
        "set this field to that directory's path from the target's file",
    );
  return { ...settings, [field]: `cd ${quoted(directory)}; ${command}` };
}

/**
 * Starts a second cluster with new databases, runs `work` on it, and stops it. The search confirms its findings there.
 *
 * @param clusterNumber counts the fresh clusters of this run, so that each gets its own id
 */
async function withFreshCluster<T>(
  { runtime, clusterPlan, signal, log }: StartedRun,
  clusterNumber: number,
  work: (cluster: Cluster) => Promise<T>,
): Promise<T> {
  const runId = `${clusterPlan.runId}-fresh${clusterNumber}`;
  const cluster = runtime.create({ ...clusterPlan, runId, directory: '', progress: () => undefined });
  try {
    await startUnlessAborted(cluster, signal).catch((error: unknown) => {
      throw error instanceof NotStarted ? explainFailedSecondStart(error) : error;
    });
    await assertHealthy(cluster);
    return await abandonAfterInterrupt(work(cluster), signal);
  } finally {
    await log.attempt('A fresh cluster could not be stopped', () => cluster.stop());
  }
}

/** The target is not to blame, since the first cluster has started. A fresh cluster keeps no logs to point to. */
function explainFailedSecondStart(error: NotStarted): HarnessError {
  const { node, exit } = error.trouble.failure ?? {};
  const reason = exit?.message === undefined ? error.message : `${node} ended with ${exit.message}`;
  return new HarnessError(`a second cluster did not start beside the first: ${reason}`, { cause: error });
}
