/**
 * Decides which violations of the target's invariants a trial has caused. An invariant may count successes, as in
 * "there is one order for each `buy`", so it gets those that have built the starting state, followed by the trial's.
 */
import { type Violation, isOk } from '../observation/observation.ts';
import type { Invariants } from '../../invariants/races/check.ts';
import type { Response, Success } from './response.ts';
import type { TrialPlan } from './trial-plan.ts';

/** What is known about the data from which the trials start. */
export interface Baseline {
  /** The operations that have built the data. */
  readonly successes: readonly Success[];
  /** The invariants that are violated before any trial. */
  readonly violations: Violation[];
}

interface FinishedTrial {
  readonly plan: TrialPlan;
  readonly responses: readonly Response[];
  /** Whether a queue may still deliver an unfinished job again, so that the data is not final. */
  readonly awaitsRedelivery: boolean;
}

export async function findNewViolations(
  invariants: Invariants,
  baseline: Baseline,
  { plan: { fault, serialRuns = [] }, responses, awaitsRedelivery }: FinishedTrial,
): Promise<Violation[]> {
  const checkWith = (successes: readonly Success[]): Promise<Violation[]> =>
    invariants.check([...baseline.successes, ...successes], { isFinal: !awaitsRedelivery });
  const violations = await checkWith(responses.flatMap(({ successes }) => successes));
  const newViolations = violations.filter((violation) => !isAmong(baseline.violations, violation));

  // After a lost reply or a kill, a request that has failed may still have done its work. So a violation counts only
  // if it remains when the invariant is told of the successes of the undisturbed request.
  const mayHaveSucceeded = (fault === 'lose' || fault === 'kill') && !isOk(responses[0].outcome);
  if (newViolations.length === 0 || !mayHaveSucceeded) return newViolations;
  const violationsIfSucceeded = await checkWith(serialRuns.flatMap(({ successes }) => successes));
  return newViolations.filter((violation) => isAmong(violationsIfSucceeded, violation));
}

function isAmong(violations: readonly Violation[], { invariant }: Violation): boolean {
  return violations.some((violation) => violation.invariant === invariant);
}
