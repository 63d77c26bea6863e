/**
 * Checks that a serial run is repeatable. If two equal runs differ in more than noise, which the profile learns here,
 * the run cannot serve as a baseline for judging races.
 */
import type { AppSession, Precautions, Trial } from '../execution/app-session.ts';
import type { TrialPlan } from '../execution/trial-plan.ts';
import { describeDifference } from '../judge/repetition.ts';
import type { Observation } from '../observation/observation.ts';
import type { AppProfile } from '../profile/profile.ts';

export interface Repetition {
  /** Says how the runs differ beyond their noise. Undefined if the run is repeatable. */
  readonly difference: string | undefined;
  /** The last run that was made. */
  readonly run: Trial;
}

interface NoiseOptions {
  /** Whether each run had freshly started instances. A number that still differs is then random, and not cached. */
  readonly isCacheRuledOut?: boolean;
}

/** Teaches the profile the noise of equal runs. Returns how they differ beyond that, or undefined if they do not. */
export function compareEqualRuns(
  runs: readonly Observation[],
  profile: AppProfile,
  isCacheRuledOut = false,
): string | undefined {
  profile.learnEqualRuns(runs, isCacheRuledOut);
  return describeDifference(runs, profile);
}

/**
 * Repeats a serial run with other ids from the database's sequences, so that generated ids show as noise. If the two
 * runs differ beyond that, a third run with the ids of the first run can still explain a differing value in two ways:
 *
 * - The value is as in the first run again, so it follows from an id, as `INV-0007` does.
 * - The value differs again although no cache can be the cause, so it is random.
 *
 * @param plan the plan with which `firstRun` was made
 */
export async function repeatSerialRun(
  session: AppSession,
  firstRun: Trial,
  plan: TrialPlan,
  precautions: Precautions,
  { isCacheRuledOut = false }: NoiseOptions = {},
): Promise<Repetition> {
  const { profile } = session;
  const { requests, ids } = firstRun;
  const usesSequences = ids.length > 0;
  const secondRun = await session.run(requests, { ...plan, skips: ids }, precautions);
  const difference = compareEqualRuns([firstRun, secondRun], profile);
  const canThirdRunExplain = usesSequences || isCacheRuledOut;
  if (difference === undefined || !canThirdRunExplain) return { difference, run: secondRun };

  const thirdRun = await session.run(requests, plan, precautions);
  const unexplained = compareEqualRuns([firstRun, secondRun, thirdRun], profile, isCacheRuledOut);
  if (unexplained === undefined || !usesSequences) return { difference: unexplained, run: thirdRun };
  // Other ids can also break a run: `pay` may name order 7, which `buy` creates only if no ids are skipped. It is
  // therefore enough if the two runs with the same ids agree.
  const repeatsWithSameIds = compareEqualRuns([firstRun, thirdRun], profile) === undefined;
  return { difference: repeatsWithSameIds ? undefined : unexplained, run: thirdRun };
}

export const UNREPEATABLE_RUN_CAUSES =
  'The usual causes are background work, and files or other stores that splitbrain cannot take back';

/** Completes a `subject` such as "pay does not repeat" with the usual causes of different results in equal runs. */
export function explainUnrepeated({ isInTests }: AppSession, subject: string, difference?: string): string {
  const detail = difference === undefined ? '' : `: ${difference}`;
  return isInTests
    ? `${subject}${detail}. The usual causes are a cache, a rate limit, and a mock that responds only once`
    : `${subject}, even after a restart${detail}. ${UNREPEATABLE_RUN_CAUSES}`;
}
