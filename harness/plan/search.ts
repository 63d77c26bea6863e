/** Plans a search. What the options leave open is the search space, from which a strategy picks each run. */
import { withVariables } from '../base/environment.ts';
import { type Ability, listAbilities } from '../cluster/abilities.ts';
import { requiredAbilities } from '../cluster/fault.ts';
import { createApplicationTurns } from '../explore/strategies/application-turns.ts';
import { createGuestTurns } from '../explore/strategies/guest-turns.ts';
import type { RoundSpace } from '../explore/strategies/plan-round.ts';
import { createRounds } from '../explore/strategies/rounds.ts';
import { type SearchSpace, type Strategy, listParts, mixStrategies } from '../explore/strategies/strategy.ts';
import { listRequirements } from '../explore/strategies/requirements.ts';
import { createSwarm } from '../explore/strategies/swarm.ts';
import { listCheckers } from '../run/testbed.ts';
import { WEIGHTS } from '../explore/strategies/weights.ts';
import { formatTargetForCommand } from '../run/checkout.ts';
import { isClaimed } from '../run/checks/claims.ts';
import { listRequiredParts } from '../run/checks/requirements.ts';
import {
  type NemesisPart,
  listUsableFamilies,
  listUsefulKinds,
  parseNemesis,
} from '../run/script/nemesis-spec.ts';
import { findKind, hasLeader, hasLeadsFunction } from '../run/kind.ts';
import type { Claim } from '../run/target/claim.ts';
import { findWorkload } from '../run/target/load-target.ts';
import { rangesByWorkload } from '../run/target/search-options.ts';
import type { Workload } from '../run/target/workload.ts';
import {
  type ClaimGroup,
  claimsNoFault,
  formatNemesis,
  groupClaims,
  listClaimRequirements,
  listMainClaims,
  listTestableClaims,
  listDefaultFamilies,
  toFaultEnvironment,
} from './claimed-faults.ts';
import { RUN_OPTIONS, type RunOptions, formatCommand } from './options.ts';
import { type Plan, type Runs, type Subject, createPlan } from './plan.ts';

export interface PlannedSearch extends Runs {
  readonly space: SearchSpace;
  readonly strategy: Strategy;
  /** The command for a search in the same space, with these flags of `explore`. */
  readonly command: (more?: Parameters<typeof formatCommand>[3]) => string;
}

type Families = Pick<SearchSpace, 'parts' | 'rareParts' | 'attacks'>;

/** The abilities that lose data, each with its name in messages. */
const DATA_LOSS = [
  ['power', 'power loss'],
  ['bit-flip', 'damaged disks'],
] as const;
type DataLoss = (typeof DATA_LOSS)[number];

function createStrategy(plan: Plan, space: SearchSpace): Strategy {
  const { kind, nodes, runtime } = plan;
  if (kind.name === 'application') return createApplicationTurns(space, nodes, runtime.simulates === true);
  if (runtime.isOpaque) return createGuestTurns(createRoundSpace(plan, space));
  return runtime.simulates ? createSwarm(space, runtime.nodes) : createRounds(createRoundSpace(plan, space));
}

/** Throws a UsageError that names the flag. */
export function planSearch(subject: Subject, given: RunOptions): PlannedSearch {
  const { simulates = false, name } = subject.runtime;
  const kind = findKind(subject.testbed.target, subject.runtime);
  // Commands name the runtime, unless it is the default.
  const runtime = simulates && kind.prefersSimulator ? undefined : name;
  const plan = createPlan(subject, { ...given, runtime }, simulates ? 'explore' : 'real');
  const { claims } = subject.testbed.target;
  const usesDefaultFaults = given.nemesis === undefined;
  const groups = usesDefaultFaults ? groupClaims(plan) : [];
  const searchedClaims = groups.length > 0 ? groups.flatMap((group) => group.claims) : claims;
  const space = createClaimedSpace(plan, searchedClaims, groups);
  // Groups of claims that differ in their faults take turns, each with a search space of its own.
  const isDivided = groups.length > 1 && plan.values.claims !== 'all';
  const strategy = isDivided
    ? mixStrategies(
        groups.map((group) => createGroupSpace(plan, group)),
        (groupSpace) => createStrategy(plan, groupSpace),
      )
    : createStrategy(plan, space);
  // If the claims have ruled out every fault, the search still requires one, so that it cannot pass.
  const claimsMayRuleOutFaults =
    usesDefaultFaults && claims.length > 0 && listDefaultFamilies(plan).length > 0;
  const couldHaveFaults = listParts(space).length > 0 || claimsMayRuleOutFaults;
  const faultlessWorkloads = plan.workloads
    .filter((workload) => usesDefaultFaults && claimsNoFault(plan, workload))
    .map((workload) => workload.name);
  return {
    ...plan,
    space,
    strategy,
    createScenario: strategy.draw,
    runsMin: isDivided ? groups.length : 1,
    command: (more) =>
      withVariables(
        plan.fixed,
        formatCommand('explore', [formatTargetForCommand(plan.fixed.target)], plan.options, more),
      ),
    requirements: [
      ...listRequirements(space, strategy, given.nemesis, faultlessWorkloads, couldHaveFaults),
      ...listClaimRequirements(plan),
      ...listRequiredParts(plan.testbed.target, plan.workloads, plan.runtime),
    ],
  };
}

function createClaimedSpace(
  plan: Plan,
  claims: readonly Claim[],
  groups: readonly ClaimGroup[],
): SearchSpace {
  const { target } = plan.testbed;
  // An attack finds the leader by itself, or takes each node in turn. So it may use the kinds that aim at a leader.
  const { parts } = chooseFamilies(plan, claims, groups, { hasLeader: true });
  const attacks = { parts, namesLeader: hasLeadsFunction(target), hasNoElections: target.hasNoElections };
  const families = chooseFamilies(plan, claims, groups, { hasLeader: hasLeader(target) });
  return createSpace(plan, { ...families, attacks });
}

/** The space of one group among several: the faults of its claims, and the workloads that test them. */
function createGroupSpace(plan: Plan, group: ClaimGroup): SearchSpace {
  const space = createClaimedSpace(plan, group.claims, [group]);
  const testsGroup = (workload: Workload): boolean =>
    listMainClaims(plan, workload).some((claim) => group.claims.includes(claim));
  // If no workload's checker tests the group, its claims are about standard checkers, such as that of the nodes' logs.
  const testsOnlyNodes = !plan.workloads.some(testsGroup);
  const workloads = plan.workloads.filter(
    (workload) => testsOnlyNodes || testsGroup(workload) || listMainClaims(plan, workload).length === 0,
  );
  const families = space.parts.map(({ family }) => family.name);
  return {
    ...space,
    fixed: { ...space.fixed, ...(testsOnlyNodes && { testsOnlyNodes }) },
    workloads: workloads.map(({ name }) => name),
    isPartlyClaimed: listTestableClaims(plan, workloads).some((claim) => !isClaimed(claim, families)),
  };
}

export function createSpace(plan: Plan, families: Families): SearchSpace {
  const { fixed, settings, nodes, values, kind } = plan;
  const { target } = plan.testbed;
  const { size } = WEIGHTS.smallCluster;
  const canBeSmall = values.nodes === undefined && size < nodes.length && size >= (target.nodesMin ?? 1);
  // A search lengthens only the timeouts and time limits that the user has left at their defaults.
  const hasDefaultTimeout = plan.options.operationTimeout === RUN_OPTIONS.operationTimeout.default;
  return {
    ...families,
    fixed,
    settings,
    workloads: plan.workloads.map(({ name }) => name),
    nodeCounts: canBeSmall ? [nodes.length, size] : [nodes.length],
    concurrency: values.concurrency,
    rate: values.rate,
    rates: Object.fromEntries(plan.workloads.map(({ name, rate }) => [name, rate])),
    allowsPatience: kind.search?.allowsLongerClientTimeouts === true && hasDefaultTimeout,
    allowsLongRuns: plan.options.timeLimit === RUN_OPTIONS.timeLimit.defaultIn.real,
    isExternal: target.system !== undefined,
    isOpaque: plan.runtime.isOpaque,
    hasCrashPoints: plan.runtime.abilities.has('crash-point'),
    hasDevices: plan.hasDevices,
    isTimely: target.needsTimelyMessages,
    hasNoElections: target.hasNoElections,
    options: rangesByWorkload(target),
  };
}

/**
 * The checker for whose failure a search of a broken variant waits. Undefined if no searched workload has it, and on
 * real clusters, where each run ends at its first violation and shrinking needs the rest of the budget.
 */
export function findAwaitedChecker({ testbed, workloads, values, runtime }: Plan): string | undefined {
  if (runtime.simulates !== true) return undefined;
  const { caughtBy } = testbed.target.variants?.[values.variant ?? ''] ?? {};
  const checkers = workloads.flatMap((workload) => listCheckers(testbed, workload));
  return checkers.find(({ name }) => name === caughtBy)?.name;
}

function createRoundSpace(plan: Plan, space: SearchSpace): RoundSpace {
  const { rareParts = [] } = space;
  const { nodes, values, runtime, testbed } = plan;
  const { nodesMin } = testbed.target;
  // A fault with a kind, such as `kill:n5`, may name a node that a smaller cluster lacks.
  const mayNameNodes = values.nemesis?.includes(':') === true;
  const isSizeFixed = values.nodes !== undefined || runtime.nodes !== undefined || mayNameNodes;
  const testsClaim = (workload: string, { family }: NemesisPart): boolean => {
    const claims = listTestableClaims(plan, [findWorkload(testbed.target, workload)]);
    return claims.some((claim) => isClaimed(claim, [family.name]));
  };
  return {
    ...space,
    nodes,
    fewestNodes: isSizeFixed ? nodes : nodes.slice(0, nodesMin),
    listRare: (workload) => rareParts.filter((part) => testsClaim(workload, part)),
    hasLeader: hasLeader(testbed.target),
    isNamed: values.nemesis !== undefined,
  };
}

/** The faults that lose data and that a default search of a server leaves out. */
export function listLeftOut({ space, values, kind }: PlannedSearch): DataLoss[] {
  if (kind.search?.explainsOmittedDataLossFaults !== true || values.nemesis !== undefined) return [];
  const searched = listParts(space).flatMap(({ family, kinds }) =>
    kinds.flatMap((faultKind) => requiredAbilities(family, faultKind)),
  );
  return DATA_LOSS.filter(([ability]) => !searched.includes(ability));
}

export function explainLeftOut(search: PlannedSearch): string[] {
  const { runtime } = search;
  const explain = ([ability]: DataLoss): string =>
    runtime.abilities.has(ability)
      ? 'not claimed (see `under` of a claim, or add --claims all)'
      : `not possible here (--nemesis ${ability} says why)`;
  return [...Map.groupBy(listLeftOut(search), explain)].map(
    ([why, lost]) => `${lost.map(([, what]) => what).join(' and ')}: ${why}`,
  );
}

/** The user's families, or else those that all these claims cover. Families that only some claims cover are rare. */
function chooseFamilies(
  plan: Plan,
  claims: readonly Claim[],
  groups: readonly ClaimGroup[],
  leader: { readonly hasLeader: boolean },
): Families {
  const { runtime, values, kind, defaultNemesis } = plan;
  const { target, families } = plan.testbed;
  const environment = { ...toFaultEnvironment(plan), ...leader };
  if (values.nemesis !== undefined) return { parts: parseNemesis(values.nemesis, environment) };
  const usable = listUsableFamilies(families, runtime, target).flatMap((family) => {
    const isUnsafe = (ability: Ability): boolean => isTooDestructive(plan, claims, family.name, ability);
    const isSafeKind = (faultKind: string): boolean => !requiredAbilities(family, faultKind).some(isUnsafe);
    const kinds = listUsefulKinds(family, environment).filter(isSafeKind);
    return kinds.length === 0 ? [] : [{ family, kinds }];
  });
  const usesOnlyDefaults = kind.search?.usesOnlyDefaultFaults === true && defaultNemesis !== undefined;
  const defaults = new Set([...listDefaultFamilies(plan), ...groups.flatMap((group) => group.families)]);
  const candidates = usesOnlyDefaults
    ? parseNemesis(formatNemesis(plan, [...defaults]), environment)
    : usable;
  const count = ({ family }: NemesisPart): number => countCovering(plan, claims, family.name);
  return {
    parts: candidates.filter((part) => count(part) === claims.length),
    rareParts: candidates.filter((part) => count(part) > 0 && count(part) < claims.length),
  };
}

function countCovering({ values }: Plan, claims: readonly Claim[], family: string): number {
  return claims.filter((claim) => isClaimed(claim, [family], values.claims)).length;
}

/** Whether a fault of this family would destroy data with this ability, which the system does not claim to survive. */
function isTooDestructive(plan: Plan, claims: readonly Claim[], family: string, ability: Ability): boolean {
  if (plan.kind.allowsDataLossFaults) return false;
  const hasNoClaims = claims.length === 0 && plan.values.claims === undefined;
  if (hasNoClaims) return listAbilities('damaging').includes(ability);
  return ability === 'power' && countCovering(plan, claims, 'power') < countCovering(plan, claims, family);
}
