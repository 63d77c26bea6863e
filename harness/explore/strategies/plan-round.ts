/**
 * Plans the *round* of a search on real clusters: the fixed list of runs that rounds.ts goes through. A *recipe* says
 * which faults a run has, and each workload gets one run of every recipe. Nothing here is random.
 *
 * A search may end after a few runs, so the recipes that find the most bugs come first. If the leader can be attacked,
 * most recipes go in *steps*, each of which is a fault, a wait for service and some operations (draw-real-steps.ts).
 * The other recipes consist of *stretches*, which are periods with one fault type each (schedule-stretches.ts). They
 * are for the faults that need a cluster of their own, and for systems without failovers.
 *
 * A *family* is a fault type, and a *part* is a family with the kinds of it that the search may use.
 */
import { requiredAbilities, splitKind } from '../../cluster/fault.ts';
import type { NodeId } from '../../node/program.ts';
import type { NemesisPart } from '../../run/faults/nemesis-spec.ts';
import { ON_DEMAND_ABILITIES } from '../evaluate/kept-cluster.ts';
import { listAttackParts } from './attacks.ts';
import type { Deck, StepsRequest } from './draw-real-steps.ts';
import type { Stretch, StretchPlan } from './schedule-stretches.ts';
import type { SearchSpace } from './strategy.ts';
import { WEIGHTS, getFamilyWeights } from './weights.ts';

export interface RoundRequest extends Pick<SearchSpace, 'attacks'> {
  readonly workloads: readonly string[];
  readonly nodes: readonly NodeId[];
  /** The nodes of the smallest cluster that the target allows. */
  readonly fewestNodes: readonly NodeId[];
  /** The faults that every workload gets. */
  readonly parts: readonly NemesisPart[];
  /** Returns the further faults for this workload, under which the target makes only some of its claims. */
  readonly listRare: (workload: string) => readonly NemesisPart[];
  /** Whether faults can be aimed at the leader. If not, such faults hit any one node. */
  readonly hasLeader: boolean;
  /** Whether the user has named the faults with `--nemesis`. The round then has no run without faults. */
  readonly isNamed: boolean;
}

interface Recipe extends StretchPlan {
  /** Present if the run goes in steps. Its `stretches` then only tell which families it has. */
  readonly inSteps?: StepsRequest;
}

export interface PlannedRun extends Recipe {
  readonly workload: string;
}

/** A stretch as weights.ts lists it. Without `kind`, it has all allowed kinds and the default length. */
interface ListedStretch extends Omit<Stretch, 'part'> {
  readonly family: string;
  readonly kind?: string;
}

/** The runs of a round, in order. The workloads alternate. */
export function planRound(request: RoundRequest): PlannedRun[] {
  const { early, middle, last } = planRecipes(request);
  const longRun = planSteps('long', request);
  const longRuns = longRun === undefined ? [] : [longRun];
  const faultless: Recipe = { nodes: request.nodes, stretches: [], nested: [], background: [] };
  // The run without faults follows the most promising runs, and is never the first of several.
  const faultlessIndex = Math.max(1, early.length + longRuns.length);
  const planRare = (part: NemesisPart): Recipe => {
    const onlyThisFamily = { ...request, parts: [part], attacks: { ...request.attacks, parts: [part] } };
    return planSteps('mixed', onlyThisFamily) ?? { ...faultless, stretches: [{ part }] };
  };
  const runsByWorkload = request.workloads.map((workload, index) => {
    const rare = request.listRare(workload).map(planRare);
    // Each workload begins each group with another recipe, so that a short search has tried many recipes.
    const withFaults = [early, longRuns, middle, rare, last].flatMap((group) => rotate(group, index));
    const needsFaultless = !request.isNamed || withFaults.length === 0;
    const recipes = needsFaultless ? withFaults.toSpliced(faultlessIndex, 0, faultless) : withFaults;
    return recipes.map((recipe): PlannedRun => ({ ...recipe, workload }));
  });
  return interleave(runsByWorkload);
}

/** The recipes that all workloads share, grouped by their place in the round. */
function planRecipes(request: RoundRequest): Record<'early' | 'middle' | 'last', Recipe[]> {
  const { crashRun, earlyRuns, longFaultRuns } = WEIGHTS.round;
  const resolveRun = (listed: readonly ListedStretch[]): Recipe => {
    const stretches = listed.flatMap((stretch) => resolveStretch(stretch, request) ?? []);
    return createRecipe(stretches, request);
  };
  const canBeSmaller = request.fewestNodes.length < request.nodes.length;
  const crashes = {
    ...resolveRun(crashRun),
    ...(canBeSmaller && { nodes: request.fewestNodes, nested: [] }),
  };
  const listedRecipes = earlyRuns.map(resolveRun);
  const opening = planSteps('opening', request);
  const lagging = planSteps('lagging', request);

  if (opening === undefined || lagging === undefined) {
    const [longPartition, ...otherLongFaults] = longFaultRuns.map(resolveRun);
    const early = [crashes, longPartition, ...listedRecipes].filter(hasFaults);
    const last = request.nodes.length === 1 ? [] : otherLongFaults.filter(hasFaults);
    return { early, middle: planRemainingFamilies(request.parts, early, request), last };
  }

  // Steps have the short faults already, so a scheduled run must add a smaller cluster or a longer stretch.
  const addsToSteps = (recipe: Recipe): boolean =>
    hasSmallerCluster(recipe, request) || recipe.stretches.some(({ length }) => length !== undefined);
  const scheduled = [crashes, ...listedRecipes].filter(hasFaults).filter(addsToSteps);
  // The opening run tries most families. What it cannot try comes right after it.
  const isMissedByOpening = (recipe: Recipe): boolean => {
    const [{ part }] = recipe.stretches;
    return hasSmallerCluster(recipe, request) || !suitsSteps(part, part.kinds[0]);
  };
  const missedByOpening = scheduled.filter(isMissedByOpening).map(withStepsIfDamaging);
  const lessUrgent = scheduled.filter((recipe) => !isMissedByOpening(recipe));
  const unsuitedToSteps = filterKinds(request.parts, (part, kind) => !suitsSteps(part, kind));
  return {
    early: [opening, ...missedByOpening, lagging, ...lessUrgent],
    middle: planRemainingFamilies(unsuitedToSteps, scheduled, request),
    last: [],
  };
}

/**
 * One recipe for each family that must run alone, and shared recipes for the `candidates` that no `earlier` recipe
 * tries on the full cluster.
 */
function planRemainingFamilies(
  candidates: readonly NemesisPart[],
  earlier: readonly Recipe[],
  request: RoundRequest,
): Recipe[] {
  const { soloFamilies, soloLength, stretchesMax } = WEIGHTS.round;
  const soloParts = findParts(soloFamilies, request);
  const triedParts = earlier
    .filter((recipe) => !hasSmallerCluster(recipe, request))
    .flatMap(({ stretches }) => stretches.map(({ part }) => part));
  const plannedFamilies = new Set([...triedParts, ...soloParts].map(({ family }) => family));
  const priority = ({ family }: NemesisPart): number => getFamilyWeights(family).searchShare ?? 0;
  const remaining = candidates
    .filter(({ family, kinds }) => kinds.length > 0 && !plannedFamilies.has(family))
    .sort((a, b) => priority(b) - priority(a))
    .map((part): Stretch => ({ part }));
  const sharedRuns = Map.groupBy(remaining, (_, index) => Math.floor(index / stretchesMax)).values();
  const soloRuns = soloParts.map((part) => [{ part, length: soloLength }]);
  return [...soloRuns, ...sharedRuns].map((stretches) => createRecipe(stretches, request));
}

function createRecipe(stretches: readonly Stretch[], request: RoundRequest): Recipe {
  const { nestedFamilies, backgroundFamilies } = WEIGHTS.round;
  return {
    nodes: request.nodes,
    stretches,
    nested: damagesFiles(stretches) ? [] : findParts(nestedFamilies, request),
    background: findParts(backgroundFamilies, request),
  };
}

/** A recipe in steps with this deck of faults. Undefined if the search cannot attack a leader. */
function planSteps(deck: Deck, request: RoundRequest): Recipe | undefined {
  const { nodes } = request;
  const attacks = listAttackParts({ parts: [], ...request.attacks, nodes });
  if (attacks.length === 0) return undefined;
  const parts = filterKinds(request.parts, suitsSteps);
  return {
    nodes,
    stretches: parts.map((part) => ({ part })),
    nested: [],
    background: [],
    inSteps: { deck, attacks, parts },
  };
}

/** A recipe that damages files goes in steps, so that all keys are read back after each damage. */
function withStepsIfDamaging(recipe: Recipe): Recipe {
  if (!damagesFiles(recipe.stretches)) return recipe;
  const parts = recipe.stretches.map(({ part }) => part);
  return { ...recipe, inSteps: { deck: 'damaging', attacks: [], parts } };
}

/** Undefined if the search does not allow the listed family or kind. */
function resolveStretch(
  { family, kind, length, isLong }: ListedStretch,
  request: RoundRequest,
): Stretch | undefined {
  const part = findParts([family], request).at(0);
  if (part === undefined) return undefined;
  if (kind === undefined) return { part };
  if (!part.kinds.includes(splitKind(kind).kind)) return undefined;
  const kinds = [request.hasLeader ? kind : kind.replace('leader', 'one')];
  // A single node serves nothing during a fault, so its stretches keep the short default length.
  return { part: { ...part, kinds }, isLong, length: request.nodes.length > 1 ? length : undefined };
}

/** Runs in steps may share a cluster. So their faults must need no preparation, and must leave the cluster intact. */
function suitsSteps({ family }: NemesisPart, kind: string): boolean {
  const destroysData = WEIGHTS.round.soloFamilies.some((name) => name === family.name);
  const abilities = requiredAbilities(family, splitKind(kind).kind);
  return !destroysData && !abilities.some((ability) => ON_DEMAND_ABILITIES.includes(ability));
}

function damagesFiles(stretches: readonly Stretch[]): boolean {
  const families: readonly string[] = WEIGHTS.round.fileDamageFamilies;
  return stretches.some(({ part }) => families.includes(part.family.name));
}

function hasFaults({ stretches }: Recipe): boolean {
  return stretches.length > 0;
}

function hasSmallerCluster(recipe: Recipe, request: RoundRequest): boolean {
  return recipe.nodes.length < request.nodes.length;
}

/** The search's parts for these families, in the order of the names. */
function findParts(familyNames: readonly string[], { parts }: RoundRequest): NemesisPart[] {
  return familyNames.flatMap((name) => parts.filter(({ family }) => family.name === name));
}

/** The parts with only the wanted kinds. A part without such a kind is left out. */
function filterKinds(
  parts: readonly NemesisPart[],
  isWanted: (part: NemesisPart, kind: string) => boolean,
): NemesisPart[] {
  return parts
    .map((part) => ({ ...part, kinds: part.kinds.filter((kind) => isWanted(part, kind)) }))
    .filter(({ kinds }) => kinds.length > 0);
}

/** `rotate([a, b, c], 1)` is `[b, c, a]`. */
function rotate<T>(items: readonly T[], offset: number): T[] {
  return items.map((_, index) => items[(index + offset) % items.length]);
}

/** The first item of each list, then the second item of each list, and so on. */
function interleave<T>(lists: readonly (readonly T[])[]): T[] {
  const longest = Math.max(...lists.map(({ length }) => length));
  return Array.from({ length: longest }, (_, row) =>
    lists.flatMap((list) => list.slice(row, row + 1)),
  ).flat();
}
