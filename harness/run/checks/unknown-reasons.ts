/**
 * A run in which no check has failed may still have shown too little to pass. Each function here tests one such rule
 * for verdicts.ts, and returns the reason for the verdict `unknown`: a clause without a full stop, which becomes part
 * of the run's summary. Undefined means that the run meets the rule.
 */
import { type Environment, describeVariables } from '../../base/environment.ts';
import { formatList } from '../../base/words.ts';
import { type History, isClient } from '../../history/operation.ts';
import { isRead } from '../../history/reads.ts';
import { PROGRESS } from '../../history/progress.ts';
import { RECOVERY } from '../../history/recovery.ts';
import { INVARIANTS } from '../../history/external/background.ts';
import { findRunTraits } from '../../history/external/run-traits.ts';
import { formatDuration, NANOS_PER_MS } from '../../base/time.ts';
import { collectCheckers } from './checkers.ts';
import { NO_DATABASE, NONE_SUCCEEDED, lacksSuccess } from './claims.ts';
import { Checklist } from './checklist.ts';
import { describeMissing } from './missing-requirements.ts';
import { type Requirement, listRunRequirements } from './requirements.ts';
import {
  type CheckResult,
  type ClaimResult,
  type FaultRecord,
  type Shown,
  type TestPlan,
  decides,
} from '../../store/results.ts';
import type { Evidence } from './recorded-run.ts';

/** Says what the plan requires and the run has not shown, with the remedy. Undefined if nothing is missing. */
export function describeUnmetRequirements(plan: TestPlan, runEvidence: Shown): string | undefined {
  // By default a checklist counts only complete runs, but whether this run is complete depends on this very answer.
  const noPreconditions: Requirement[] = [];
  const { missing } = new Checklist(listRunRequirements(plan), noPreconditions).add(runEvidence);
  if (missing.length === 0) return undefined;
  const remedy =
    plan.scheduleFile === undefined
      ? 'raise --time-limit, or name other faults in --nemesis'
      : `change the faults in ${plan.scheduleFile}`;
  return describeMissing(missing, remedy);
}

/**
 * Says why the run tested nothing. A pass needs both of these:
 *
 * - a tested claim that the target makes under the run's faults, unless the target has no claims;
 * - a deciding check of the target or its workload, unless neither has checkers. The standard checkers are not enough,
 *   because they only show that the nodes were alive, unless other runs of the command check the responses.
 *
 * A search for races has neither claims nor a workload, and only needs the check that reports its findings.
 */
export function explainNothingTested(
  { plan, checks, target }: Evidence,
  claims: readonly ClaimResult[],
): string | undefined {
  const { search } = findRunTraits(plan);
  if (search !== undefined) return checks.length > 0 ? undefined : search.words.noReport;
  const workload = target.workloads.find(({ name }) => name === plan.workload);
  const targetCheckerNames = collectCheckers(target, workload ?? { checkers: [] }).map(({ name }) => name);
  const testedClaims = claims.filter(({ untested }) => !untested);
  const hasTestedClaim = claims.length === 0 || testedClaims.some(({ claimed }) => claimed === 'yes');
  const targetChecks = checks.filter(({ checker }) => targetCheckerNames.includes(checker));
  const hasDecidingCheck =
    targetCheckerNames.length === 0 ||
    plan.testsOnlyNodes === true ||
    targetChecks.some(({ checker }) => decides(checker, claims));
  if (hasTestedClaim && hasDecidingCheck) return undefined;

  // The possible causes follow, the most helpful first.
  if (claims.some(lacksSuccess)) return `${NONE_SUCCEEDED}, so no claim was tested`;
  const lack = hasTestedClaim
    ? "no check of the system's responses counts for the verdict"
    : 'no claim was tested';
  if (testedClaims.some(({ claimed }) => claimed === 'no')) {
    const reason = `the target makes ${hasTestedClaim ? 'no such claim' : 'none'} under the faults ${plan.nemesis}`;
    return `${lack}, because ${reason} (--claims all checks them anyway)`;
  }
  // The checker `invariants` reads databases, and a node program has none.
  const checksDatabaseOfProgram = target.system === undefined && targetCheckerNames.includes(INVARIANTS);
  if (checksDatabaseOfProgram && targetChecks.length === 0) return `${lack}: ${NO_DATABASE}`;
  const untestedClaim = claims.find(({ why }) => why !== undefined);
  if (untestedClaim === undefined) return `${lack}, because none of them applies to this history`;
  return `${lack}; "${untestedClaim.property}": ${untestedClaim.why}`;
}

/** Without an acknowledged write, every read of the initial state is right, and no fault has anything to lose. */
export function explainNoWrite({ plan, target, history }: Evidence): string | undefined {
  if (!findRunTraits(plan).hasClients) return undefined;
  const isWrite = (entry: History[number]): boolean => isClient(entry) && !isRead(entry);
  if (history.some((entry) => entry.type === 'ok' && isWrite(entry))) return undefined;
  if (history.some(isWrite)) return 'no write was acknowledged, so there was nothing to lose; see the errors';
  // A repro lists its operations, and its bug may need no write. A workload may have none either.
  const { operations = {} } = target.workloads.find(({ name }) => name === plan.workload) ?? {};
  const hasWrites = Object.keys(operations).some((f) => !isRead({ f, value: null }));
  if (!hasWrites || plan.operations !== undefined) return undefined;
  return "no write was sent, so there was nothing to lose; raise --time-limit, or check the workload's generator";
}

/** Turns a caveat into a reason. Each caveat begins with an ordinary word, and not with a name. */
export function toClause(caveat: string): string {
  return caveat.charAt(0).toLowerCase() + caveat.slice(1).replace(/\.$/, '');
}

/** A target that does not claim to recover violates no claim by staying down, but it does not pass either. */
export function explainNoRecovery(
  checks: readonly CheckResult[],
  claims: readonly ClaimResult[],
): string | undefined {
  if (decides(RECOVERY, claims)) return undefined;
  const hasFailed = checks.some(({ checker, valid }) => checker === RECOVERY && valid === false);
  if (!hasFailed) return undefined;
  return 'the system did not recover, which it does not claim to do under these faults';
}

/** An unconfirmed fault may have done nothing, and a fault whose healing is unconfirmed may have gone on. */
export function describeUnconfirmedFaults(faults: readonly FaultRecord[]): string[] {
  return faults.flatMap(({ family, kind, start, end, confirmed, masked, evidence, healed, healEvidence }) => {
    const fault = `the fault ${family}:${kind} at ${formatDuration(start / NANOS_PER_MS)}`;
    // A fault is `masked` if other faults have left no node that could observe it. The fault that the progress check
    // injects is judged by that check.
    const needsConfirmation = masked !== true && family !== PROGRESS;
    if (needsConfirmation && !confirmed)
      return [`${fault} was injected, but no probe confirmed that it took effect: ${evidence}`];
    if (end !== undefined && !healed)
      return [`${fault} was healed, but no probe confirmed that its effect ended: ${healEvidence}`];
    return [];
  });
}

export function explainOtherEnvironment(original: Environment): string {
  return `the original run had ${formatList(describeVariables(original))}, and a replay with other values cannot pass`;
}

export const OUTDATED_REPRO =
  "the repro predates splitbrain's engine, so its bug may be there although it did not show";
