/**
 * The verdict on each claim of a target. Every claim gets one, so that a pass lists what it leaves open. A claim is
 * tested only if its checker ran, some operation succeeded, and everything that the claim needs has happened.
 */
import { describeThrown } from '../../base/mistake.ts';
import { formatList } from '../../base/words.ts';
import { ASSERTIONS } from '../../history/assertions.ts';
import { INVARIANTS } from '../../history/external/background.ts';
import { isClient } from '../../history/operation.ts';
import { problemKind } from '../../history/problem-kind.ts';
import { PROGRESS } from '../../history/progress.ts';
import { familiesIn } from '../faults/nemesis-spec.ts';
import type { CheckResult, ClaimResult, RunResults, TestPlan } from '../../store/results.ts';
import type { Claim, Happenings, Need } from '../target/claim.ts';
import type { Target } from '../target/target.ts';
import type { Workload } from '../target/workload.ts';

export const NONE_SUCCEEDED = 'no client operation succeeded';
export const NO_DATABASE =
  `the check "${INVARIANTS}" reads only databases. To rely on a node program's invariants, name the checker ` +
  `"${ASSERTIONS}" in the claim, and write { ...randomOperations(…), checkers: [] }`;

/** Whether the claim is untested for that reason. Results store the reason only as its words. */
export const lacksSuccess = ({ why }: ClaimResult): boolean => why === NONE_SUCCEEDED;

const describeOtherFailure = (checker: string): string => `the check "${checker}" failed for another reason`;

export interface ClaimsRequest extends Happenings {
  readonly plan: Pick<TestPlan, 'nemesis' | 'claims' | 'leftOut' | 'workload' | 'progressLimitMs'>;
  readonly target: Pick<Target, 'system' | 'claims' | 'workloads' | 'checkers'>;
}

/**
 * Whether the target makes this claim under faults of all these families. `all` judges every claim under every fault.
 */
export function isClaimed(
  { under }: Pick<Claim, 'under'>,
  families: readonly string[],
  asked?: TestPlan['claims'],
): boolean {
  if (asked === 'all' || under === 'any') return true;
  return families.every((family) =>
    'except' in under ? !under.except.includes(family) : under.includes(family),
  );
}

export function judgeClaims(run: ClaimsRequest): ClaimResult[] {
  const { plan, target, checks, history } = run;
  const families = familiesIn(plan.nemesis);
  const hasSucceeded = history.some((entry) => entry.type === 'ok' && isClient(entry));
  const unmet = new Map(target.claims.map((claim) => [claim, unmetNeed(claim, run)]));
  return target.claims.map((claim) => {
    const { property, checker } = claim;
    const earlyChecks = checks.flatMap((check) =>
      check.brokenEarly?.includes(property) ? check.checker : [],
    );
    const isCovered = isClaimed(claim, families, plan.claims);
    const known = {
      property,
      checker,
      claimed: isCovered || earlyChecks.includes(checker) ? 'yes' : 'no',
      ...(!isCovered && earlyChecks.length > 0 && { earlyChecks }),
    } as const;
    const untested = (why: string): ClaimResult => ({ ...known, valid: 'unknown', untested: true, why });
    const check = checks.find((candidate) => candidate.checker === checker);
    if (check === undefined) return untested(whyUnchecked(checker, run));
    if (check.valid !== false && !hasSucceeded) return untested(NONE_SUCCEEDED);
    // A checker may stop at its first violation, so its silence about this claim proves nothing.
    if (check.valid === false && !isViolated(claim, check)) return untested(describeOtherFailure(checker));
    const why = unmet.get(claim);
    // A violation breaks the claims whose needs the run met. If it met none, it breaks all claims of its kind.
    const isBlamed =
      check.valid === false &&
      ![...unmet].some(([other, need]) => other.checker === checker && isViolated(other, check) && !need);
    return why === undefined || isBlamed ? { ...known, valid: check.valid } : untested(why);
  });
}

/** The note about the default faults that the plan has left out. It names a claim that rules out each of them. */
export function describeLeftOut({ plan, target, checks }: ClaimsRequest): string[] {
  const wasChecked = (claim: Claim): boolean => checks.some(({ checker }) => checker === claim.checker);
  const claims = [...target.claims.filter(wasChecked), ...target.claims];
  const byClaim = Map.groupBy(plan.leftOut ?? [], (family) =>
    claims.find((claim) => !isClaimed(claim, [family])),
  );
  const clauses = [...byClaim].flatMap(([claim, families]) =>
    claim === undefined ? [] : `${formatList(families)}, which the claim "${claim.property}" does not cover`,
  );
  return clauses.length === 0 ? [] : [`The default faults leave out ${clauses.join(', and ')}.`];
}

export function isViolated({ violatedBy }: Claim, { problems }: CheckResult): boolean {
  return violatedBy === undefined || problems.some((problem) => violatedBy.includes(problemKind(problem)));
}

/**
 * The claims that held, or whose check has failed. An unknown run may have tested too little, so it has tested no
 * claim.
 */
export function listTestedClaims({ valid, claims }: Pick<RunResults, 'valid' | 'claims'>): string[] {
  if (valid === 'unknown') return [];
  const hasVerdict = (claim: ClaimResult): boolean =>
    claim.valid !== 'unknown' || claim.why === describeOtherFailure(claim.checker);
  return claims
    .filter((claim) => claim.claimed === 'yes' && hasVerdict(claim))
    .map(({ property }) => property);
}

/** The first need of the claim that the run has not met, in words. Users write needs, so they may throw. */
function unmetNeed({ needs = [] }: Claim, run: Happenings): string | undefined {
  let need: Need | undefined;
  try {
    need = needs.find((each) => !each.isMet(run));
  } catch (error) {
    return `the claim's precondition threw: ${describeThrown(error)}`;
  }
  return need && (need.remedy === undefined ? need.unmet : `${need.unmet}; ${need.remedy}`);
}

function whyUnchecked(checker: string, { plan, target, checks }: ClaimsRequest): string {
  if (checker === INVARIANTS && target.system === undefined) return NO_DATABASE;
  if (checker === ASSERTIONS && checks.some((check) => check.checker === INVARIANTS))
    return `the check "${ASSERTIONS}" had no data to check; for invariants on a database, name "${INVARIANTS}"`;
  if (checker === PROGRESS)
    return (plan.progressLimitMs ?? 0) > 0
      ? 'the run never had a phase with a fault-free majority'
      : 'needs --progress-limit';
  const runsIt = ({ checkers }: Workload): boolean => checkers.some(({ name }) => name === checker);
  const others = target.workloads.filter(runsIt).map(({ name }) => name);
  return others.length === 0 || others.includes(plan.workload)
    ? `the check "${checker}" had no data to check`
    : `needs --workload ${others.join(' or ')}`;
}
