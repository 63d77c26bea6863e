/**
 * Makes the runs of a survey. A pass runs every request once. The passes differ on purpose in ids, time and instance,
 * so that values which depend on those show as noise.
 *
 * A slow pass waits for late work after each request. Otherwise, late work falls into the next request's run, or a
 * pause.
 */
import type { AppSession, Trial } from '../execution/app-session.ts';
import { TIMESTAMP_GAP_MS } from '../execution/background.ts';
import { listLikelyWorkers } from '../execution/idle-watch.ts';
import { ALONE } from '../observation/observation.ts';
import { listBreaks } from '../planning/breakpoints.ts';
import { compareEqualRuns } from './repeat.ts';

/** The shortest watch for late work. A longer watch would notice slower timers, and would delay every survey. */
const WATCH_MIN_MS = 300;

export interface Passes {
  /** For each request, in the order of the names: its runs. */
  readonly runsByRequest: Trial[][];
  /** False if a statement arrived while the survey paused between two passes. */
  readonly wasSilent: boolean;
  /** The nodes whose last query in the pause has found nothing, like the poll of a worker that then sleeps. */
  readonly likelyWorkers: readonly string[];
}

/**
 * Makes three passes. The second pass gets other ids, goes to another instance, and runs backwards, so that late work
 * falls into the runs of other requests than in the first pass.
 *
 * @param slowNames the requests after which the first pass waits for late work
 * @param pauses whether to pause and watch for late work before the third pass
 */
export async function runPasses(
  names: readonly string[],
  session: AppSession,
  { slowNames, pauses }: { slowNames: readonly string[]; pauses: boolean },
): Promise<Passes> {
  const runsByRequest: Trial[][] = [];
  for (const name of names)
    runsByRequest.push([await session.run([name], ALONE, { awaitsUnknownJobs: slowNames.includes(name) })]);
  const firstPassEndedMs = performance.now();

  for (const runs of runsByRequest.toReversed()) {
    const [{ requests, ids }] = runs;
    runs.push(await session.run(requests, { ...ALONE, instance: 1, skips: ids }));
  }

  // The third pass begins over a second after the first, so that even times in whole seconds show as noise.
  const pauseMs = Math.max(WATCH_MIN_MS, TIMESTAMP_GAP_MS - (performance.now() - firstPassEndedMs));
  const wasSilent = !pauses || (await session.background.staysSilent(pauseMs));
  const likelyWorkers = listLikelyWorkers(session.traffic.statements);
  if (!wasSilent) await session.undo();

  for (const runs of runsByRequest) runs.push(await session.run(runs[0].requests, ALONE));
  return { runsByRequest, wasSilent, likelyWorkers };
}

/**
 * Replaces `runPasses` if the caller has made the first runs, and already knows the late work of the requests. A third
 * run is only needed to explain a difference between the first two runs.
 */
export async function repeatFirstRuns(
  names: readonly string[],
  firstRuns: readonly Trial[],
  session: AppSession,
): Promise<Passes> {
  const runsByRequest = names.map((name) => firstRuns.filter(({ requests }) => requests[0] === name));
  for (const runs of runsByRequest) {
    const [{ requests, ids }] = runs;
    runs.push(await session.run(requests, { ...ALONE, skips: ids }));
    if (compareEqualRuns(runs, session.profile) !== undefined) runs.push(await session.run(requests, ALONE));
  }
  return { runsByRequest, wasSilent: true, likelyWorkers: [] };
}

/**
 * The late work of one request shows as an additional write in some run of another request. So does a cleanup that
 * comes once a minute. To tell them apart, this makes one more pass, in which only late work is likely to show again.
 */
export async function hasLateWrites(
  runsByRequest: readonly Trial[][],
  session: AppSession,
): Promise<boolean> {
  // `listBreaks` gives the writes and commits of a run. The writes of known jobs are already accounted for.
  const collectWrites = (run: Trial): Set<string> => {
    const requestWrites = listBreaks(run, session.profile).filter(({ isJob }) => !isJob);
    return new Set(requestWrites.map(({ template }) => template));
  };
  const hasAdditionalWrite = (run: Trial, equalRuns: readonly Trial[]): boolean =>
    equalRuns.some((equalRun) => !collectWrites(run).isSubsetOf(collectWrites(equalRun)));
  const haveVaryingWrites = (runs: readonly Trial[]): boolean =>
    runs.some((run) => hasAdditionalWrite(run, runs));
  if (!runsByRequest.some(haveVaryingWrites)) return false;
  for (const runs of runsByRequest) {
    const newRun = await session.run(runs[0].requests, ALONE);
    if (hasAdditionalWrite(newRun, runs)) return true;
  }
  // The late work of the last request has no following run to fall into.
  return !(await session.background.staysSilent(WATCH_MIN_MS));
}

/**
 * The search watches the idle application at its start, to learn how workers poll their queues. A slow worker inside an
 * instance may have slept through that watch. It shows by a query during the survey's pause, or by a violated
 * `eventually` invariant. This then watches again, once in a search, and returns whether it has seen new polls.
 */
export async function discoverPolls(
  { runsByRequest, likelyWorkers }: Passes,
  session: AppSession,
): Promise<boolean> {
  const { data, idle } = session.profile;
  const violations = runsByRequest.flat().flatMap((run) => run.violations);
  const hasUnfinishedWork = violations.some(({ isEventual }) => isEventual);
  const nodesToWatch = hasUnfinishedWork ? session.system.entries : likelyWorkers;
  if (data.hasWatchedAgain || nodesToWatch.length === 0) return false;
  data.hasWatchedAgain = true;
  const knownPollCount = idle.polls.length;
  await session.background.watchIdle(nodesToWatch);
  await session.undo();
  return idle.polls.length > knownPollCount;
}
