/** Makes runs again: serial runs to learn their noise, and disturbed runs until they reach their breakpoint. */
import type { AppSession, Precautions, Trial } from '../execution/app-session.ts';
import type { TrialPlan } from '../execution/trial-runner.ts';
import { describeDifference } from '../judge/repetition.ts';
import type { Observation } from '../observation/observation.ts';
import type { AppProfile } from '../profile/profile.ts';

interface Repetition {
  /** How the runs differ beyond their noise. Absent if they repeat. */
  readonly difference: string | undefined;
  /** The last of the further runs. */
  readonly run: Trial;
}

/** Learns the noise of equal runs, and returns how they differ beyond it. */
export function compareEqualRuns(
  runs: readonly Observation[],
  profile: AppProfile,
  isCacheRuledOut = false,
): string | undefined {
  profile.learnEqualRuns(runs, isCacheRuledOut);
  return describeDifference(runs, profile);
}

/**
 * Makes a serial run again. A third run, with the ids of the first, is only needed to explain a difference.
 *
 * @param isCacheRuledOut whether each run has instances that have just started. A number that differs then is random.
 */
export async function repeat(
  session: AppSession,
  first: Trial,
  plan: TrialPlan,
  precautions: Precautions,
  isCacheRuledOut = false,
): Promise<Repetition> {
  const { profile } = session;
  const hasIds = first.ids.length > 0;
  const second = await session.run(first.requests, { ...plan, skips: first.ids }, precautions);
  const difference = compareEqualRuns([first, second], profile);
  const mayBeNoise = hasIds || isCacheRuledOut;
  if (difference === undefined || !mayBeNoise) return { difference, run: second };
  const third = await session.run(first.requests, plan, precautions);
  const left = compareEqualRuns([first, second, third], profile, isCacheRuledOut);
  if (left === undefined || !hasIds) return { difference: left, run: third };
  // A request may name the id that the request before it gets.
  return {
    difference: compareEqualRuns([first, third], profile) === undefined ? undefined : left,
    run: third,
  };
}

/** An earlier fault may have left a pool with a broken connection, or an instance that only a restart repairs. */
export async function runToBreakpoint(
  session: AppSession,
  requests: readonly string[],
  plan: TrialPlan,
  precautions: Precautions = {},
): Promise<Trial> {
  const first = await session.run(requests, plan, precautions);
  if (first.hold !== 'missed' || plan.breakpoint?.isRead === true) return first;
  const second = await session.run(requests, plan, { ...precautions, isCareful: true });
  const isDown = second.hold === 'missed' && plan.fault !== undefined && second.outcomes[0].type === 'failed';
  return isDown ? session.run(requests, plan, { isCareful: true, restarts: true }) : second;
}
