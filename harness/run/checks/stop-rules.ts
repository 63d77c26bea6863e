/**
 * Decides which failures end a run early. Stopping saves time, but gives up the rest of the run. So a failure stops a
 * run only if it will also decide the run's verdict, which depends on the target's claims.
 */
import { ASSERTIONS } from '../../history/assertions.ts';
import type { Checker } from '../../history/checker.ts';
import { EXITED, UNCAUGHT } from '../../history/external/background.ts';
import { findCrashChecker } from '../../history/external/crashes.ts';
import { LEADER_TERMS } from '../../history/terms.ts';
import { collectCheckers } from './checkers.ts';
import { isClaimed } from './claims.ts';
import { listFamilyNames } from '../script/nemesis-spec.ts';
import { decides, type TestPlan } from '../../store/results.ts';
import type { Target } from '../target/target.ts';
import type { Workload } from '../target/workload.ts';

/**
 * The checkers that may stop a run even if no claim names them. Assertions and terms are part of all claims.
 * After a crash, a node is missing from the rest of the run, which then tests little.
 */
const URGENT_CHECKERS = [ASSERTIONS, LEADER_TERMS, findCrashChecker(UNCAUGHT), findCrashChecker(EXITED)];

type ClaimsPlan = Pick<TestPlan, 'nemesis' | 'claims'>;

/** Returns the checkers of the workload and the target whose first violation should end this run. */
export function selectStoppingCheckers(
  target: Pick<Target, 'checkers' | 'claims'>,
  workload: Pick<Workload, 'checkers'>,
  plan: ClaimsPlan,
): Checker[] {
  return collectCheckers(target, workload).filter(({ name }) => mayStopRun(name, target.claims, plan));
}

/**
 * Whether a violation that this checker finds may end the run. It may not in two cases:
 *
 * - The checker does not count for the run's verdict, because its claims do not cover the run's faults.
 * - The target makes claims in this run, and none of them names the checker. Those claims matter more, and need the
 *   rest of the run, such as its final reads. `URGENT_CHECKERS` are exempt from this rule.
 */
function mayStopRun(checker: string, claims: Target['claims'], plan: ClaimsPlan): boolean {
  const families = listFamilyNames(plan.nemesis);
  const claimResults = claims.map((claim) => ({
    checker: claim.checker,
    claimed: isClaimed(claim, families, plan.claims) ? ('yes' as const) : ('no' as const),
  }));
  if (!decides(checker, claimResults)) return false;
  if (URGENT_CHECKERS.includes(checker)) return true;
  const activeClaims = claimResults.filter(({ claimed }) => claimed === 'yes');
  return activeClaims.length === 0 || activeClaims.some((claim) => claim.checker === checker);
}

/**
 * Whether a failure that the harness itself notices during the run, such as a broken invariant, ends the run.
 *
 * @param checker the checker that will report the failure
 * @param failureName the failure's name, if the caller knows it already
 */
export function stopsAtFailure(
  checker: string,
  { claims, variants }: Pick<Target, 'claims' | 'variants'>,
  plan: Pick<TestPlan, 'nemesis' | 'claims' | 'variant' | 'known' | 'keepsGoing' | 'failFast'>,
  failureName?: string,
): boolean {
  const { known, keepsGoing, failFast } = plan;
  // A run with known failures goes on, because this failure may be one of them, and a new failure may follow.
  const goesPastFailures = known !== undefined || keepsGoing === true;
  // `--fail-fast` still stops such a run, but only at a failure whose name shows that it is not a known one.
  const isCertainlyNew = failureName !== undefined && !known?.some((name) => name.startsWith(failureName));
  const mustStop = failFast === true && isCertainlyNew;
  if (goesPastFailures && !mustStop) return false;
  // A variant with a deliberate bug names in `caughtBy` the checker that should find it. No other may end its run.
  const intendedChecker = variants?.[plan.variant ?? '']?.caughtBy ?? checker;
  return intendedChecker === checker && mayStopRun(checker, claims, plan);
}
