/**
 * Learns the lag of each request. For example, if a timer writes 100 ms after the response, the lag is 225 ms. A
 * request without background work has no lag, so its runs do not wait at all.
 */
import type { Observation } from '../observation/observation.ts';
import { type ObservedStatement, type Poll, isClaim } from '../observation/statement.ts';
import type { ProfileData } from './data.ts';
import type { IdleTraffic } from './idle-traffic.ts';
import type { Queues } from './queues.ts';

/**
 * How long the search waits for background work that it does not know yet. Work that begins after a longer silence is
 * noticed only if a worker polls for it. A larger value would find slower timers, but slow down every search.
 */
export const LATE_WORK_WAIT_MS = 1500;
/** The longest pause within a known job that a run waits for. */
export const JOB_PAUSE_MAX_MS = 2 * LATE_WORK_WAIT_MS;
/** A lag is a multiple of the longest pause that was seen, plus a margin, because the next pause may be longer. */
const LAG = { pauseFactor: 2, marginMs: 25 };

/** Learns from a run without overlap or faults. The jobs of the run must have been learned already (jobs.ts). */
export function learnLags(
  { requests, sent }: Observation,
  { data, idle, queues }: { data: ProfileData; idle: IdleTraffic; queues: Queues },
): void {
  const jobStatements = sent.filter(({ isJob }) => isJob);
  const work = jobStatements.filter(
    (statement) => isClaim(statement) || !queues.usesOnlyInternalData(statement),
  );
  if (work.length === 0) return;
  // Without a visible claim, a worker may still have taken the job with a poll whose reply looks as it does when
  // idle. The lag must then cover the wait for that poll.
  const pollWaitMs = work.some(isClaim) ? 0 : findShortestIntervalMs(idle.polls);
  const observedLagMs = computeLagMs(Math.max(findLongestPauseMs(work), pollWaitMs));

  // In a pair, the work is attributed to the request that is known to have a lag, or else to both requests.
  const knownToLag = requests.filter((request) => data.lagsMs.has(request));
  for (const request of knownToLag.length > 0 ? knownToLag : requests) {
    const job = data.jobs.get(request);
    const hasWorker = job !== undefined && job.polls.length > 0;
    if (!hasWorker) {
      // Only silence shows the end of a timer's work, so its lag never gets shorter.
      data.lagsMs.set(request, Math.max(observedLagMs, findLagMs([request], data)));
    } else if (requests.length === 1) {
      // A job's typical statements include no unrelated traffic, so they may also shorten the lag.
      data.lagsMs.set(request, computeLagMs(findLongestPauseMs(job.statements)));
    }
  }
}

/** Call when work of these requests has come after their run was thought to be over. */
export function lengthenLags(requests: readonly string[], data: ProfileData): void {
  for (const request of requests) {
    const lagMs = findLagMs([request], data);
    // The lag of a known job may already be above the limit.
    data.lagsMs.set(request, Math.max(lagMs, Math.min(LATE_WORK_WAIT_MS, addMargin(lagMs))));
  }
}

/** Returns the longest lag of these requests, which is 0 if none of them works after its response. */
export function findLagMs(requests: readonly string[], data: ProfileData): number {
  return Math.max(...requests.map((request) => data.lagsMs.get(request) ?? 0));
}

/** A blocking poll such as `BRPOP` gets its job at once, so it has no interval. Returns 0 if no poll has one. */
function findShortestIntervalMs(polls: readonly Poll[]): number {
  const intervalsMs = polls.filter(({ isBlocking }) => !isBlocking).map(({ intervalMs }) => intervalMs);
  return intervalsMs.length === 0 ? 0 : Math.min(...intervalsMs);
}

function findLongestPauseMs(statements: readonly ObservedStatement[]): number {
  return statements.reduce((longestMs, { pauseMs }) => Math.max(longestMs, pauseMs), 0);
}

function computeLagMs(longestPauseMs: number): number {
  return Math.min(JOB_PAUSE_MAX_MS, addMargin(longestPauseMs));
}

function addMargin(pauseMs: number): number {
  return LAG.marginMs + LAG.pauseFactor * pauseMs;
}
