/**
 * Runs a run's checkers in the calling thread. That is cheaper than `checkRun` (check-run.ts), which starts a process,
 * but nothing can stop a checker that hangs. Simulations in memory check this way, and so does a stored run whose
 * checkers are known to be quick.
 */
import type { Checker } from '../../history/checker.ts';
import { pickTargetContext } from './checkers.ts';
import type { Target } from '../target/target.ts';
import type { RunRecord } from '../../store/reporter.ts';
import type { CheckResult } from '../../store/results.ts';
import type { CheckRequest } from './check-run.ts';
import { filterApplicable, runChecker } from './run-checker.ts';
import { type RunPart, checkUnderClaims } from './early-violations.ts';
import { checkBeyondKnownFailures } from './known-failures.ts';

type RunToCheck = Pick<RunRecord, 'plan' | 'history' | 'logs'> &
  Pick<CheckRequest, 'faults' | 'startedMs' | 'watched' | 'misreports'>;

/**
 * Returns the result of every checker that applies, in order.
 *
 * @param run its logs must have passed through `downgradeExpectedErrors`
 * @param timeoutMs the time that each checker is asked to keep to
 */
export async function checkInThisThread(
  run: RunToCheck,
  target: Target,
  checkers: readonly Checker[],
  timeoutMs: number,
): Promise<CheckResult[]> {
  const { plan, history, logs, faults, startedMs, watched, misreports } = run;
  const context = { startedMs, watched, misreports, timeoutMs, ...pickTargetContext(target, plan.variant) };
  const checks: CheckResult[] = [];
  for (const checker of filterApplicable(checkers, history, logs, watched)) {
    const checkPart = (part: RunPart): Promise<CheckResult> =>
      checkBeyondKnownFailures(
        checker,
        { history: part.history, faults, known: plan.known },
        timeoutMs,
        (entries) => runChecker(checker, entries, { ...context, logs: part.logs }),
      );
    checks.push(await checkUnderClaims(checker, target.claims, run, checkPart));
  }
  return checks;
}
