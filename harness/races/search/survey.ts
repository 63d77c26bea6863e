/**
 * The *survey* runs each request alone several times before any race, for state-search.ts. It learns the request's
 * *noise*, the values that differ in every run, and its *late work*, the statements that come after its response.
 *
 * 1. The first *passes*, each of which runs every request once, are quick. They are enough for most applications.
 * 2. If they show unknown late work, or runs that differ in more than noise, *patient* passes follow. These wait for
 *    late work after each request.
 * 3. The last passes decide for each request whether it can be tested (assess-request.ts).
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
  readonly werePatient: boolean;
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

  const needsPatience = await needsPatientPasses(first, differences, session);
  if (needsPatience) showProgress(`${explainPatience(names, differences)}; trying again slowly`);
  const last = needsPatience ? await runPatientPasses(names, first, differences, session) : first;

  const survey: Survey = { alone: new Map(), obstacles: new Map() };
  for (const [index, name] of names.entries()) {
    const runs = last.runsByRequest[index];
    const [veryFirstRun] = first.runsByRequest[index];
    const isKnownToRepeat = !needsPatience && differences[index] === undefined;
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
    return { ...(await repeatFirstRuns(names, firstRuns, session)), werePatient: false };
  const { watchedRequests, hasBackground } = session.profile.data;
  // A recording has one request in many starting states, and it is enough to look for its late work once.
  const unwatched = names.filter((name) => !watchedRequests.has(name));
  // If the application is known to work in the background, quick runs would only have to be repeated.
  const patientNames = hasBackground ? unwatched : [];
  const passes = await runPasses(names, session, { patientNames, pauses: unwatched.length > 0 });
  return { ...passes, werePatient: patientNames.length === names.length };
}

/** Looks for signs that the first passes have missed late work. That may take further runs. */
async function needsPatientPasses(
  first: FirstPasses,
  differences: Differences,
  session: AppSession,
): Promise<boolean> {
  const mayWorkLate = !first.wasSilent || (await hasLateWrites(first.runsByRequest, session));
  const hasNewPolls = await discoverPolls(first, session);
  // Even patient passes have not waited for a worker that was unknown then.
  if (hasNewPolls) return true;
  return !first.werePatient && (mayWorkLate || hasDifference(differences));
}

async function runPatientPasses(
  names: readonly string[],
  first: Passes,
  differences: Differences,
  session: AppSession,
): Promise<Passes> {
  if (!first.wasSilent) session.profile.data.hasBackground = true;
  // A restart empties caches. It is avoided otherwise, because it also ends login sessions that are kept in memory.
  if (hasDifference(differences)) await session.restart();
  return runPasses(names, session, { patientNames: names, pauses: true });
}

function hasDifference(differences: Differences): boolean {
  return differences.some((difference) => difference !== undefined);
}

function explainPatience(names: readonly string[], differences: Differences): string {
  for (const [index, difference] of differences.entries())
    if (difference !== undefined) return `${names[index]} does not repeat: ${difference}`;
  return 'the application may work in the background';
}
