/**
 * A target's claim covers only some fault types, but an uncovered fault excuses only the violations that follow it.
 * Suppose that a target claims "linearizable under partitions", and that a run has a partition at 2 s and a clock fault
 * at 10 s. A stale read at 5 s still breaks the claim. So every checker runs through `checkUnderClaims`, which also
 * checks the part of the run before the first uncovered fault.
 *
 * Only a check of that part proves that the violation was complete by then. The times of the operations that a problem
 * names do not, and a checker may name only a later violation. The proof needs a *prefix-closed* checker: one whose
 * violations cannot be undone by later events. Any other checker may miss something that was about to happen. If no
 * uncovered fault began at all, the part is the whole run, which any checker can judge.
 */
import { NANOS_PER_MS, formatDuration } from '../../base/time.ts';
import type { Checker, LogEntry } from '../../history/checker.ts';
import { faultSpans } from '../../history/faults.ts';
import { type CheckResult, type FaultRecord, type TestPlan, listClaimsOn } from '../../store/results.ts';
import type { Claim } from '../target/claim.ts';
import { listFamilyNames } from '../script/nemesis-spec.ts';
import { isClaimed, isViolated } from './claims.ts';
import { isPrefixClosed } from './online-checks.ts';
import type { RecordedRun } from './recorded-run.ts';
import { isSimulator } from '../../base/simulators.ts';

type FaultStart = Pick<FaultRecord, 'family' | 'start'>;

/** A claim that does not cover all fault types of the run's plan. */
interface LimitedClaim {
  readonly claim: Claim;
  /** The first fault that the claim does not cover. It excuses later violations. Undefined if no such fault began. */
  readonly excuse: FaultStart | undefined;
}

/** The start of a fault that is active before the test begins, so that no part of the run precedes it. */
const BEFORE_THE_TEST = -Infinity;
/** How far a log's times may lag behind the history's: the simulator only rounds, but a container has its own clock. */
const LOG_LAG_MS = { simulated: 1, real: 250 };

/**
 * Returns the checker's result for the run. Its field `brokenEarly` names the claims that do not cover all of the run's
 * faults, but were violated before the first uncovered fault began.
 *
 * @param check runs the checker on the run, or on a part of it
 */
export async function checkUnderClaims(
  checker: Checker,
  claims: readonly Claim[],
  run: RecordedRun,
  check: (part: RecordedRun) => Promise<CheckResult>,
): Promise<CheckResult> {
  const { plan } = run;
  if (plan === undefined) return check(run);
  const relevantClaims = listClaimsOn(checker.name, claims);
  const plannedFamilies = listFamilyNames(plan.nemesis);
  const excusableClaims = relevantClaims.filter((claim) => !isClaimed(claim, plannedFamilies, plan.claims));
  if (excusableClaims.length === 0) return check(run);

  const faultStarts = listFaultStarts(plan, run);
  const limitedClaims = excusableClaims.map((claim) => ({
    claim,
    excuse: faultStarts.find(({ family }) => !isClaimed(claim, [family])),
  }));
  const isExcuse = (fault: FaultStart): boolean =>
    fault.start > BEFORE_THE_TEST && limitedClaims.some(({ excuse }) => excuse === fault);
  const endsOfParts = isPrefixClosed(checker) ? faultStarts.filter(isExcuse) : [];

  // The parts are checked first, because a check of the whole run may use up the time.
  for (const fault of endsOfParts) {
    const part = cutRunBefore(fault.start, run, plan);
    if (checker.applies?.(part.history, part.logs, run.watched) === false) continue;
    const partResult = await check(part);
    const brokenEarly = listBrokenClaims(checker, limitedClaims, partResult, fault.start);
    if (brokenEarly.length === 0) continue;
    // Later violations count too if another claim of this checker covers all faults of the run.
    const hasCoveringClaim = excusableClaims.length < relevantClaims.length;
    const fullResult = hasCoveringClaim ? await check(run) : undefined;
    const result = fullResult?.valid === false ? fullResult : partResult;
    const notes = [...(result.notes ?? []), describeEarlyViolation(brokenEarly[0], fault)];
    return { ...result, brokenEarly, notes };
  }

  // The whole run can still break a claim whose uncovered faults were planned, but never began.
  const fullResult = await check(run);
  const brokenEarly = listBrokenClaims(checker, limitedClaims, fullResult, Infinity);
  return brokenEarly.length === 0 ? fullResult : { ...fullResult, brokenEarly };
}

/** Returns the names of the claims that a check of the run until `endNs` has broken, and that no fault excuses. */
function listBrokenClaims(
  checker: Checker,
  limitedClaims: readonly LimitedClaim[],
  result: CheckResult,
  endNs: number,
): string[] {
  if (result.valid !== false) return [];
  return limitedClaims.flatMap(({ claim, excuse }) => {
    if (excuse !== undefined && excuse.start < endNs) return [];
    // A standard checker that no claim names, such as `assertions`, counts under the claims of other checkers
    // (`listClaimsOn`). Such a claim's `violatedBy` is about the other checker, so any failure breaks the claim.
    const isClaimOfOtherChecker = claim.checker !== checker.name;
    return isClaimOfOtherChecker || isViolated(claim, result) ? claim.property : [];
  });
}

/**
 * Returns the planned faults that began, the earliest first. A fault that no probe has confirmed counts, because it may
 * still have had an effect. Both the history and the fault records are read, because a run that was killed may lack the
 * end of either.
 */
function listFaultStarts(plan: TestPlan, { history, faults = [] }: RecordedRun): FaultStart[] {
  const { startTrouble, habits } = plan;
  // A search can disturb the statements during an application's start, and make clients impatient or slow. Those count
  // as faults of the families `statements` and `clients`, although they are not in the schedule.
  const disturbsClients = habits?.impatience !== undefined || (habits?.crowd?.slowMs ?? 0) > 0;
  const unscheduled: FaultStart[] = [];
  if (startTrouble) unscheduled.push({ family: 'statements', start: BEFORE_THE_TEST });
  if (disturbsClients) unscheduled.push({ family: 'clients', start: BEFORE_THE_TEST });
  const plannedFamilies = listFamilyNames(plan.nemesis);
  return [...unscheduled, ...faultSpans(history), ...faults]
    .filter(({ family }) => plannedFamilies.includes(family))
    .sort((a, b) => a.start - b.start);
}

/** Returns the history and the logs before `endNs`. Each log ends at its last entry that is certain to be earlier. */
function cutRunBefore(endNs: number, run: RecordedRun, plan: TestPlan): RecordedRun {
  const { history, logs, startedMs } = run;
  const lagMs = isSimulator(plan.runtime) ? LOG_LAG_MS.simulated : LOG_LAG_MS.real;
  // Without `startedMs`, the logs cannot be aligned with the history, and no entry is certain to be earlier.
  const endMs = startedMs === undefined ? -Infinity : startedMs + endNs / NANOS_PER_MS - lagMs;
  // An entry's `time` is by the node's clock, which clock faults change. A failed assertion also has a `trueTime`.
  const areClocksRight = !listFamilyNames(plan.nemesis).includes('clock');
  const isEarlier = ({ time, trueTime }: LogEntry): boolean =>
    typeof trueTime === 'number' ? trueTime < endMs : areClocksRight && time < endMs;
  const firstLaterIndex = history.findIndex(({ time }) => time >= endNs);
  const earlierHistory = firstLaterIndex === -1 ? history : history.slice(0, firstLaterIndex);
  const earlierLogs = Object.fromEntries(
    Object.entries(logs).map(([node, log]) => [node, log.slice(0, log.findLastIndex(isEarlier) + 1)]),
  );
  return { ...run, history: earlierHistory, logs: earlierLogs };
}

function describeEarlyViolation(property: string, { family, start }: FaultStart): string {
  return (
    `The fault ${family} does not excuse the violation of "${property}", which was complete before that fault ` +
    `began at ${formatDuration(start / NANOS_PER_MS)}.`
  );
}
