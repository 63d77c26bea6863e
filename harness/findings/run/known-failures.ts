/**
 * Keeps a known failure from hiding a new one in the same run. Every checker runs through `checkBeyondKnownFailures`,
 * which does three things:
 *
 * - It marks a wrong read that follows a crash of its node, which gives the failure another name. So a known stale read
 *   from a lagging replica does not cover a node that loses data (blamed-reads.ts).
 * - A checker may stop at its first violation. If that violation is known, the checker runs again without it.
 * - It puts new problems first, so that reports and shrinking are about them.
 */
import type { Checker, Problem } from '../../history/checker.ts';
import { failureName } from '../../history/failure-name.ts';
import { isKnownFailure } from '../finding.ts';
import type { History } from '../../history/operation.ts';
import {
  type CheckResult,
  type FaultRecord,
  confirmedKinds,
  nameFailuresOfCheck,
} from '../../store/results.ts';
import { isPrefixClosed } from '../../run/checks/online-checks.ts';
import { BlamedReads } from './blamed-reads.ts';
import type { RecordedRun } from '../../run/checks/recorded-run.ts';

// A run may have thousands of known violations. These two limits trade the chance of finding a new violation behind
// them against the time of the other checkers.
const RECHECKS_MAX = 24;
const RECHECK_TIME_SHARE = 0.25;

/**
 * Runs a check. As long as the check finds only known failures, runs it again without the reads that they blame.
 * Returns the first result, with any new problems ahead of the known ones.
 *
 * @param timeoutMs the time limit of the check
 * @param check runs the checker on a history
 */
export async function checkBeyondKnownFailures(
  checker: Checker,
  { history, faults = [], plan }: RecordedRun,
  timeoutMs: number,
  check: (history: History) => Promise<CheckResult>,
): Promise<CheckResult> {
  const recheckDeadlineMs = performance.now() + timeoutMs * RECHECK_TIME_SHARE;
  const result = await check(history);
  if (result.valid !== false) return result;
  const reads = new BlamedReads(history, faults);
  const faultKinds = confirmedKinds(faults);
  const isKnown = (problem: Problem): boolean =>
    isKnownFailure(plan?.known ?? [], failureName(checker.name, problem), faultKinds);

  const firstProblems = result.problems.map((problem) => reads.markIfAfterCrash(problem));
  let latestProblems = firstProblems;
  // Only a prefix-closed checker can judge a history with fewer reads. Another may fail because a read is missing.
  const rechecksMax = isPrefixClosed(checker) ? RECHECKS_MAX : 0;
  for (let recheck = 0; recheck < rechecksMax && latestProblems.every(isKnown); recheck++) {
    if (performance.now() >= recheckDeadlineMs) break;
    const reducedHistory = reads.discardBlamedReads(latestProblems);
    if (reducedHistory === undefined) break;
    const recheckResult = await check(reducedHistory);
    if (recheckResult.valid !== false) break;
    latestProblems = recheckResult.problems.map((problem) => reads.markIfAfterCrash(problem));
  }

  // The loop has ended at the first check with new problems, if there was any.
  const newProblems = latestProblems.filter((problem) => !isKnown(problem));
  // The checker's summary describes its first problem. If that problem is known, a new problem gives the summary.
  const isSummaryAboutKnown = firstProblems.length > 0 && isKnown(firstProblems[0]);
  const newSummary = isSummaryAboutKnown ? newProblems.at(0)?.sentence : undefined;
  const problems = [...newProblems, ...firstProblems.filter(isKnown)];
  return { ...result, summary: newSummary ?? result.summary, problems };
}

export function hasOnlyKnownFailures(
  check: CheckResult,
  known: readonly string[] = [],
  faults: readonly FaultRecord[] = [],
): boolean {
  const faultKinds = confirmedKinds(faults);
  return (
    check.valid === false &&
    nameFailuresOfCheck(check).every((name) => isKnownFailure(known, name, faultKinds))
  );
}
