/**
 * Decides how thoroughly one trial waits for jobs. Most trials wait only briefly, for the jobs that earlier runs have
 * shown. If a result looks suspicious, the search repeats the trial with longer waits.
 */
import type { Schedule } from '../observation/observation.ts';
import { LATE_WORK_WAIT_MS } from '../profile/lags.ts';
import type { AppProfile } from '../profile/profile.ts';

export interface ExtraWaits {
  readonly awaitsUnknownJobs: boolean;
  /** Whether to wait longer for known jobs, because a busy machine may delay them. */
  readonly awaitsSlowJobs: boolean;
}

export interface WatchOptions extends ExtraWaits {
  readonly requests: readonly string[];
  /** The silence that is required in any case before work counts as over. */
  readonly quietMs: number;
  /** The silence that outlasts the normal pauses in the work of these requests (profile/lags.ts). */
  readonly lagMs: number;
  /** Whether the trial pauses a request or injects a fault, which may lead to more jobs than usual. */
  readonly isDisturbed: boolean;
}

export function createWatchOptions(
  requests: readonly string[],
  { fault, breakpoint }: Schedule,
  { awaitsUnknownJobs = false, awaitsSlowJobs = false }: Partial<ExtraWaits>,
  profile: AppProfile,
): WatchOptions {
  // A worker's polls show when its jobs are over. For the work of a timer, only a long silence shows that.
  const hasTimerJob = (name: string): boolean =>
    profile.data.lagsMs.has(name) && !profile.jobs.hasWorker(name);
  const mayWorkAfterSilence = fault === 'kill' || requests.some(hasTimerJob);
  const needsLongSilence = awaitsUnknownJobs || (awaitsSlowJobs && mayWorkAfterSilence);
  return {
    requests,
    awaitsUnknownJobs,
    awaitsSlowJobs,
    quietMs: needsLongSilence ? LATE_WORK_WAIT_MS : 0,
    lagMs: profile.findLagMs(requests),
    isDisturbed: breakpoint !== undefined,
  };
}
