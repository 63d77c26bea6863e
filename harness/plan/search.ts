/**
 * Plans a search, for `explore`, a suite and `clusterProperty`, simulated or on real clusters. What the options leave
 * open is the search space, from which explore/swarm.ts picks each run.
 */
import { isApplication } from '../cluster/application.ts';
import type { Ability } from '../cluster/cluster.ts';
import { needsPeers, supportedKinds, requiredAbilities } from '../cluster/fault.ts';
import { DAMAGING } from '../explore/evaluate/kept-cluster.ts';
import { type SearchSpace, drawScenario } from '../explore/swarm.ts';
import { type Turn, planRound } from '../explore/rounds.ts';
import { listCheckers } from '../explore/testbed.ts';
import { WEIGHTS } from '../explore/weights.ts';
import { listSettings } from '../outside/operator.ts';
import { targetInCommand } from '../run/checkout.ts';
import { isClaimed } from '../run/checks/claims.ts';
import { type Requirement, requiredFaults, requiredParts, underFault } from '../run/checks/requirements.ts';
import { type NemesisPart, ableFamilies, parseNemesis } from '../run/faults/nemesis-spec.ts';
import { findWorkload } from '../run/load-target.ts';
import { rangesByWorkload } from '../run/search-options.ts';
import type { Target } from '../run/target.ts';
import { RUN_OPTIONS, type RunOptions, formatCommand } from './options.ts';
import { type Plan, type Runs, type Subject, createPlan } from './plan.ts';

export interface PlannedSearch extends Runs {
  readonly space: SearchSpace;
  /** The command for a search in the same space, with these flags of `explore`. */
  readonly command: (more?: Parameters<typeof formatCommand>[3]) => string;
}

type Families = Pick<SearchSpace, 'parts' | 'rareParts'>;

/** The nemesis would skip these faults if no node says that it leads, and their time would be lost. */
const OF_LEADERS = /^hunt:|leader|past-lease|split-vote/;

const DATA_LOSS = [
  ['power', 'power loss'],
  ['bit-flip', 'damaged disks'],
] as const;

/** Throws a UsageError that names the flag. */
export function planSearch(subject: Subject, given: RunOptions): PlannedSearch {
  const { simulates = false, name } = subject.runtime;
  // Commands name the runtime, unless it is the default of node programs.
  const runtime = simulates && !isApplication(subject.runtime) ? undefined : name;
  // An application's run has several stretches of faults, and needs as much time as a test.
  const timeLimit =
    given.timeLimit ?? (isApplication(subject.runtime) ? RUN_OPTIONS.timeLimit.default : undefined);
  const plan = createPlan(subject, { ...given, runtime, timeLimit }, simulates ? 'explore' : 'real');
  const space = createSpace(plan, chooseFamilies(plan));
  return {
    ...plan,
    space,
    createScenario: (seed) => drawScenario(space, seed),
    command: (more) => formatCommand('explore', [targetInCommand(plan.fixed.target)], plan.options, more),
    requirements: [
      ...searchRequirements(space, given.nemesis),
      ...requiredParts(plan.testbed.target, plan.workloads, plan.runtime),
    ],
  };
}

export function createSpace(plan: Plan, families: Families): SearchSpace {
  const { fixed, settings, nodes, values, runtime } = plan;
  const { target } = plan.testbed;
  const { size } = WEIGHTS.smallCluster;
  const canBeSmall = values.nodes === undefined && size < nodes.length && size >= (target.nodesMin ?? 1);
  const real = {
    round: runtime.simulates === true || isApplication(runtime) ? undefined : planRealRound(plan, families),
    isOutside: target.system !== undefined,
  };
  return {
    ...families,
    fixed,
    settings,
    workloads: plan.workloads.map(({ name }) => name),
    nodeCounts: canBeSmall ? [nodes.length, size] : [nodes.length],
    concurrency: values.concurrency,
    rate: values.rate,
    rates: Object.fromEntries(plan.workloads.map(({ name, rate }) => [name, rate])),
    allowsPatience:
      real.isOutside &&
      !isApplication(runtime) &&
      plan.options.operationTimeout === RUN_OPTIONS.operationTimeout.default,
    isTimely: target.needsTimelyMessages,
    hasNoElections: target.hasNoElections,
    options: rangesByWorkload(target),
    application: isApplication(runtime) ? nodes : undefined,
    real: runtime.simulates === true ? undefined : real,
  };
}

/** A search on real clusters or of an application has so few runs that it must also show each workload. */
export function searchRequirements(
  { parts, rareParts = [], workloads, real, application }: SearchSpace,
  nemesis: string | undefined,
): Requirement[] {
  const faults = parts.length + rareParts.length === 0 ? [] : requiredFaults(nemesis);
  const each = (real ?? application) === undefined ? [] : workloads.map((name) => `workload ${name}`);
  return [...faults, ...(faults.length === 0 ? each : each.map(underFault))];
}

function planRealRound(plan: Plan, { parts, rareParts = [] }: Families): Turn[] {
  const { nodes, values, runtime, testbed, workloads } = plan;
  const { claims, nodesMin } = testbed.target;
  // Faults that the user has written may name nodes.
  const isSizeFixed = (values.nodes ?? runtime.nodes) !== undefined || values.nemesis?.includes(':') === true;
  const testsClaim = (workload: string, { family }: NemesisPart): boolean =>
    listCheckers(testbed, findWorkload(testbed.target, workload)).some(({ name }) =>
      claims.some((claim) => claim.checker === name && isClaimed(claim, [family.name])),
    );
  return planRound({
    workloads: workloads.map(({ name }) => name),
    nodes,
    fewestNodes: isSizeFixed ? nodes : nodes.slice(0, nodesMin),
    parts,
    listRare: (workload) => rareParts.filter((part) => testsClaim(workload, part)),
    hasLeader: hasLeader(testbed.target),
    isNamed: values.nemesis !== undefined,
  });
}

function hasLeader({ system }: Target): boolean {
  return system === undefined || listSettings(system).some(({ leads }) => leads);
}

/** Whether a default search of a server leaves out power loss or damaged disks: a clause for each, with the reason. */
export function explainLeftOut({ space, runtime, values }: PlannedSearch): string[] {
  const { real, parts, rareParts = [] } = space;
  if (real?.isOutside !== true || real.round === undefined || values.nemesis !== undefined) return [];
  const searched = [...parts, ...rareParts].flatMap(({ family, kinds }) =>
    kinds.flatMap((kind) => requiredAbilities(family, kind)),
  );
  const explain = ([ability]: (typeof DATA_LOSS)[number]): string =>
    runtime.abilities.has(ability)
      ? 'not claimed (see `under` of a claim, or add --claims all)'
      : `not possible here (--nemesis ${ability} says why)`;
  const missing = DATA_LOSS.filter(([ability]) => !searched.includes(ability));
  return [...Map.groupBy(missing, explain)].map(
    ([why, lost]) => `${lost.map(([, what]) => what).join(' and ')}: ${why}`,
  );
}

/**
 * The families that the user names, or else all that the runtime supports and under which the target makes all of its
 * claims. Families under which it makes only some claims are rare.
 */
function chooseFamilies({ testbed: { target, families }, runtime, nodes, values }: Plan): Families {
  const { claims } = target;
  if (values.nemesis !== undefined)
    return { parts: parseNemesis(values.nemesis, { families, runtime, nodes, target }) };
  // Few systems survive damaged data. An external system meets it only if its claims or the user ask for that.
  const sparesData = target.system !== undefined && claims.length === 0 && values.claims === undefined;
  const countClaims = (family: string): number =>
    claims.filter((claim) => isClaimed(claim, [family], values.claims)).length;
  const spares = (ability: Ability, family: string): boolean =>
    (sparesData && DAMAGING.includes(ability)) ||
    // A scenario must not cut the power of a system that does not claim to survive that.
    (target.system !== undefined && ability === 'power' && countClaims('power') < countClaims(family));
  const isLone = runtime.simulates !== true && nodes.length === 1;
  const able = ableFamilies(families, runtime, target).flatMap((family) => {
    const kinds = supportedKinds(family, runtime.abilities)
      .filter((kind) => !requiredAbilities(family, kind).some((ability) => spares(ability, family.name)))
      .filter((kind) => !isLone || !needsPeers(family, kind))
      .filter((kind) => hasLeader(target) || !OF_LEADERS.test(`${family.name}:${kind}`));
    return kinds.length === 0 ? [] : [{ family, kinds }];
  });
  // Most other families hunt leaders or damage files, which tests the database and not the application.
  const usual = isApplication(runtime) ? (target.nemesis ?? runtime.nemesis) : undefined;
  const supported = usual === undefined ? able : parseNemesis(usual, { families, runtime, nodes, target });
  return {
    parts: supported.filter(({ family }) => countClaims(family.name) === claims.length),
    rareParts: supported.filter(
      ({ family: { name } }) => countClaims(name) > 0 && countClaims(name) < claims.length,
    ),
  };
}
