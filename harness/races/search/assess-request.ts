/**
 * Decides whether a request can be tested, from several runs of it alone. Above all, they may differ only in noise. An
 * undo restores only the databases, so a cache could turn every later run into a refusal, and the races would pass
 * without testing anything. If restarts make the request repeatable, each of its runs gets freshly started instances.
 */
import type { AppSession, Trial } from '../execution/app-session.ts';
import { NO_REDIRECT } from '../execution/response.ts';
import { ALONE, hasSucceeded } from '../observation/observation.ts';
import type { AppProfile } from '../profile/profile.ts';
import { compareEqualRuns, explainUnrepeated, repeatSerialRun } from './repeat.ts';

export interface RunsOfRequest {
  readonly runs: readonly Trial[];
  /** The request's first run in the survey, which no cache can have affected. It need not be among `runs`. */
  readonly veryFirstRun: Trial;
  /** Whether the caller has already compared `runs`, and has found them equal. */
  readonly isKnownToRepeat: boolean;
}

type Assessment = { readonly run: Trial } | { readonly obstacle: string };

export async function assessRequest(
  { runs, veryFirstRun, isKnownToRepeat }: RunsOfRequest,
  session: AppSession,
): Promise<Assessment> {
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
async function findRepeatableRun(runs: readonly Trial[], session: AppSession): Promise<Assessment> {
  const { profile } = session;
  const [name] = runs[0].requests;
  if (compareEqualRuns(runs, profile) === undefined) return { run: runs[0] };
  const precautions = { restarts: true, awaitsUnknownJobs: profile.data.hasBackground };
  const freshRun = await session.run([name], ALONE, precautions);
  const { difference } = await repeatSerialRun(session, freshRun, ALONE, precautions, {
    isCacheRuledOut: true,
  });
  if (difference !== undefined)
    return { obstacle: explainUnrepeated(session, `${name} does not repeat`, difference) };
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
  if (!hasSucceeded(laterRun)) return undefined;
  const laterTables = listChangedTables(laterRun, session.profile);
  // If requests go on writing after their responses, the first run may include such writes of other requests. It is
  // then enough that the later run writes anything.
  const hasLateWork = session.profile.data.lagsMs.size > 0;
  if (hasLateWork && laterTables.length > 0) return undefined;
  const firstTables = listChangedTables(veryFirstRun, session.profile);
  const skippedTable = firstTables.find((table) => !laterTables.includes(table));
  if (skippedTable === undefined) return undefined;
  const [name] = veryFirstRun.requests;
  return explainUnrepeated(session, `${name} wrote to \`${skippedTable}\` only the very first time`);
}

function listChangedTables(run: Trial, { noise }: AppProfile): string[] {
  const changesByTable = [...Map.groupBy(run.changes, ({ table }) => table)];
  return changesByTable.filter(([, changes]) => noise.hasEffect({ ...run, changes })).map(([table]) => table);
}

/**
 * Records the route to which the request redirects when it does its work, if all its successes agree on that. A form
 * that later redirects elsewhere, as back to `/cart`, then counts as refused.
 */
function learnSuccessRedirect(
  run: Trial,
  equalRuns: readonly Trial[],
  { data, bookkeeping }: AppProfile,
): void {
  const successes = [run, ...equalRuns].filter(hasSucceeded);
  const routes = [...new Set(successes.map(({ redirects }) => redirects[0]?.route ?? NO_REDIRECT))];
  if (routes.length === 1 && bookkeeping.hasEffect(run)) data.redirects.set(run.requests[0], routes[0]);
}
