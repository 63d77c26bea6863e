/**
 * Works out under which faults each claim of a target is tested, if the user names no faults.
 *
 * A claim either *lists* its fault families (`under: ['kill']`), or holds under any fault, or under all except some.
 * It is tested under each family that it lists, or else under the default families that it covers. A run tests a claim
 * only if the claim covers all faults of the run. So claims with the same families form a *group* with its own runs.
 */
import { defined } from '../base/json.ts';
import { requiredAbilities } from '../cluster/fault.ts';
import type { Checker } from '../history/checker.ts';
import { PROGRESS } from '../history/progress.ts';
import { collectCheckers } from '../run/checks/checkers.ts';
import { findListedFaults, isClaimed } from '../run/checks/claims.ts';
import { type Requirement, claimRequirement } from '../run/checks/requirements.ts';
import {
  type FaultEnvironment,
  explainImpossible,
  findFamily,
  listFamilyNames,
  parseNemesis,
} from '../run/script/nemesis-spec.ts';
import { hasLeader } from '../run/kind.ts';
import type { Claim } from '../run/target/claim.ts';
import type { Workload } from '../run/target/workload.ts';
import { DEFAULT_NEMESIS } from './options.ts';
import type { Plan } from './plan.ts';

/** Names of fault families. As the faults of a run, an empty list means a run without faults. */
type FamilyNames = readonly string[];

export interface ClaimGroup {
  readonly claims: readonly Claim[];
  readonly families: FamilyNames;
  /** Whether the claims list these families. A search gives other claims every fault that they cover. */
  readonly isListed: boolean;
}

/** The families of a test overlap in time. With more of them, few operations succeed, and faults mask each other. */
const FAMILIES_PER_RUN_MAX = 4;

/** The *main* claims are about the checkers of this workload and of the target. A pass needs one, if there are any. */
export function listMainClaims({ testbed: { target } }: Plan, workload: Workload): Claim[] {
  return selectClaims(target.claims, collectCheckers(target, workload));
}

/** The claims that these workloads test: the main ones, and then those about the standard checkers. */
export function listTestableClaims(plan: Plan, workloads: readonly Workload[] = plan.workloads): Claim[] {
  const { target, standardCheckers } = plan.testbed;
  const standard = standardCheckers.filter(({ name }) => name !== PROGRESS || plan.fixed.progressLimitMs > 0);
  const main = workloads.flatMap((workload) => listMainClaims(plan, workload));
  return [...new Set([...main, ...selectClaims(target.claims, standard)])];
}

function selectClaims(claims: readonly Claim[], checkers: readonly Checker[]): Claim[] {
  return claims.filter(({ checker }) => checkers.some(({ name }) => name === checker));
}

/** Whether all claims of this workload hold only without faults, so that a pass cannot ask for one. */
export function claimsNoFault(plan: Plan, workload: Workload): boolean {
  const claims = listTestableClaims(plan, [workload]);
  const listsNoFault = (claim: Claim): boolean => findListedFaults(claim)?.length === 0;
  return plan.values.claims !== 'all' && claims.length > 0 && claims.every(listsNoFault);
}

export function toFaultEnvironment({ testbed, runtime, nodes }: Plan): FaultEnvironment {
  const { target, families } = testbed;
  return { target, families, runtime, nodes, hasLeader: hasLeader(target) };
}

function whyImpossible(plan: Plan, family: string): string | undefined {
  const environment = toFaultEnvironment(plan);
  return explainImpossible(findFamily('under', family, environment), environment);
}

export function listDefaultFamilies({ defaultNemesis = DEFAULT_NEMESIS }: Plan): string[] {
  return listFamilyNames(defaultNemesis);
}

/**
 * Whether there must be a *full run*, with all default families, even if some claims do not cover them. The user asks
 * for one with the target's `nemesis`, or with `--claims all`.
 */
function requiresFullRun({ testbed, values }: Plan): boolean {
  return testbed.target.nemesis !== undefined || values.claims === 'all';
}

function isTestedByFullRun(plan: Plan, claim: Claim): boolean {
  return requiresFullRun(plan) && isClaimed(claim, listDefaultFamilies(plan), plan.values.claims);
}

/** The groups of the main claims come first. */
export function groupClaims(plan: Plan): ClaimGroup[] {
  const ungrouped = listTestableClaims(plan).flatMap((claim) => createGroupOfOne(plan, claim) ?? []);
  const toKey = ({ families, isListed }: ClaimGroup): string => [isListed, ...families.toSorted()].join();
  return [...Map.groupBy(ungrouped, toKey).values()].map((alike) => ({
    ...alike[0],
    claims: alike.flatMap(({ claims }) => claims),
  }));
}

/** Undefined if the claim lists only faults that are impossible here, so that no run can test it. */
function createGroupOfOne(plan: Plan, claim: Claim): ClaimGroup | undefined {
  const listed = findListedFaults(claim);
  if (listed === undefined) {
    const defaults = [...new Set(listDefaultFamilies(plan))];
    const covered = defaults.filter((family) => isClaimed(claim, [family]));
    return { claims: [claim], families: requiresFullRun(plan) ? defaults : covered, isListed: false };
  }
  const possible = listed.filter((family) => whyImpossible(plan, family) === undefined);
  if (listed.length > 0 && possible.length === 0) return undefined;
  return { claims: [claim], families: [...new Set(possible)], isListed: true };
}

/**
 * What the runs of a command must show for the claims: each claim was tested under each fault that it lists. If there
 * are several groups, each other claim must have had a run too, or the runs of one group could pass for all.
 */
export function listClaimRequirements(plan: Plan): Requirement[] {
  if (hasUserFaults(plan)) return [];
  const hasSeveralGroups = groupClaims(plan).length > 1;
  return listTestableClaims(plan).flatMap((claim) => {
    const { property } = claim;
    const listed = findListedFaults(claim);
    if (listed !== undefined && listed.length > 0)
      return listed.map((family) =>
        claimRequirement({ property, family, ...defined({ whyImpossible: whyImpossible(plan, family) }) }),
      );
    // The full run replaces the runs of claims without a list. Such a claim that it does not test needs no run.
    const getsNoRun = listed === undefined && requiresFullRun(plan) && !isTestedByFullRun(plan, claim);
    return hasSeveralGroups && !getsNoRun ? claimRequirement({ property }) : [];
  });
}

export function hasUserFaults({ values }: Plan): boolean {
  return values.nemesis !== undefined || values.schedule !== undefined;
}

/** The `--nemesis` of each run that a default test needs. There is at least one. */
export function chooseTestFaults(plan: Plan): string[] {
  const groups = groupClaims(plan);
  const runs = groups.flatMap((group) => planGroupRuns(plan, group));
  const claims = groups.flatMap((group) => group.claims);
  const fullRunTestsClaim = claims.some((claim) => isTestedByFullRun(plan, claim));
  // If no claim covers any fault here, the test still makes the full run, which says why its verdict is unknown.
  if (fullRunTestsClaim || runs.length === 0) runs.unshift(listDefaultFamilies(plan));
  return [...new Set(runs.map((families) => formatNemesis(plan, families)))];
}

/** The families of each run that the group needs besides the full run. */
function planGroupRuns(plan: Plan, { claims, families, isListed }: ClaimGroup): FamilyNames[] {
  const defaults = listDefaultFamilies(plan);
  if (!isListed) {
    const excludesAllDefaults = families.length === 0 && defaults.length > 0;
    return requiresFullRun(plan) || excludesAllDefaults ? [] : [families];
  }
  if (claims.every((claim) => isTestedByFullRun(plan, claim)))
    return divideAmongRuns(families.filter((family) => !defaults.includes(family)));
  const holdsOnlyWithoutFaults = families.length === 0;
  return holdsOnlyWithoutFaults ? [families] : divideAmongRuns(families);
}

/** Deals the families out to as few runs as possible. Without families, there is no run. */
function divideAmongRuns(families: FamilyNames): FamilyNames[] {
  const count = Math.ceil(families.length / FAMILIES_PER_RUN_MAX);
  return Array.from({ length: count }, (_, run) => families.filter((_, index) => index % count === run));
}

/** The families as a `--nemesis`, such as `partition:halves,kill`. The default ones come first, with their kinds. */
export function formatNemesis(plan: Plan, families: FamilyNames): string {
  const { defaultNemesis = DEFAULT_NEMESIS } = plan;
  const isIncluded = (part: string): boolean => families.includes(listFamilyNames(part)[0]);
  const defaultParts = defaultNemesis.split(',').filter(isIncluded);
  const others = families.filter((family) => !listDefaultFamilies(plan).includes(family)).sort();
  return [...defaultParts, ...others.map((family) => formatFamily(plan, family))].join(',') || 'none';
}

/** Some kinds of a family cut the power. They are left out if a claim lists the family, but not `power`. */
function formatFamily(plan: Plan, name: string): string {
  const excludesPower = (claim: Claim): boolean => isClaimed(claim, [name]) && !isClaimed(claim, ['power']);
  if (!listTestableClaims(plan).some(excludesPower)) return name;
  const [{ family, kinds }] = parseNemesis(name, toFaultEnvironment(plan));
  const safeKinds = kinds.filter((kind) => !requiredAbilities(family, kind).includes('power'));
  const areOnlySomeSafe = safeKinds.length > 0 && safeKinds.length < kinds.length;
  return areOnlySomeSafe ? `${name}:${safeKinds.join('+')}` : name;
}
