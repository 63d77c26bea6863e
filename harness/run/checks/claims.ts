/**
 * Gives each claim of a target its verdict, from the results of the checkers. That takes three questions:
 *
 * - Does the target make the claim in this run? Not if the run has a fault type that the claim does not cover.
 * - Was the claim tested? Only if its checker ran, some operation succeeded, and each of its *needs* (events such as "a
 *   shard has moved") occurred. An untested claim is reported with the reason, so that a pass shows what is left open.
 * - Has the claim met the faults that the plan requires for it? If not, its verdict is `unknown`.
 */
import { describeThrown } from '../../base/mistake.ts';
import { formatList } from '../../base/words.ts';
import { ASSERTIONS } from '../../history/assertions.ts';
import { INVARIANTS } from '../../history/external/background.ts';
import { isClient } from '../../history/operation.ts';
import { problemKind } from '../../history/problem-kind.ts';
import { PROGRESS } from '../../history/progress.ts';
import { listFamilyNames } from '../script/nemesis-spec.ts';
import {
  type CheckResult,
  type ClaimResult,
  type RunResults,
  type TestPlan,
  confirmedFamilies,
} from '../../store/results.ts';
import type { Claim, Happenings } from '../target/claim.ts';
import type { Target } from '../target/target.ts';
import type { Workload } from '../target/workload.ts';
import {
  type Requirement,
  claimRequirement,
  isNamedFault,
  parseClaimRequirement,
  parseRequirement,
} from './requirements.ts';
import type { Evidence } from './recorded-run.ts';

type UnmetNeeds = ReadonlyMap<Claim, string | undefined>;

export const NONE_SUCCEEDED = 'no client operation succeeded';
/** The reason why a node program's claim is untested if it names the checker for an application's databases. */
export const NO_DATABASE =
  `the check "${INVARIANTS}" reads only databases. To rely on a node program's invariants, name the checker ` +
  `"${ASSERTIONS}" in the claim, and write { ...randomOperations(…), checkers: [] }`;

/** Whether the claim is untested because no operation succeeded. Results store the reason only as text. */
export const lacksSuccess = ({ why }: ClaimResult): boolean => why === NONE_SUCCEEDED;

const describeOtherFailure = (checker: string): string => `the check "${checker}" failed for another reason`;

/** Whether the claim covers all of these fault families. With `--claims all`, every claim covers every fault. */
export function isClaimed(
  { under }: Pick<Claim, 'under'>,
  families: readonly string[],
  claimsOption?: TestPlan['claims'],
): boolean {
  if (claimsOption === 'all' || under === 'any') return true;
  if ('except' in under) return families.every((family) => !under.except.includes(family));
  return families.every((family) => under.includes(family));
}

/** The families that the claim lists. Undefined if it holds under any fault, or under all except some. */
export function findListedFaults({ under }: Pick<Claim, 'under'>): readonly string[] | undefined {
  return under === 'any' || 'except' in under ? undefined : under;
}

/** The requirements for claims that a run meets, given its `planned` families, and those that were `confirmed`. */
export function listClaimsMet(
  target: Target,
  run: Pick<TestPlan, 'workload' | 'claims'>,
  planned: readonly string[],
  confirmed: readonly string[] = planned,
): Requirement[] {
  return target.claims.flatMap((claim) => {
    const { property, checker } = claim;
    if (!isClaimed(claim, planned, run.claims)) return [];
    if (listOtherWorkloads(checker, target, run.workload).length > 0) return [];
    const families = findListedFaults(claim)?.filter((family) => confirmed.includes(family)) ?? [];
    const underEachFamily = families.map((family) => claimRequirement({ property, family }));
    return [claimRequirement({ property }), ...underEachFamily];
  });
}

export function judgeClaims(run: Evidence): ClaimResult[] {
  const hasAnySuccess = run.history.some((entry) => entry.type === 'ok' && isClient(entry));
  const unmetNeeds = new Map(run.target.claims.map((claim) => [claim, describeUnmetNeed(claim, run)]));
  return run.target.claims.map((claim) => {
    const coverage = judgeCoverage(claim, run);
    const untested = (why: string): ClaimResult => ({ ...coverage, valid: 'unknown', untested: true, why });
    const check = run.checks.find(({ checker }) => checker === claim.checker);
    if (check === undefined) return untested(explainMissingCheck(claim.checker, run));
    if (check.valid === false) {
      const whyNotBlamed = explainNotBlamed(claim, check, unmetNeeds);
      return whyNotBlamed === undefined ? { ...coverage, valid: false } : untested(whyNotBlamed);
    }
    const whyUntested = hasAnySuccess ? unmetNeeds.get(claim) : NONE_SUCCEEDED;
    if (whyUntested !== undefined) return untested(whyUntested);
    if (check.valid !== true || coverage.claimed === 'no') return { ...coverage, valid: check.valid };
    const under = confirmedFamilies(run.faults).sort();
    const missed = listRequiredFamilies(claim, run.plan).filter((family) => !under.includes(family));
    if (missed.length === 0) return { ...coverage, valid: true, under };
    return { ...coverage, valid: 'unknown', why: `not tested under ${formatList(missed)}` };
  });
}

/** Why the failure of its check is not blamed on the claim, or undefined if it is. `unmetNeeds` has every claim. */
function explainNotBlamed(claim: Claim, check: CheckResult, unmetNeeds: UnmetNeeds): string | undefined {
  // A checker may stop at its first violation, so it may not have looked for a violation of this claim.
  if (!isViolated(claim, check)) return describeOtherFailure(claim.checker);
  // A violation is blamed on the claims whose needs the run has met. If there is no such claim, the violation must
  // not get lost, so it is blamed on this claim even if a need is unmet.
  const violatesClaimWithMetNeeds = [...unmetNeeds].some(
    ([other, unmetNeed]) => other.checker === check.checker && isViolated(other, check) && !unmetNeed,
  );
  return violatesClaimWithMetNeeds ? unmetNeeds.get(claim) : undefined;
}

/** The families that the plan requires for this claim, or for the whole run because the user has named them. */
function listRequiredFamilies({ property }: Claim, { requires = [] }: TestPlan): string[] {
  const families = requires.flatMap((requirement) => {
    if (isNamedFault(requirement)) return listFamilyNames(parseRequirement(requirement).name);
    const required = parseClaimRequirement(requirement);
    return required?.property === property ? (required.family ?? []) : [];
  });
  return [...new Set(families)];
}

/**
 * Decides whether the target makes the claim in this run. A claim that does not cover all faults is still made if it
 * was violated before the first uncovered fault began (early-violations.ts).
 */
function judgeCoverage(
  claim: Claim,
  { plan, checks }: Evidence,
): Pick<ClaimResult, 'property' | 'checker' | 'claimed' | 'earlyChecks'> {
  const { property, checker } = claim;
  const coversAllFaults = isClaimed(claim, listFamilyNames(plan.nemesis), plan.claims);
  const earlyChecks = checks.flatMap((check) => (check.brokenEarly?.includes(property) ? check.checker : []));
  return {
    property,
    checker,
    claimed: coversAllFaults || earlyChecks.includes(checker) ? 'yes' : 'no',
    ...(!coversAllFaults && earlyChecks.length > 0 && { earlyChecks }),
  };
}

/** Whether a failed check has a kind of problem that violates the claim. One checker may test several claims. */
export function isViolated({ violatedBy }: Claim, { problems }: CheckResult): boolean {
  return violatedBy === undefined || problems.some((problem) => violatedBy.includes(problemKind(problem)));
}

/**
 * Returns the names of the claims that the run has put to the test: those that held, and those whose check failed. A
 * run with an unknown verdict may have tested too little, so it counts for no claim.
 */
export function listTestedClaims({ valid, claims }: Pick<RunResults, 'valid' | 'claims'>): string[] {
  if (valid === 'unknown') return [];
  const wasTested = (claim: ClaimResult): boolean =>
    claim.valid !== 'unknown' || claim.why === describeOtherFailure(claim.checker);
  const madeClaims = claims.filter(({ claimed }) => claimed === 'yes');
  return madeClaims.filter(wasTested).map(({ property }) => property);
}

function describeUnmetNeed({ needs = [] }: Claim, run: Happenings): string | undefined {
  try {
    const need = needs.find((candidate) => !candidate.isMet(run));
    return need?.remedy === undefined ? need?.unmet : `${need.unmet}; ${need.remedy}`;
  } catch (error) {
    // Users write `isMet`, and a bug in it must not lose the run's results.
    return `the claim's precondition threw: ${describeThrown(error)}`;
  }
}

function explainMissingCheck(checker: string, { plan, target, checks }: Evidence): string {
  // Users confuse these two checkers: `assertions` judges a node program's invariants, and `invariants` a database's.
  if (checker === INVARIANTS && target.system === undefined) return NO_DATABASE;
  if (checker === ASSERTIONS && checks.some((check) => check.checker === INVARIANTS))
    return `the check "${ASSERTIONS}" had no data to check; for invariants on a database, name "${INVARIANTS}"`;
  if (checker === PROGRESS) {
    const hasLimit = (plan.progressLimitMs ?? 0) > 0;
    return hasLimit ? 'the run never had a phase with a fault-free majority' : 'needs --progress-limit';
  }
  const otherWorkloads = listOtherWorkloads(checker, target, plan.workload);
  if (otherWorkloads.length > 0) return `needs --workload ${otherWorkloads.join(' or ')}`;
  return `the check "${checker}" had no data to check`;
}

/** The workloads that have this checker. Empty if the run's own workload is among them. */
function listOtherWorkloads(checker: string, target: Target, workload: string): string[] {
  const hasChecker = ({ checkers }: Workload): boolean => checkers.some(({ name }) => name === checker);
  const names = target.workloads.filter(hasChecker).map(({ name }) => name);
  return names.includes(workload) ? [] : names;
}
