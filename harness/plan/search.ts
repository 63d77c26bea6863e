/**
 * Plans a search, for `explore`, a suite and `clusterProperty`, simulated or on real clusters. What the options leave
 * open is the search space, from which a strategy picks each run (explore/strategies/strategy.ts).
 */
import { withVariables } from '../base/environment.ts';
import { type Ability, listAbilities } from '../cluster/abilities.ts';
import { needsPeers, supportedKinds, requiredAbilities } from '../cluster/fault.ts';
import { createApplicationTurns } from '../explore/strategies/application-turns.ts';
import type { RoundRequest } from '../explore/strategies/recipes.ts';
import { createRounds, drawServerLoad } from '../explore/strategies/rounds.ts';
import { type SearchSpace, type Strategy, listParts, mixStrategies } from '../explore/strategies/strategy.ts';
import { listRequirements } from '../explore/strategies/requirements.ts';
import { createServerSwarm, createSwarm, drawProgramLoad } from '../explore/strategies/swarm.ts';
import { listCheckers } from '../run/testbed.ts';
import { WEIGHTS } from '../explore/strategies/weights.ts';
import { formatTargetForCommand } from '../run/checkout.ts';
import { isClaimed } from '../run/checks/claims.ts';
import { listRequiredParts } from '../run/checks/requirements.ts';
import {
  type NemesisPart,
  listUsableFamilies,
  needsLeader,
  parseNemesis,
} from '../run/faults/nemesis-spec.ts';
import { type Kind, findKind, hasLeader, hasLeadsFunction } from '../run/kind.ts';
import { findWorkload } from '../run/target/load-target.ts';
import { rangesByWorkload } from '../run/target/search-options.ts';
import type { Workload } from '../run/target/workload.ts';
import {
  claimsNoFault,
  groupByClaims,
  listCandidateFaults,
  listMainClaims,
  listTestableClaims,
  noteLeftOut,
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

const DATA_LOSS = [
  ['power', 'power loss'],
  ['bit-flip', 'damaged disks'],
] as const;

const STRATEGIES: Readonly<Record<Kind['name'], (plan: Plan, space: SearchSpace) => Strategy>> = {
  program: (plan, space) =>
    plan.runtime.simulates
      ? createSwarm(space)
      : createRounds(space, describeRound(plan, space), drawProgramLoad),
  server: (plan, space) =>
    plan.runtime.simulates
      ? createServerSwarm(space, plan.runtime.nodes)
      : createRounds(space, describeRound(plan, space), drawServerLoad),
  application: ({ nodes, runtime }, space) =>
    createApplicationTurns(space, nodes, runtime.simulates === true),
};

/** Throws a UsageError that names the flag. */
export function planSearch(subject: Subject, given: RunOptions): PlannedSearch {
  const { simulates = false, name } = subject.runtime;
  const kind = findKind(subject.testbed.target, subject.runtime);
  // Commands name the runtime, unless it is the default.
  const runtime = simulates && kind.prefersSimulator ? undefined : name;
  const base = createPlan(subject, { ...given, runtime }, simulates ? 'explore' : 'real');
  const { target } = subject.testbed;
  const families = chooseFamilies(base, hasLeader(target));
  const plan = noteLeftOut(base, listParts(families).map(getName));
  // An attack finds the leader by itself, or takes each node in turn.
  const { parts } = chooseFamilies(plan, true);
  const attacks = { parts, namesLeader: hasLeadsFunction(target), hasNoElections: target.hasNoElections };
  const space = createSpace(plan, { ...families, attacks });
  const strategy = createStrategy(plan, space);
  const calm = plan.workloads.filter((one) => given.nemesis === undefined && claimsNoFault(plan, one));
  return {
    ...plan,
    space,
    strategy,
    createScenario: strategy.draw,
    command: (more) =>
      withVariables(
        plan.fixed,
        formatCommand('explore', [formatTargetForCommand(plan.fixed.target)], plan.options, more),
      ),
    requirements: [
      ...listRequirements(
        space,
        strategy,
        given.nemesis,
        calm.map(({ name }) => name),
      ),
      ...listRequiredParts(plan.testbed.target, plan.workloads, plan.runtime),
    ],
  };
}

function getName({ family }: NemesisPart): string {
  return family.name;
}

/**
 * If the claims have no family in common, random faults would seldom test any claim. Each run then keeps to the
 * families of some claims, and to a workload that tests them. A round gives each family a run of its own anyway.
 */
function createStrategy(plan: Plan, space: SearchSpace): Strategy {
  const create = STRATEGIES[plan.kind.name];
  const whole = create(plan, space);
  const { parts, rareParts = [] } = space;
  if (parts.length > 0 || rareParts.length === 0 || whole.needsWholeRuns === true) return whole;
  const { claims } = plan.testbed.target;
  const groups = groupByClaims(claims, rareParts.map(getName));
  const hasCalm = claims.some((claim) => !groups.some((group) => isClaimed(claim, group)));
  const spaces = [...groups, ...(hasCalm ? [[]] : [])]
    .map((group) => narrowSpace(plan, space, group))
    .filter(({ workloads }) => workloads.length > 0);
  return spaces.length === 0 ? whole : mixStrategies(spaces, (narrow) => create(plan, narrow));
}

/** The part of the space that tests the claims which cover this group of families. */
function narrowSpace(plan: Plan, space: SearchSpace, group: readonly string[]): SearchSpace {
  const { claims } = plan.testbed.target;
  const isTestable = (workload: Workload): boolean => {
    const main = listMainClaims(plan, workload);
    return main.length === 0 || main.some((claim) => isClaimed(claim, group));
  };
  const isRare = (name: string): boolean =>
    group.length > 0 && !group.includes(name) && claims.some((claim) => isClaimed(claim, [...group, name]));
  const parts = listParts(space).filter((part) => group.includes(getName(part)));
  return {
    ...space,
    workloads: plan.workloads.filter(isTestable).map(({ name }) => name),
    parts,
    rareParts: listParts(space).filter((part) => isRare(getName(part))),
    attacks: space.attacks && { ...space.attacks, parts },
    isPartlyClaimed: true,
  };
}

export function createSpace(plan: Plan, families: Families): SearchSpace {
  const { fixed, settings, nodes, values, kind } = plan;
  const { target } = plan.testbed;
  const { size } = WEIGHTS.smallCluster;
  const canBeSmall = values.nodes === undefined && size < nodes.length && size >= (target.nodesMin ?? 1);
  const hasUsualTimeout = plan.options.operationTimeout === RUN_OPTIONS.operationTimeout.default;
  return {
    ...families,
    fixed,
    settings,
    workloads: plan.workloads.map(({ name }) => name),
    nodeCounts: canBeSmall ? [nodes.length, size] : [nodes.length],
    concurrency: values.concurrency,
    rate: values.rate,
    rates: Object.fromEntries(plan.workloads.map(({ name, rate }) => [name, rate])),
    allowsPatience: kind.search?.allowsLongerClientTimeouts === true && hasUsualTimeout,
    allowsLongRuns: plan.options.timeLimit === RUN_OPTIONS.timeLimit.defaultIn.real,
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
export function awaitedChecker({ testbed, workloads, values, runtime }: Plan): string | undefined {
  if (runtime.simulates !== true) return undefined;
  const { caughtBy } = testbed.target.variants?.[values.variant ?? ''] ?? {};
  return workloads.flatMap((one) => listCheckers(testbed, one)).find(({ name }) => name === caughtBy)?.name;
}

function describeRound(plan: Plan, { workloads, parts, rareParts = [], attacks }: SearchSpace): RoundRequest {
  const { nodes, values, runtime, testbed } = plan;
  const { nodesMin } = testbed.target;
  // Faults that the user has written may name nodes.
  const isSizeFixed = (values.nodes ?? runtime.nodes) !== undefined || values.nemesis?.includes(':') === true;
  const testsClaim = (workload: string, { family }: NemesisPart): boolean =>
    listTestableClaims(plan, findWorkload(testbed.target, workload)).some((claim) =>
      isClaimed(claim, [family.name]),
    );
  return {
    workloads,
    nodes,
    fewestNodes: isSizeFixed ? nodes : nodes.slice(0, nodesMin),
    parts,
    listRare: (workload) => rareParts.filter((part) => testsClaim(workload, part)),
    hasLeader: hasLeader(testbed.target),
    attacks,
    isNamed: values.nemesis !== undefined,
  };
}

/** The faults that lose data and that a default search of a server leaves out, each with its name for people. */
export function listLeftOut({ space, values, kind }: PlannedSearch): (typeof DATA_LOSS)[number][] {
  if (kind.search?.explainsOmittedDataLossFaults !== true || values.nemesis !== undefined) return [];
  const searched = listParts(space).flatMap(({ family, kinds }) =>
    kinds.flatMap((one) => requiredAbilities(family, one)),
  );
  return DATA_LOSS.filter(([ability]) => !searched.includes(ability));
}

/** A clause for each reason why faults are in `listLeftOut`. */
export function explainLeftOut(search: PlannedSearch): string[] {
  const { runtime } = search;
  const explain = ([ability]: (typeof DATA_LOSS)[number]): string =>
    runtime.abilities.has(ability)
      ? 'not claimed (see `under` of a claim, or add --claims all)'
      : `not possible here (--nemesis ${ability} says why)`;
  return [...Map.groupBy(listLeftOut(search), explain)].map(
    ([why, lost]) => `${lost.map(([, what]) => what).join(' and ')}: ${why}`,
  );
}

/**
 * The families that the user names, or else all that the runtime supports and under which the target makes all of its
 * claims. Families under which it makes only some claims are rare.
 */
function chooseFamilies(plan: Plan, knowsLeader: boolean): Families {
  const { runtime, nodes, values, kind, usualNemesis } = plan;
  const { target, families } = plan.testbed;
  const { claims } = target;
  const { allowsDataLossFaults, search } = kind;
  const environment = { families, runtime, nodes, target, hasLeader: knowsLeader };
  if (values.nemesis !== undefined) return { parts: parseNemesis(values.nemesis, environment) };
  const hasNoClaims = claims.length === 0 && values.claims === undefined;
  const countClaims = (family: string): number =>
    claims.filter((claim) => isClaimed(claim, [family], values.claims)).length;
  const spares = (ability: Ability, family: string): boolean => {
    if (allowsDataLossFaults) return false;
    if (hasNoClaims) return listAbilities('damaging').includes(ability);
    // A scenario must not cut the power of a system that does not claim to survive that.
    return ability === 'power' && countClaims('power') < countClaims(family);
  };
  const isLone = runtime.simulates !== true && nodes.length === 1;
  const able = listUsableFamilies(families, runtime, target).flatMap((family) => {
    const kinds = supportedKinds(family, runtime.abilities)
      .filter((one) => !requiredAbilities(family, one).some((ability) => spares(ability, family.name)))
      .filter((one) => !isLone || !needsPeers(family, one))
      .filter((one) => knowsLeader || !needsLeader(family, one));
    return kinds.length === 0 ? [] : [{ family, kinds }];
  });
  const hasDefaults = search?.usesOnlyDefaultFaults === true && usualNemesis !== undefined;
  const supported = hasDefaults
    ? parseNemesis(listCandidateFaults(plan).join(',') || 'none', environment)
    : able;
  return {
    parts: supported.filter(({ family }) => countClaims(family.name) === claims.length),
    rareParts: supported.filter(
      ({ family: { name } }) => countClaims(name) > 0 && countClaims(name) < claims.length,
    ),
  };
}
