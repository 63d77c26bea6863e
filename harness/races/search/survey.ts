/**
 * The survey runs each request alone several times before any race, to learn its noise and its late work.
 *
 * 1. The first passes, each of which runs every request once, are quick. They are enough for most applications.
 * 2. If they show unknown late work, or differ in more than noise, slow passes follow, which wait for late work.
 */
import type { AppSession, Trial } from '../execution/app-session.ts';
import { assessRequest } from './assess-request.ts';
import { compareEqualRuns } from './repeat.ts';
import { type Passes, discoverPolls, hasLateWrites, repeatFirstRuns, runPasses } from './survey-passes.ts';

/** Each request is in exactly one of the two maps, under its name. */
export interface Survey {
  /** A repeatable run of each request that can be tested. */
  readonly alone: Map<string, Trial>;
  /** Why each other request cannot be tested, as a sentence for the user. */
  readonly obstacles: Map<string, string>;
}

interface FirstPasses extends Passes {
  /** Whether the passes have already waited for the late work of every request. */
  readonly wereSlow: boolean;
}

/** For each request, in the order of the names: how its runs differ beyond noise, or undefined if they do not. */
type Differences = readonly (string | undefined)[];

/** @param firstRuns one run of each request alone, if the caller has already made these runs */
export async function surveyRequests(
  names: readonly string[],
  session: AppSession,
  showProgress: (line: string) => void,
  firstRuns?: readonly Trial[],
): Promise<Survey> {
  const first = await runFirstPasses(names, session, firstRuns);
  const differences = first.runsByRequest.map((runs) => compareEqualRuns(runs, session.profile));

  const isSlow = await needsSlowPasses(first, differences, session);
  if (isSlow) showProgress(`${explainSlowPasses(names, differences)}; trying again slowly`);
  const last = isSlow ? await runSlowPasses(names, first, differences, session) : first;

  const survey: Survey = { alone: new Map(), obstacles: new Map() };
  for (const [index, name] of names.entries()) {
    const runs = last.runsByRequest[index];
    const [veryFirstRun] = first.runsByRequest[index];
    const isKnownToRepeat = !isSlow && differences[index] === undefined;
    const assessment = await assessRequest({ runs, veryFirstRun, isKnownToRepeat }, session);
    if ('run' in assessment) survey.alone.set(name, assessment.run);
    else survey.obstacles.set(name, assessment.obstacle);
  }
  for (const name of names) session.profile.data.watchedRequests.add(name);
  return survey;
}

async function runFirstPasses(
  names: readonly string[],
  session: AppSession,
  firstRuns: readonly Trial[] | undefined,
): Promise<FirstPasses> {
  if (firstRuns !== undefined)
    return { ...(await repeatFirstRuns(names, firstRuns, session)), wereSlow: false };
  const { watchedRequests, hasBackground } = session.profile.data;
  // A recording has one request in many starting states, and it is enough to look for its late work once.
  const unwatched = names.filter((name) => !watchedRequests.has(name));
  // If the application is known to work in the background, quick runs would only have to be repeated.
  const slowNames = hasBackground ? unwatched : [];
  const passes = await runPasses(names, session, { slowNames, pauses: unwatched.length > 0 });
  return { ...passes, wereSlow: slowNames.length === names.length };
}

/** Looks for signs that the first passes have missed late work. That may take further runs. */
async function needsSlowPasses(
  first: FirstPasses,
  differences: Differences,
  session: AppSession,
): Promise<boolean> {
  const mayWorkLate = !first.wasSilent || (await hasLateWrites(first.runsByRequest, session));
  const hasNewPolls = await discoverPolls(first, session);
  // Even slow passes have not waited for a worker that was unknown then.
  if (hasNewPolls) return true;
  return !first.wereSlow && (mayWorkLate || hasDifference(differences));
}

async function runSlowPasses(
  names: readonly string[],
  first: Passes,
  differences: Differences,
  session: AppSession,
): Promise<Passes> {
  if (!first.wasSilent) session.profile.data.hasBackground = true;
  // A restart empties caches. It is avoided otherwise, because it also ends login sessions that are kept in memory.
  if (hasDifference(differences)) await session.restart();
  return runPasses(names, session, { slowNames: names, pauses: true });
}

function hasDifference(differences: Differences): boolean {
  return differences.some((difference) => difference !== undefined);
}

function explainSlowPasses(names: readonly string[], differences: Differences): string {
  for (const [index, difference] of differences.entries())
    if (difference !== undefined) return `${names[index]} does not repeat: ${difference}`;
  return 'the application may work in the background';
}
