/**
 * The faults that a target's claims allow, for tests and searches in which the user names none. A run tests a claim
 * only if the claim covers all faults of the run, so one family too many leaves that claim untested.
 */
import type { Checker } from '../history/checker.ts';
import { isClaimed } from '../run/checks/claims.ts';
import { collectCheckers } from '../run/checks/checkers.ts';
import type { Claim } from '../run/target/claim.ts';
import { listUsableFamilies, listFamilyNames } from '../run/faults/nemesis-spec.ts';
import type { Workload } from '../run/target/workload.ts';
import { DEFAULT_NEMESIS } from './options.ts';
import type { Plan } from './plan.ts';

/**
 * Groups of families, so that each claim holds under a whole group. There is one group if the claims have any family in
 * common. Otherwise the first claims get the first group. A claim that covers none of the families gets no group.
 */
export function groupByClaims(claims: readonly Claim[], families: readonly string[]): string[][] {
  const groups: string[][] = [];
  for (const claim of claims) {
    const isCovered = (family: string): boolean => isClaimed(claim, [family]);
    const shared = groups.findIndex((group) => group.some(isCovered));
    if (shared !== -1) groups[shared] = groups[shared].filter(isCovered);
    else if (families.some(isCovered)) groups.push(families.filter(isCovered));
  }
  return groups;
}

/** The claims about the checkers of this workload and of the target. A pass needs one of them, if there are any. */
export function listMainClaims({ testbed: { target } }: Plan, workload: Workload): Claim[] {
  return selectClaims(target.claims, collectCheckers(target, workload));
}

/** The claims that this workload tests: the main ones, and then those about the standard checkers. */
export function listTestableClaims(plan: Plan, workload: Workload): Claim[] {
  const { target, standardCheckers } = plan.testbed;
  return [...new Set([...listMainClaims(plan, workload), ...selectClaims(target.claims, standardCheckers)])];
}

function selectClaims(claims: readonly Claim[], checkers: readonly Checker[]): Claim[] {
  return claims.filter(({ checker }) => checkers.some(({ name }) => name === checker));
}

/** The families that the claim lists. Undefined if it holds under any fault, or under all except some. */
function findListed({ under }: Claim): readonly string[] | undefined {
  return under === 'any' || 'except' in under ? undefined : under;
}

/** Whether all claims of this workload hold only without faults, so that a pass cannot ask for one. */
export function claimsNoFault(plan: Plan, workload: Workload): boolean {
  const claims = listTestableClaims(plan, workload);
  const isCalm = (claim: Claim): boolean => findListed(claim)?.length === 0;
  return plan.values.claims !== 'all' && claims.length > 0 && claims.every(isCalm);
}

/**
 * The faults to choose from, as the parts of a `--nemesis`. They are the default ones, unless the main claims cover
 * none of those. They are then the families that these claims list, as far as the runtime supports them.
 */
export function listCandidateFaults(plan: Plan): string[] {
  const { testbed, runtime, values, workloads, usualNemesis = DEFAULT_NEMESIS } = plan;
  const usual = usualNemesis === 'none' ? [] : usualNemesis.split(',');
  const main = workloads.flatMap((workload) => listMainClaims(plan, workload));
  const claims = main.length > 0 ? main : workloads.flatMap((workload) => listTestableClaims(plan, workload));
  const isCovered = groupByClaims(claims, listFamilyNames(usualNemesis)).length > 0;
  if (isCovered || values.claims === 'all' || testbed.target.nemesis !== undefined) return usual;
  const listed = listUsableFamilies(testbed.families, runtime, testbed.target)
    .map(({ name }) => name)
    .filter((name) => claims.some((claim) => findListed(claim)?.includes(name)));
  return listed.length > 0 ? listed : usual;
}

/** The default `--nemesis` of a test. The target's own `nemesis` is its author's choice, and stays as it is. */
export function chooseTestFaults(plan: Plan): string {
  const { testbed, values, workloads, usualNemesis = DEFAULT_NEMESIS } = plan;
  const [workload] = workloads;
  if (values.claims === 'all' || testbed.target.nemesis !== undefined) return usualNemesis;
  if (claimsNoFault(plan, workload)) return 'none';
  const candidates = listCandidateFaults(plan);
  const group = groupByClaims(listTestableClaims(plan, workload), candidates.flatMap(listFamilyNames)).at(0);
  // Claims about faults that cannot be injected here must not pass without any fault. The run says why it is unknown.
  if (group === undefined) return usualNemesis;
  return candidates.filter((part) => group.includes(listFamilyNames(part)[0])).join(',');
}

/** Adds the default families that the claims have ruled out to each run of the plan, whose notes then name them. */
export function noteLeftOut(plan: Plan, used: readonly string[]): Plan {
  const { values, fixed, usualNemesis = DEFAULT_NEMESIS } = plan;
  if ((values.nemesis ?? values.schedule ?? values.claims) !== undefined) return plan;
  const isUnclaimed = (family: string): boolean =>
    plan.testbed.target.claims.some((claim) => !isClaimed(claim, [family]));
  const leftOut = listFamilyNames(usualNemesis).filter(
    (family) => !used.includes(family) && isUnclaimed(family),
  );
  return leftOut.length === 0 ? plan : { ...plan, fixed: { ...fixed, leftOut } };
}
