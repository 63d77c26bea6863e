/**
 * Runs each request alone, to learn its noise and whether it can be tested at all. An undo takes back only the data.
 * A cache that outlives it can turn every later trial into a refusal, and the pair would pass untested. So the very
 * first run is kept, and later runs must repeat it.
 *
 * A quick survey is enough for most applications. If anything in it looks wrong, a patient survey follows, which waits
 * for background work. A request that still does not repeat gets instances that have just started for each trial.
 */
import type { AppSession, Trial } from '../execution/app-session.ts';
import { GAP_MS } from '../execution/background.ts';
import { listSleepers } from '../execution/idle-watch.ts';
import { ALONE, hasSucceeded } from '../observation/observation.ts';
import { listBreaks } from '../planning/breakpoints.ts';
import type { AppProfile } from '../profile/profile.ts';
import { compareEqualRuns, repeat } from './repeat.ts';

/** The second pass and the pause after it are together at least `GAP_MS` long. */
const PAUSE_MIN_MS = 300;

export interface Survey {
  /** A run of each request that repeats. */
  readonly alone: Map<string, Trial>;
  /** For each other request: why it cannot be tested. */
  readonly obstacles: Map<string, string>;
}

interface Passes {
  /** For each request: its runs. */
  readonly runs: Trial[][];
  /** Whether nothing came in the pause after them. */
  readonly wasSilent: boolean;
  readonly sleepers: readonly string[];
}

/** @param firstRuns runs of single requests that have been made already */
export async function surveyRequests(
  names: readonly string[],
  session: AppSession,
  showProgress: (line: string) => void,
  firstRuns?: readonly Trial[],
): Promise<Survey> {
  const { profile } = session;
  const { data } = profile;
  const unwatched = names.filter((name) => !data.watched.has(name));
  const slow = data.hasBackground && firstRuns === undefined ? unwatched : [];
  const quick = await (firstRuns === undefined
    ? runPasses(names, slow, unwatched.length > 0, session)
    : repeatRuns(names, firstRuns, session));
  const differences = quick.runs.map((runs) => compareEqualRuns(runs, profile));
  const unrepeated = differences.findIndex((difference) => difference !== undefined);
  const mayWorkLate = !quick.wasSilent || (await hasLateWrites(quick.runs, session));
  const looksWrong = slow.length < names.length && (mayWorkLate || unrepeated >= 0);
  let passes = quick;
  if ((await lookForPolls(quick, session)) || looksWrong) {
    const sign =
      unrepeated < 0
        ? 'the application may work in the background'
        : `${names[unrepeated]} does not repeat: ${differences[unrepeated]}`;
    showProgress(`${sign}; trying again slowly`);
    if (!quick.wasSilent) data.hasBackground = true;
    // Only then, because a restart ends the sessions that an application keeps in memory.
    if (unrepeated >= 0) await session.restart();
    passes = await runPasses(names, names, true, session);
  }
  const survey: Survey = { alone: new Map(), obstacles: new Map() };
  for (const [at, name] of names.entries()) {
    const runs = passes.runs[at];
    const isKnownToRepeat = passes === quick && differences[at] === undefined;
    const found = findObstacle(runs, profile) ?? (isKnownToRepeat ? runs[0] : await stabilize(runs, session));
    const result =
      typeof found === 'string' ? found : (explainLoss(quick.runs[at][0], found, session) ?? found);
    if (typeof result === 'string') survey.obstacles.set(name, result);
    else {
      survey.alone.set(name, result);
      learnRedirect(result, runs, profile);
    }
  }
  for (const name of names) data.watched.add(name);
  return survey;
}

/**
 * A worker inside an instance may have slept through the first watch. It shows by a query that comes unasked, or by an
 * invariant that waits for it. Returns whether there are new polls.
 */
async function lookForPolls({ runs, sleepers }: Passes, session: AppSession): Promise<boolean> {
  const { data, idle } = session.profile;
  const isAwaited = runs.flat().some(({ violations }) => violations.some(({ isEventual }) => isEventual));
  const suspects = isAwaited ? session.system.entries : sleepers;
  if (data.hasWatchedAgain || suspects.length === 0) return false;
  data.hasWatchedAgain = true;
  const knownPolls = idle.polls.length;
  await session.background.watchIdle(suspects);
  await session.undo();
  return idle.polls.length > knownPolls;
}

function learnRedirect(found: Trial, runs: readonly Trial[], { data, bookkeeping }: AppProfile): void {
  const routes = new Set(
    [found, ...runs].filter(hasSucceeded).map(({ redirects }) => redirects[0]?.route ?? ''),
  );
  if (routes.size === 1 && bookkeeping.hasEffect(found))
    data.redirects.set(found.requests[0], [...routes][0]);
}

/**
 * The second pass gets other ids. It goes to another instance, and backwards, so that late work lands in other trials.
 *
 * @param slow the requests after which the first pass waits for late work
 * @param pauses whether to watch for late work after the second pass
 */
async function runPasses(
  names: readonly string[],
  slow: readonly string[],
  pauses: boolean,
  session: AppSession,
): Promise<Passes> {
  const runs: Trial[][] = [];
  for (const name of names) runs.push([await session.run([name], ALONE, { isPatient: slow.includes(name) })]);
  const firstEndedMs = performance.now();
  for (const ofRequest of runs.toReversed())
    ofRequest.push(
      await session.run(ofRequest[0].requests, { ...ALONE, instance: 1, skips: ofRequest[0].ids }),
    );
  const pauseMs = Math.max(PAUSE_MIN_MS, GAP_MS - (performance.now() - firstEndedMs));
  const wasSilent = !pauses || (await session.background.staysSilent(pauseMs));
  const sleepers = listSleepers(session.traffic.statements);
  if (!wasSilent) await session.undo();
  for (const ofRequest of runs) ofRequest.push(await session.run(ofRequest[0].requests, ALONE));
  return { runs, wasSilent, sleepers };
}

/** For requests whose late work is known. A third run is only needed to explain a difference. */
async function repeatRuns(
  names: readonly string[],
  firstRuns: readonly Trial[],
  session: AppSession,
): Promise<Passes> {
  const runs = names.map((name) => firstRuns.filter(({ requests }) => requests[0] === name));
  for (const ofRequest of runs) {
    const [{ requests, ids }] = ofRequest;
    ofRequest.push(await session.run(requests, { ...ALONE, skips: ids }));
    if (compareEqualRuns(ofRequest, session.profile) !== undefined)
      ofRequest.push(await session.run(requests, ALONE));
  }
  return { runs, wasSilent: true, sleepers: [] };
}

/** Why the request cannot be tested, whether or not it repeats. */
function findObstacle(runs: readonly Trial[], { noise }: AppProfile): string | undefined {
  const [first] = runs;
  const [name] = first.requests;
  if (runs.every(({ hasTimedOut }) => hasTimedOut))
    return `${name} does not respond in time. Raise --operation-timeout`;
  if (runs.every(({ isSettled }) => !isSettled))
    return `${name} leaves a transaction open, or work that does not end. Make it end for the test`;
  if (!noise.hasEffect(first) || first.sent.some(({ footprint }) => footprint.mayWrite.length > 0))
    return undefined;
  return (
    `${name} changes data, but none of its writes could be read at the proxy. ` +
    'Make the application use the addresses that it is given, without TLS'
  );
}

/** Returns a run that repeats, or else why the request cannot be tested. */
async function stabilize(runs: readonly Trial[], session: AppSession): Promise<Trial | string> {
  const { profile } = session;
  const [name] = runs[0].requests;
  if (compareEqualRuns(runs, profile) === undefined) return runs[0];
  const precautions = { restarts: true, isPatient: profile.data.hasBackground };
  const restarted = await session.run([name], ALONE, precautions);
  const { difference } = await repeat(session, restarted, ALONE, precautions, true);
  if (difference !== undefined) return session.explainUnrepeated(`${name} does not repeat`, difference);
  if (runs.some((run) => compareEqualRuns([restarted, run], profile) !== undefined))
    profile.data.needsRestart.add(name);
  return restarted;
}

/**
 * Tells of a table that the very first run has written, and a later run has not. No restart empties a file, or the
 * memory of a mock. If there is late work, the first run may have got that of other requests, so any write will do.
 */
function explainLoss(first: Trial, later: Trial, session: AppSession): string | undefined {
  const { noise, data } = session.profile;
  const listWritten = (run: Trial): string[] =>
    [...Map.groupBy(run.changes, ({ table }) => table)].flatMap(([table, changes]) =>
      noise.hasEffect({ ...run, changes }) ? table : [],
    );
  if (!hasSucceeded(later)) return undefined;
  const kept = listWritten(later);
  if (data.lags.size > 0 && kept.length > 0) return undefined;
  const lost = listWritten(first).find((table) => !kept.includes(table));
  if (lost === undefined) return undefined;
  return session.explainUnrepeated(`${first.requests[0]} wrote to \`${lost}\` only the very first time`);
}

/**
 * The late work of one request shows among the statements of another, even if it finds no row to change. So does a
 * cleanup that comes once a minute, but only late work shows again in a further pass.
 */
async function hasLateWrites(runs: readonly Trial[][], session: AppSession): Promise<boolean> {
  const listWrites = (run: Trial): Set<string> =>
    new Set(listBreaks(run, session.profile).flatMap(({ template, isJob }) => (isJob ? [] : template)));
  const hasFurtherWrite = (run: Trial, others: readonly Trial[]): boolean =>
    others.some((other) => !listWrites(run).isSubsetOf(listWrites(other)));
  if (!runs.some((ofRequest) => ofRequest.some((run) => hasFurtherWrite(run, ofRequest)))) return false;
  for (const ofRequest of runs)
    if (hasFurtherWrite(await session.run(ofRequest[0].requests, ALONE), ofRequest)) return true;
  return !(await session.background.staysSilent(PAUSE_MIN_MS));
}
