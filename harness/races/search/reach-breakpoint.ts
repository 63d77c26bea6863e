/** A trial that has missed its breakpoint has tested nothing, so it is tried up to two more times. */
import type { AppSession, Precautions, Trial } from '../execution/app-session.ts';
import type { TrialPlan } from '../execution/trial-plan.ts';

/** Returns the last try, which may still have missed the breakpoint. */
export async function runToBreakpoint(
  session: AppSession,
  requests: readonly string[],
  plan: TrialPlan,
  precautions: Precautions = {},
): Promise<Trial> {
  const firstTry = await session.run(requests, plan, precautions);
  // A cache may spare the request a read, so a missed read is not worth another try.
  if (firstTry.breakpointResult !== 'missed' || plan.breakpoint?.isRead === true) return firstTry;

  // The first try may have met a pooled connection that an earlier fault has broken.
  const secondTry = await session.run(requests, plan, { ...precautions, awaitsSlowJobs: true });
  // If the request still fails before its fault, an earlier fault has probably damaged the instance.
  const hasFailedEarly = secondTry.breakpointResult === 'missed' && secondTry.outcomes[0].type === 'failed';
  const needsRestart = hasFailedEarly && plan.fault !== undefined;
  return needsRestart ? session.run(requests, plan, { awaitsSlowJobs: true, restarts: true }) : secondTry;
}
