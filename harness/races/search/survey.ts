/**
 * The *survey* runs each request alone several times before any race, for state-search.ts. It learns the request's
 * *noise*, the values that differ in every run, and checks that the request is otherwise *repeatable*.
 *
 * The undo after each run restores only the databases. A cache that outlives the undo could turn every later run into a
 * refusal, and the races would pass without testing anything. So later runs must match the very first run.
 *
 * A quick survey is enough for most applications. If it looks wrong, a patient survey follows, which waits for *late
 * work*: statements that come after the response. A request that is still not repeatable gets freshly started instances
 * for each of its runs.
 */
import type { AppSession, Trial } from '../execution/app-session.ts';
import { TIMESTAMP_GAP_MS } from '../execution/background.ts';
import { listLikelyWorkers } from '../execution/idle-watch.ts';
import { ALONE, hasSucceeded } from '../observation/observation.ts';
import { listBreaks } from '../planning/breakpoints.ts';
import type { AppProfile } from '../profile/profile.ts';
import { compareEqualRuns, repeatSerialRun } from './repeat.ts';

/** The shortest watch for late work. A longer watch would notice slower timers, and would delay every survey. */
const WATCH_MIN_MS = 300;

/** Each request is in exactly one of the two maps, under its name. */
export interface Survey {
  /** A repeatable run of each request that can be tested. */
  readonly alone: Map<string, Trial>;
  /** Why each other request cannot be tested, as a sentence for the user. */
  readonly obstacles: Map<string, string>;
}

/** The result of the survey for one request. */
type RequestResult = { readonly run: Trial } | { readonly obstacle: string };

/** The results of several passes over the requests, each of which runs every request once. */
interface Passes {
  /** For each request, in the order of the names: its runs. */
  readonly runsByRequest: Trial[][];
  /** False if a statement arrived while the survey paused between two passes. */
  readonly wasSilent: boolean;
  /** The nodes whose last query in the pause has found nothing, like the poll of a worker that then sleeps. */
  readonly sleepers: readonly string[];
}

/** @param firstRuns one run of each request alone, if the caller has already made these runs */
export async function surveyRequests(
  names: readonly string[],
  session: AppSession,
  showProgress: (line: string) => void,
  firstRuns?: readonly Trial[],
): Promise<Survey> {
  const { profile } = session;
  const { data } = profile;
  // A recording has one request in many starting states, and it is enough to look for its late work once.
  const unwatched = names.filter((name) => !data.watchedRequests.has(name));
  const patientNames = data.hasBackground && firstRuns === undefined ? unwatched : [];
  const quick = await (firstRuns === undefined
    ? runPasses(names, session, { patientNames, pauses: unwatched.length > 0 })
    : repeatFirstRuns(names, firstRuns, session));

  const differences = quick.runsByRequest.map((runs) => compareEqualRuns(runs, profile));
  const unrepeatableIndex = differences.findIndex((difference) => difference !== undefined);
  const areAllRepeatable = unrepeatableIndex < 0;
  const mayWorkLate = !quick.wasSilent || (await hasLateWrites(quick.runsByRequest, session));
  const looksWrong = mayWorkLate || !areAllRepeatable;
  const wasPatientWithAll = patientNames.length === names.length;
  const hasNewPolls = await discoverPolls(quick, session);
  const needsPatientSurvey = hasNewPolls || (looksWrong && !wasPatientWithAll);
  let passes = quick;
  if (needsPatientSurvey) {
    const reason = areAllRepeatable
      ? 'the application may work in the background'
      : `${names[unrepeatableIndex]} does not repeat: ${differences[unrepeatableIndex]}`;
    showProgress(`${reason}; trying again slowly`);
    if (!quick.wasSilent) data.hasBackground = true;
    // A restart empties caches. It is avoided otherwise, because it also ends login sessions that are kept in memory.
    if (!areAllRepeatable) await session.restart();
    passes = await runPasses(names, session, { patientNames: names, pauses: true });
  }

  const survey: Survey = { alone: new Map(), obstacles: new Map() };
  for (const [index, name] of names.entries()) {
    const [veryFirstRun] = quick.runsByRequest[index];
    const isKnownToRepeat = !needsPatientSurvey && differences[index] === undefined;
    const result = await assessRequest(passes.runsByRequest[index], session, {
      veryFirstRun,
      isKnownToRepeat,
    });
    if ('run' in result) survey.alone.set(name, result.run);
    else survey.obstacles.set(name, result.obstacle);
  }
  for (const name of names) data.watchedRequests.add(name);
  return survey;
}

/**
 * Makes three passes. The second pass gets other ids, goes to another instance, and runs backwards, so that late work
 * falls into the runs of other requests than in the first pass.
 *
 * @param patientNames the requests after which the first pass waits for late work
 * @param pauses whether to pause and watch for late work before the third pass
 */
async function runPasses(
  names: readonly string[],
  session: AppSession,
  { patientNames, pauses }: { patientNames: readonly string[]; pauses: boolean },
): Promise<Passes> {
  const runsByRequest: Trial[][] = [];
  for (const name of names)
    runsByRequest.push([await session.run([name], ALONE, { isPatient: patientNames.includes(name) })]);
  const firstPassEndedMs = performance.now();
  for (const runs of runsByRequest.toReversed()) {
    const [{ requests, ids }] = runs;
    runs.push(await session.run(requests, { ...ALONE, instance: 1, skips: ids }));
  }
  // The third pass begins over a second after the first, so that even times in whole seconds show as noise.
  const pauseMs = Math.max(WATCH_MIN_MS, TIMESTAMP_GAP_MS - (performance.now() - firstPassEndedMs));
  const wasSilent = !pauses || (await session.background.staysSilent(pauseMs));
  const sleepers = listLikelyWorkers(session.traffic.statements);
  if (!wasSilent) await session.undo();
  for (const runs of runsByRequest) runs.push(await session.run(runs[0].requests, ALONE));
  return { runsByRequest, wasSilent, sleepers };
}

/**
 * Replaces `runPasses` if the caller has made the first runs, and already knows the late work of the requests. A third
 * run is only needed to explain a difference between the first two runs.
 */
async function repeatFirstRuns(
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
  return { runsByRequest, wasSilent: true, sleepers: [] };
}

/**
 * The late work of one request shows as an additional write in some run of another request. So does a cleanup that
 * comes once a minute. To tell them apart, this makes one more pass, in which only late work is likely to show again.
 */
async function hasLateWrites(runsByRequest: readonly Trial[][], session: AppSession): Promise<boolean> {
  const collectWrites = (run: Trial): Set<string> =>
    new Set(listBreaks(run, session.profile).flatMap(({ template, isJob }) => (isJob ? [] : template)));
  const hasAdditionalWrite = (run: Trial, equalRuns: readonly Trial[]): boolean =>
    equalRuns.some((equalRun) => !collectWrites(run).isSubsetOf(collectWrites(equalRun)));
  const haveVaryingWrites = (runs: readonly Trial[]): boolean =>
    runs.some((run) => hasAdditionalWrite(run, runs));
  if (!runsByRequest.some(haveVaryingWrites)) return false;
  for (const runs of runsByRequest)
    if (hasAdditionalWrite(await session.run(runs[0].requests, ALONE), runs)) return true;
  return !(await session.background.staysSilent(WATCH_MIN_MS));
}

/**
 * The search watches the idle application at its start, to learn how workers poll their queues. A slow worker inside an
 * instance may have slept through that watch. It shows by a query during the survey's pause, or by a violated
 * `eventually` invariant. This then watches again, once in a search, and returns whether it has seen new polls.
 */
async function discoverPolls({ runsByRequest, sleepers }: Passes, session: AppSession): Promise<boolean> {
  const { data, idle } = session.profile;
  const violations = runsByRequest.flat().flatMap((run) => run.violations);
  const nodesToWatch = violations.some(({ isEventual }) => isEventual) ? session.system.entries : sleepers;
  if (data.hasWatchedAgain || nodesToWatch.length === 0) return false;
  data.hasWatchedAgain = true;
  const knownPollCount = idle.polls.length;
  await session.background.watchIdle(nodesToWatch);
  await session.undo();
  return idle.polls.length > knownPollCount;
}

/** Decides from the runs of one request whether that request can be tested. */
async function assessRequest(
  runs: readonly Trial[],
  session: AppSession,
  { veryFirstRun, isKnownToRepeat }: { veryFirstRun: Trial; isKnownToRepeat: boolean },
): Promise<RequestResult> {
  const obstacle = findBasicObstacle(runs, session.profile);
  if (obstacle !== undefined) return { obstacle };
  const result = isKnownToRepeat ? { run: runs[0] } : await findRepeatableRun(runs, session);
  if ('obstacle' in result) return result;
  const oneTimeWrite = explainOneTimeWrite(veryFirstRun, result.run, session);
  if (oneTimeWrite !== undefined) return { obstacle: oneTimeWrite };
  learnSuccessRedirect(result.run, runs, session.profile);
  return result;
}

/** Returns why the request cannot be tested even if it is repeatable, or undefined if there is no such reason. */
function findBasicObstacle(runs: readonly Trial[], { noise }: AppProfile): string | undefined {
  const [firstRun] = runs;
  const [name] = firstRun.requests;
  if (runs.every(({ hasTimedOut }) => hasTimedOut))
    return `${name} does not respond in time. Raise --operation-timeout`;
  if (runs.every(({ isSettled }) => !isSettled))
    return `${name} leaves a transaction open, or work that does not end. Make it end for the test`;
  const hasVisibleWrite = firstRun.sent.some(({ footprint }) => footprint.mayWrite.length > 0);
  if (noise.hasEffect(firstRun) && !hasVisibleWrite)
    return (
      `${name} changes data, but none of its writes could be read at the proxy. ` +
      'Make the application use the addresses that it is given, without TLS'
    );
  return undefined;
}

/** If the runs differ, tries the request on freshly started instances, which rules out caches. */
async function findRepeatableRun(runs: readonly Trial[], session: AppSession): Promise<RequestResult> {
  const { profile } = session;
  const [name] = runs[0].requests;
  if (compareEqualRuns(runs, profile) === undefined) return { run: runs[0] };
  const precautions = { restarts: true, isPatient: profile.data.hasBackground };
  const freshRun = await session.run([name], ALONE, precautions);
  const { difference } = await repeatSerialRun(session, freshRun, ALONE, precautions, {
    isCacheRuledOut: true,
  });
  if (difference !== undefined)
    return { obstacle: session.explainUnrepeated(`${name} does not repeat`, difference) };
  // The new runs may have shown that the differences were only noise. The slow restarts are then not needed.
  if (runs.some((run) => compareEqualRuns([freshRun, run], profile) !== undefined))
    profile.data.needsRestart.add(name);
  return { run: freshRun };
}

/**
 * Returns an obstacle if a successful later run skips a table that the very first run has written. Something then
 * remembers the first run despite restarts, such as a file or the variables of a mock.
 */
function explainOneTimeWrite(veryFirstRun: Trial, laterRun: Trial, session: AppSession): string | undefined {
  const { noise, data } = session.profile;
  const listChangedTables = (run: Trial): string[] =>
    [...Map.groupBy(run.changes, ({ table }) => table)].flatMap(([table, changes]) =>
      noise.hasEffect({ ...run, changes }) ? table : [],
    );
  if (!hasSucceeded(laterRun)) return undefined;
  const laterTables = listChangedTables(laterRun);
  // The first run may include the late work of other requests, so any write of the later run is enough then.
  const hasLateWork = data.lagsMs.size > 0;
  if (hasLateWork && laterTables.length > 0) return undefined;
  const skippedTable = listChangedTables(veryFirstRun).find((table) => !laterTables.includes(table));
  if (skippedTable === undefined) return undefined;
  const [name] = veryFirstRun.requests;
  return session.explainUnrepeated(`${name} wrote to \`${skippedTable}\` only the very first time`);
}

/**
 * Records the route to which the request redirects when it does its work, or '' if it does not redirect. A form that
 * later redirects elsewhere, as back to `/cart`, then counts as refused.
 */
function learnSuccessRedirect(
  run: Trial,
  equalRuns: readonly Trial[],
  { data, bookkeeping }: AppProfile,
): void {
  const successes = [run, ...equalRuns].filter(hasSucceeded);
  const routes = [...new Set(successes.map(({ redirects }) => redirects[0]?.route ?? ''))];
  if (routes.length === 1 && bookkeeping.hasEffect(run)) data.redirects.set(run.requests[0], routes[0]);
}
