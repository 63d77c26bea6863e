/**
 * The part of a run in which the cluster exists: it starts the cluster, lets the driver work on it, and stops it again.
 *
 * Whatever goes wrong, the nodes' logs are collected, the cluster is stopped, and the history so far is kept. A
 * clean-up step that fails becomes a problem in the `RunLog`, and does not keep the later steps from running.
 */
import { join } from 'node:path';
import type { ClusterPlan } from '../cluster/cluster.ts';
import { HarnessError, messageOf } from '../base/errors.ts';
import { type Recorder, openRecorder } from '../history/recorder.ts';
import type { PackedHistory } from '../history/formats/packed.ts';
import { writeRunFile } from '../base/files/run-file.ts';
import { RUN_FILES } from '../store/directory.ts';
import { releaseDiskSpace, reserveDiskSpace } from '../store/running.ts';
import type { ExchangeSink } from '../external/exchanges/watch.ts';
import { assertHealthy } from './cluster-health.ts';
import type { DriveOutcome } from './drive/request.ts';
import { findKind } from './kind.ts';
import type { RunLog } from './run-log.ts';
import { startCluster } from './start.ts';
import { formatSchedule } from './script/schedule-file.ts';
import { collectWithDisks } from '../store/stored-disks.ts';
import { type TestRequest, type StartedRun, CLIENTS_AND_NEMESIS } from './test-request.ts';
import { planCluster, startFollower } from './setup.ts';

/** What is known of a run when its cluster has stopped. */
export interface Recording extends Omit<
  DriveOutcome,
  'startedMs' | 'keyPrefix' | 'actualSchedule' | 'lacks'
> {
  /** Milliseconds since the epoch at time 0 of the history. Absent if the test never began. */
  readonly startedMs?: number;
  /** The prefix that the client has put before each key, so that runs on the same external system do not collide. */
  readonly keyPrefix?: string;
  readonly history: PackedHistory;
  readonly error?: HarnessError;
}

/**
 * Runs the cluster and the clients. Each operation is written to the run's directory before its request is sent. A
 * HarnessError does not reject: it is returned as `error`, with all that was recorded until then.
 */
export async function recordHistory(
  request: TestRequest,
  log: RunLog,
  exchangeSink: ExchangeSink,
): Promise<Recording> {
  const { directory } = request;
  const recorder = openRecorder(join(directory, RUN_FILES.history), request.runtime.simulates);
  const history = recorder.packed;
  // Searches and the demo stop early without `--fail-fast`, and their users would be puzzled by notes on its limits.
  const showsNotes = request.plan.invocation?.failFast === true;
  const follower = await startFollower(request, recorder, (note) => {
    if (showsNotes) request.observer.phase(note, 'routine');
  });
  reserveDiskSpace(directory);
  try {
    // The reserved space is freed when the nodes are gone, so that the history can be completed even on a full disk.
    const outcome = await driveCluster(request, recorder, { follower, log, exchangeSink }).finally(() =>
      releaseDiskSpace(directory),
    );
    await log.attempt('The faults that happened could not be written', () =>
      writeRunFile(directory, RUN_FILES.faults, formatSchedule(outcome.actualSchedule)),
    );
    // The follower adds its last note when it is closed.
    await follower?.close();
    const followerNotes = showsNotes ? (follower?.notes ?? []) : [];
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
    return { ...log.knownFacts, problems, history, notes: [], error };
  } finally {
    await log.attempt('The history could not be written to its end', () => recorder.close());
  }
}

async function driveCluster(
  request: TestRequest,
  recorder: Recorder,
  helpers: Pick<StartedRun, 'follower' | 'log' | 'exchangeSink'>,
): Promise<DriveOutcome> {
  const { log } = helpers;
  const { plan, runtime, trace, signal, driver = CLIENTS_AND_NEMESIS } = request;
  const { showsStartProgress } = findKind(request.target);
  const clusterPlan: ClusterPlan = {
    ...planCluster(request),
    ...driver.planCluster?.(plan),
    directory: request.directory,
    progress: (line) => log.phase(line, showsStartProgress ? undefined : 'routine'),
  };
  await runtime.prepare?.({ progress: (line) => log.phase(line), signal });
  const cluster = runtime.create(clusterPlan);
  trace?.observe(cluster);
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
    log.rethrowFatalError();
  };
  try {
    log.phase(`starting ${plan.nodes.join(' ')} on ${plan.runtime}`, 'routine');
    const failedStartOutcome = await startCluster(cluster, {
      runtime,
      plan: clusterPlan,
      recorder,
      takeDown,
      signal,
    });
    if (failedStartOutcome !== undefined) return failedStartOutcome;
    // The addresses let people query a node themselves, with curl or a browser.
    log.phase(`the nodes listen at ${plan.nodes.map((node) => cluster.endpoint(node)).join(' ')}`, 'routine');
    await assertHealthy(cluster);
    const refused = cluster.system?.refused;
    const ending = refused === undefined ? signal : AbortSignal.any([signal, refused]);
    return await driver.drive({ ...request, ...helpers, clusterPlan, signal: ending }, cluster, recorder);
  } finally {
    await takeDown();
  }
}
