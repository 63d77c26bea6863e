/**
 * The time with the cluster in a run of `splitbrain races`, in place of clients and nemesis. The search sends the
 * requests. The history gets only the users' credentials, which reports must know to hide them, and the report.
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
import type { Driver, StartedRun } from '../../run/run.ts';
import { findSecretsOfRun } from '../../store/secrets.ts';
import { assertHealthy } from '../../run/cluster-health.ts';
import { races } from './checker.ts';
import { findUnchanged, writeRaceRepro } from './repro.ts';
import { listDataInvariants } from '../../run/target/target.ts';
import { findServiceUse } from '../../run/application/background.ts';

/** A log without a terminal gets no routine lines, so one of them stays this often. */
const PROGRESS_MS = 60_000;
/** After an interruption, the search has this long to report what it has. */
const WIND_UP_MS = 2000;
const NOTHING_TRIED = { requests: [], pairs: [], breaks: 0, noise: [], notes: [] };

/** @param begunMs when the budget began, by `performance.now()` */
export function createRaceDriver(begunMs = performance.now()): Driver {
  return {
    needs: { tracesOrigins: true },
    drive: (run, cluster, recorder) => driveRaces(run, cluster, recorder, begunMs),
    // The other checkers judge the operations of clients, or take the errors that a search provokes for findings.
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
  const { plan, target, log } = run;
  const settings = readRaceSettings(plan);
  const { searchRaces } = await import('../search.ts');
  const time = fromNow(cluster.time);
  const startedMs = cluster.time.wall();
  log.note({ startedMs });
  const record = (f: string, value: unknown): unknown =>
    recorder.record({ process: 'nemesis', type: 'info', f, time: time.now(), value: value as Json });
  const recordReport = (report: RaceReport): unknown =>
    record(RACES, {
      ...report,
      ...defined({ only: settings.only, part: settings.part, strict: settings.strict }),
    });
  // If the history cannot be written, the entry waits in memory, and the report ends the run.
  const recordCredentials = (value: Json): unknown => attempt(() => record(CREDENTIALS, value));
  const stopListening = cluster.system?.listen?.(
    ({ f, value }) => f === CREDENTIALS && recordCredentials(value),
  );
  let toldMs = performance.now();
  const say = (line: string, kind?: 'routine'): void => {
    const stays = kind === undefined || performance.now() - toldMs > PROGRESS_MS;
    if (stays) toldMs = performance.now();
    log.phase(
      stays ? hideInTexts(line, findSecretsOfRun(recorder.operations)) : line,
      stays ? undefined : kind,
    );
  };
  const findings: RaceFinding[] = [];
  const freshWork: Promise<unknown>[] = [];
  let reportInterrupted: (() => RaceReport) | undefined;
  try {
    const search = searchRaces({
      cluster,
      withFreshCluster(work) {
        const done = withFreshCluster(run, freshWork.length + 1, work);
        freshWork.push(done);
        return done;
      },
      requests: target.requests,
      invariants: listDataInvariants(target),
      ignore: target.ignore,
      settings: withRecordingDirectory(settings, run),
      begunMs,
      timeoutMs: plan.operationTimeoutMs,
      directory: run.clusterPlan.directory,
      signal: run.signal,
      say,
      onCredentials: (secret) => recordCredentials({ secret }),
      onBegin: (report) => (reportInterrupted = report),
      onFinding(finding) {
        findings.push(finding);
        // One that follows from a finding which was told already can wait for the report.
        if (finding.cause !== undefined) return;
        say(`${finding.severity === 'failure' ? 'found' : 'warning'}: ${finding.sentence}`);
      },
    });
    const report = await unlessStuck(search, run.signal);
    const unchanged = run.signal.aborted ? [] : findUnchanged(settings, report);
    recordReport({ ...report, doubts: [...unchanged, ...report.doubts] });
  } catch (error) {
    // What the user has been told stands.
    const doubts = [{ requests: [], sentence: `The search ended early: ${messageOf(error)}` }];
    if (run.signal.aborted && reportInterrupted) recordReport(reportInterrupted());
    else if (findings.length > 0) recordReport({ ...NOTHING_TRIED, findings, doubts });
    throw error;
  } finally {
    stopListening?.();
    // A search that was stuck has not waited for its fresh cluster to stop.
    await Promise.allSettled(freshWork);
  }
  record(SERVICES, (await findServiceUse(cluster.system?.application)) ?? {});
  return {
    ...createEmptyOutcome(startedMs),
    notes: [...(cluster.notes ?? []), ...(await noteMissingBarrier(settings))],
  };
}

/** The summary repeats that the barrier was missing, because the warning at the start is easy to miss in a CI log. */
async function noteMissingBarrier(settings: RaceSettings): Promise<string[]> {
  const obstacle = hasCommand(settings) ? await findBarrierObstacle() : undefined;
  if (obstacle === undefined) return [];
  return [
    `The project's commands ran without the barrier, and may have reached your own databases: ${obstacle}.`,
  ];
}

/** An interruption cannot wait for a long statement, or for the target's code. Stopping the cluster ends those. */
async function unlessStuck<T>(work: Promise<T>, signal: AbortSignal): Promise<T> {
  const settled = new AbortController();
  const giveUp = async (): Promise<never> => {
    await sleep(Infinity, AbortSignal.any([signal, settled.signal]));
    await sleep(WIND_UP_MS, settled.signal);
    throw new HarnessError('interrupted while the search was waiting for the application');
  };
  return Promise.race([work, giveUp()]).finally(() => settled.abort());
}

/** The command that sends the requests runs where it first ran, wherever its run is repeated from. */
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

async function withFreshCluster<T>(
  { runtime, clusterPlan, signal, log }: StartedRun,
  number: number,
  work: (cluster: Cluster) => Promise<T>,
): Promise<T> {
  const runId = `${clusterPlan.runId}-fresh${number}`;
  const cluster = runtime.create({ ...clusterPlan, runId, directory: '', progress: () => undefined });
  try {
    await startUnlessAborted(cluster, signal).catch((error: unknown) => {
      // The first cluster has shown that the target is right.
      if (!(error instanceof NotStarted)) throw error;
      // This cluster keeps no logs, so the message is all that is left of the reason.
      const { node, exit } = error.trouble.failure ?? {};
      const why = exit?.message === undefined ? error.message : `${node} ended with ${exit.message}`;
      throw new HarnessError(`a second cluster did not start beside the first: ${why}`, { cause: error });
    });
    await assertHealthy(cluster);
    return await unlessStuck(work(cluster), signal);
  } finally {
    await log.attempt('A fresh cluster could not be stopped', () => cluster.stop());
  }
}
