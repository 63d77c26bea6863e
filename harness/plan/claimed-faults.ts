/**
 * Works out under which faults each claim of a target is tested, if the user names no faults.
 *
 * A run tests a claim only if the claim covers all faults of the run. So claims that differ in their faults are in
 * different *groups*, and each group gets runs of its own. A claim that lists its faults is tested under each of them.
 * A claim that holds under any fault, or under all except some, lists none, and gets the default faults that it covers.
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

export interface ClaimGroup {
  readonly claims: readonly Claim[];
  readonly families: readonly string[];
  /** Whether the claims list these families. A search gives other claims every fault that they cover. */
  readonly isListed: boolean;
}

/** The families of a test overlap in time. With more of them, few operations succeed, and faults mask each other. */
const FAMILIES_PER_RUN_MAX = 4;

/** The claims about the checkers of this workload and of the target. A pass needs one of them, if there are any. */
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

export function toFaultEnvironment({
  testbed: { target, families },
  runtime,
  nodes,
}: Plan): FaultEnvironment {
  return { target, families, runtime, nodes, hasLeader: hasLeader(target) };
}

function whyImpossible(plan: Plan, family: string): string | undefined {
  const environment = toFaultEnvironment(plan);
  return explainImpossible(findFamily('under', family, environment), environment);
}

export function listDefaultFamilies({ defaultNemesis = DEFAULT_NEMESIS }: Plan): string[] {
  return listFamilyNames(defaultNemesis);
}

/** Whether the user wants a run with all default families, even if some claims do not cover them. */
function wantsAllDefaults({ testbed, values }: Plan): boolean {
  return testbed.target.nemesis !== undefined || values.claims === 'all';
}

/** The groups of the main claims come first. A claim that lists only faults which are impossible here has no group. */
export function groupClaims(plan: Plan): ClaimGroup[] {
  const defaults = listDefaultFamilies(plan);
  const singles = listTestableClaims(plan).flatMap((claim): ClaimGroup[] => {
    const listed = findListedFaults(claim);
    if (listed === undefined) {
      const families = defaults.filter((family) => wantsAllDefaults(plan) || isClaimed(claim, [family]));
      return [{ claims: [claim], families: [...new Set(families)], isListed: false }];
    }
    const possible = listed.filter((family) => whyImpossible(plan, family) === undefined);
    if (listed.length > 0 && possible.length === 0) return [];
    return [{ claims: [claim], families: [...new Set(possible)], isListed: true }];
  });
  const byFaults = Map.groupBy(singles, ({ families, isListed }) =>
    [isListed, ...families.toSorted()].join(),
  );
  return [...byFaults.values()].map((groups) => ({
    ...groups[0],
    claims: groups.flatMap(({ claims }) => claims),
  }));
}

/**
 * What the runs of a command must show for the claims: each claim was tested under each fault that it lists. If there
 * are several groups, each other claim must have had a run too, or the runs of one group could pass for all.
 */
export function listClaimRequirements(plan: Plan): Requirement[] {
  if ((plan.values.nemesis ?? plan.values.schedule) !== undefined) return [];
  const hasSeveralGroups = groupClaims(plan).length > 1;
  const defaults = listDefaultFamilies(plan);
  return listTestableClaims(plan).flatMap((claim) => {
    const { property } = claim;
    const listed = findListedFaults(claim);
    if (listed !== undefined && listed.length > 0)
      return listed.map((family) =>
        claimRequirement({ property, family, ...defined({ whyImpossible: whyImpossible(plan, family) }) }),
      );
    // If the user insists on all default faults, a claim that excludes some of them gets no run, and needs none.
    const hasEmptyList = listed !== undefined;
    const getsRun = !wantsAllDefaults(plan) || hasEmptyList || isClaimed(claim, defaults, plan.values.claims);
    return hasSeveralGroups && getsRun ? claimRequirement({ property }) : [];
  });
}

/** The `--nemesis` of each run that a default test needs. There is at least one. */
export function chooseTestFaults(plan: Plan): string[] {
  const defaults = listDefaultFamilies(plan);
  const groups = groupClaims(plan);
  const isTestedByDefaultRun = (claim: Claim): boolean =>
    wantsAllDefaults(plan) && isClaimed(claim, defaults, plan.values.claims);
  // Each run is a list of families, so `[]` means no run, and `[[]]` means one run without faults.
  const groupRuns = groups.flatMap(({ claims, families, isListed }): (readonly string[])[] => {
    if (!isListed) {
      const excludesAllDefaults = families.length === 0 && defaults.length > 0;
      return wantsAllDefaults(plan) || excludesAllDefaults ? [] : [families];
    }
    if (claims.every(isTestedByDefaultRun))
      return divideAmongRuns(families.filter((family) => !defaults.includes(family)));
    return families.length === 0 ? [[]] : divideAmongRuns(families);
  });
  // If no claim covers any fault here, the run gets the default faults, and says why it is unknown.
  const hasDefaultRun =
    groupRuns.length === 0 || groups.some(({ claims }) => claims.some(isTestedByDefaultRun));
  const runs = hasDefaultRun ? [defaults, ...groupRuns] : groupRuns;
  return [...new Set(runs.map((families) => formatNemesis(plan, families)))];
}

function divideAmongRuns(families: readonly string[]): string[][] {
  const count = Math.ceil(families.length / FAMILIES_PER_RUN_MAX);
  return Array.from({ length: count }, (_, run) => families.filter((_, index) => index % count === run));
}

/** The families as a `--nemesis`. The default ones come first, with their kinds. */
export function formatNemesis(plan: Plan, families: readonly string[]): string {
  const { defaultNemesis = DEFAULT_NEMESIS } = plan;
  const defaultParts = defaultNemesis
    .split(',')
    .filter((part) => families.includes(listFamilyNames(part)[0]));
  const others = families.filter((family) => !listDefaultFamilies(plan).includes(family)).sort();
  return [...defaultParts, ...others.map((family) => formatPart(plan, family))].join(',') || 'none';
}

/** Some kinds of a family cut the power. They are left out if a claim lists the family, but not `power`. */
function formatPart(plan: Plan, name: string): string {
  const excludesPower = (claim: Claim): boolean => isClaimed(claim, [name]) && !isClaimed(claim, ['power']);
  if (!listTestableClaims(plan).some(excludesPower)) return name;
  const [{ family, kinds }] = parseNemesis(name, toFaultEnvironment(plan));
  const safeKinds = kinds.filter((kind) => !requiredAbilities(family, kind).includes('power'));
  return safeKinds.length === 0 || safeKinds.length === kinds.length
    ? name
    : `${name}:${safeKinds.join('+')}`;
}
