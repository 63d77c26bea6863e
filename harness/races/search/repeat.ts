/**
 * The two reasons for which the search runs the same requests again from the same data:
 *
 * - A *serial run*, in which nothing overlaps, is repeated to learn its *noise*: the values that differ each time, such
 *   as ids and timestamps. Any other difference means that the run cannot serve as a baseline.
 * - A run with a *breakpoint*, the statement at which a request is to be held or to meet a fault, is retried if that
 *   statement did not come.
 */
import type { AppSession, Precautions, Trial } from '../execution/app-session.ts';
import type { TrialPlan } from '../execution/trial-plan.ts';
import { describeDifference } from '../judge/repetition.ts';
import type { Observation } from '../observation/observation.ts';
import type { AppProfile } from '../profile/profile.ts';

interface Repetition {
  /** Says how the runs differ beyond their noise. Undefined if the run is repeatable. */
  readonly difference: string | undefined;
  /** The last run that was made. */
  readonly run: Trial;
}

interface NoiseOptions {
  /** Whether each run had freshly started instances. A number that still differs is then random, and not cached. */
  readonly isCacheRuledOut?: boolean;
}

/**
 * Teaches the profile the noise of equal runs. Returns how the runs differ beyond that, or undefined if they do not.
 *
 * @param isCacheRuledOut see `NoiseOptions`
 */
export function compareEqualRuns(
  runs: readonly Observation[],
  profile: AppProfile,
  isCacheRuledOut = false,
): string | undefined {
  profile.learnEqualRuns(runs, isCacheRuledOut);
  return describeDifference(runs, profile);
}

/**
 * Repeats a serial run with other ids from the database's sequences. If the runs differ, a third run with the ids of
 * the first run shows whether the differing values just follow from the ids.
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
  const mayBeNoise = usesSequences || isCacheRuledOut;
  if (difference === undefined || !mayBeNoise) return { difference, run: secondRun };

  const thirdRun = await session.run(requests, plan, precautions);
  const unexplained = compareEqualRuns([firstRun, secondRun, thirdRun], profile, isCacheRuledOut);
  if (unexplained === undefined || !usesSequences) return { difference: unexplained, run: thirdRun };
  // A request may send the very id that the request before it creates, and then works only if no ids are skipped.
  const repeatsWithSameIds = compareEqualRuns([firstRun, thirdRun], profile) === undefined;
  return { difference: repeatsWithSameIds ? undefined : unexplained, run: thirdRun };
}

/**
 * Runs the plan, and retries if the request has not reached the breakpoint. An earlier fault may have left a broken
 * connection in a pool, or an instance that only a restart repairs. The last try may still have missed the breakpoint.
 */
export async function runToBreakpoint(
  session: AppSession,
  requests: readonly string[],
  plan: TrialPlan,
  precautions: Precautions = {},
): Promise<Trial> {
  const firstTry = await session.run(requests, plan, precautions);
  // A cache may spare the request a read, so a missed read is not worth another try.
  if (firstTry.hold !== 'missed' || plan.breakpoint?.isRead === true) return firstTry;
  const secondTry = await session.run(requests, plan, { ...precautions, isCareful: true });
  const hasFailedEarly = secondTry.hold === 'missed' && secondTry.outcomes[0].type === 'failed';
  const needsRestart = hasFailedEarly && plan.fault !== undefined;
  return needsRestart ? session.run(requests, plan, { isCareful: true, restarts: true }) : secondTry;
}
