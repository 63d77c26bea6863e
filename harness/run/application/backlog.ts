/**
 * Waits after the faults for the workload's *backlog*, such as queued jobs, so that checkers do not take a late job for
 * a lost one. The wait lasts while the backlog keeps shrinking, and then while finished work may still run again.
 */
import { defined } from '../../base/json.ts';
import { NANOS_PER_MS, type Time, formatDuration } from '../../base/time.ts';
import { formatCount } from '../../base/words.ts';
import { type BackgroundEvent, DRAINED } from '../../history/external/background.ts';
import type { Recorder } from '../../history/recorder.ts';
import { listRecoveryWaits } from '../../history/recovery.ts';
import type { Background, Workload } from '../target/workload.ts';

/** The time between two counts of the backlog. Each count reads the history. */
const BACKLOG_POLL_MS = 250;
const REPEATS_POLL_MS = 1000;
const PROGRESS_INTERVAL_MS = 10_000;
/** A job that was delivered twice runs again soon after the backlog is empty, so the wait goes on for this long. */
const AFTERMATH_MS = 500;

type Backlog = NonNullable<Background['backlog']>;

interface BacklogOptions {
  readonly workload: Workload;
  readonly recorder: Pick<Recorder, 'operations'>;
  readonly time: Time;
  readonly record: (event: BackgroundEvent) => unknown;
  readonly progress: (line: string) => void;
}

/** Waits until the backlog is empty or has stopped shrinking, and records the wait in the history. */
export async function awaitBacklog(options: BacklogOptions, signal: AbortSignal): Promise<void> {
  const { workload, recorder, time, record, progress } = options;
  const { backlog } = workload.background ?? {};
  if (backlog === undefined) return;
  const history = recorder.operations;
  // If the system has not recovered, the run has failed already, and another wait would only cost time.
  if (listRecoveryWaits(history).some(({ value }) => value.stuck !== undefined)) return;

  let smallestCount = Infinity;
  let shrankNs = time.now();
  let reportedNs = time.now();
  for (let count = backlog.count(history); count > 0; count = backlog.count(history)) {
    if (count < smallestCount) {
      smallestCount = count;
      shrankNs = time.now();
    }
    const leftMs = backlog.patienceMs - (time.now() - shrankNs) / NANOS_PER_MS;
    if (leftMs <= 0) break;
    if (time.now() - reportedNs >= PROGRESS_INTERVAL_MS * NANOS_PER_MS) {
      reportedNs = time.now();
      progress(
        `waiting for background work: ${formatCount(count)} left, ${formatDuration(leftMs)} to advance`,
      );
    }
    await time.sleep(BACKLOG_POLL_MS, signal);
    if (signal.aborted) return;
  }

  await time.sleep(AFTERMATH_MS, signal);
  const idleMs = Math.round((time.now() - shrankNs) / NANOS_PER_MS);
  const watchedMs =
    backlog.count(history) === 0 ? await watchForRepeats(backlog, options, signal) : undefined;
  if (signal.aborted) return;
  record({ f: DRAINED, value: { idleMs, ...defined({ watchedMs }) } });
}

/**
 * Keeps the run going while finished work might still run a second time, so that the checkers would see the repeat.
 * Returns how long it has waited, or undefined if the workload does not look for repeats.
 */
async function watchForRepeats(
  backlog: Backlog,
  { recorder, time, progress }: BacklogOptions,
  signal: AbortSignal,
): Promise<number | undefined> {
  if (backlog.mayRecur === undefined) return undefined;
  const begunNs = time.now();
  const elapsedMs = (): number => Math.round((time.now() - begunNs) / NANOS_PER_MS);
  let nextReportMs = 0;
  while (elapsedMs() < backlog.patienceMs && !signal.aborted) {
    if (!backlog.mayRecur(recorder.operations)) break;
    const leftMs = backlog.patienceMs - elapsedMs();
    if (elapsedMs() >= nextReportMs) {
      nextReportMs = elapsedMs() + PROGRESS_INTERVAL_MS;
      progress(`waiting ${formatDuration(leftMs)} for background work that comes again`);
    }
    await time.sleep(Math.min(REPEATS_POLL_MS, leftMs), signal);
  }
  return elapsedMs();
}
