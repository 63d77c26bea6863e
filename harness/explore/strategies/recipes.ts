/**
 * Builds the *recipes* for the runs of a search on real clusters. A recipe says which nodes and which faults a run has,
 * and leaves the details to the seed. plan-round.ts chooses the recipes and their order. There are two sorts:
 *
 * - A run in *steps* repeats a fault, a wait for service and some operations (draw-real-steps.ts). Most of its faults
 *   take the leader away, so the search must be able to attack a leader.
 * - A *scheduled* run consists of *stretches*, which are periods with one fault type each (schedule-stretches.ts).
 *
 * A *family* is a fault type, and a *part* is a family with the kinds of it that the search may use.
 */
import { requiredAbilities, splitKind } from '../../cluster/fault.ts';
import type { NodeId } from '../../node/program.ts';
import type { NemesisPart } from '../../run/script/nemesis-spec.ts';
import { ON_DEMAND_ABILITIES } from '../evaluate/sharing-rules.ts';
import { listAttackParts } from './attacks.ts';
import type { DeckName } from './decks.ts';
import type { StepsRequest } from './draw-real-steps.ts';
import { ROUND_WEIGHTS } from './round-weights.ts';
import { filterKinds } from './scenario-helpers.ts';
import type { Stretch, StretchPlan } from './schedule-stretches.ts';
import type { SearchSpace } from './strategy.ts';

/** What a search on real clusters may use. */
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

export interface Recipe extends StretchPlan {
  /** Present if the run goes in steps. Its `stretches` then only tell which families it has. */
  readonly inSteps?: StepsRequest;
}

/** A stretch as round-weights.ts lists it. Without `kind`, it has all allowed kinds and the default length. */
interface ListedStretch extends Omit<Stretch, 'part'> {
  readonly family: string;
  readonly kind?: string;
}

/** The recipe for a run that round-weights.ts lists. It has no stretches if the search allows none of them. */
export function createListedRecipe(listed: readonly ListedStretch[], request: RoundRequest): Recipe {
  const stretches = listed.flatMap((stretch) => resolveStretch(stretch, request) ?? []);
  return createScheduledRecipe(stretches, request);
}

/** The recipe in which nodes crash and lose power. It has the smallest cluster, since replicas hide what was lost. */
export function createCrashRecipe(request: RoundRequest): Recipe {
  const recipe = createListedRecipe(ROUND_WEIGHTS.crashRun, request);
  const canBeSmaller = request.fewestNodes.length < request.nodes.length;
  return canBeSmaller ? { ...recipe, nodes: request.fewestNodes, nested: [] } : recipe;
}

/** A recipe with these stretches, to which the seed may add nested faults and background faults. */
export function createScheduledRecipe(stretches: readonly Stretch[], request: RoundRequest): Recipe {
  const { nestedFamilies, backgroundFamilies } = ROUND_WEIGHTS;
  return {
    nodes: request.nodes,
    stretches,
    nested: damagesFiles(stretches) ? [] : findParts(nestedFamilies, request),
    background: findParts(backgroundFamilies, request),
  };
}

/** A recipe with these stretches and no other faults. */
export function createPlainRecipe(stretches: readonly Stretch[], { nodes }: RoundRequest): Recipe {
  return { nodes, stretches, nested: [], background: [] };
}

/** Whether the search can attack a leader, which the recipes of `createStepsRecipe` need. */
export function canTakeSteps(request: RoundRequest): boolean {
  return listAttacks(request).length > 0;
}

export function createStepsRecipe(deck: DeckName, request: RoundRequest): Recipe {
  const parts = filterKinds(request.parts, suitsSteps);
  const stretches = parts.map((part) => ({ part }));
  return {
    ...createPlainRecipe(stretches, request),
    inSteps: { deck, attacks: listAttacks(request), parts },
  };
}

function listAttacks({ attacks, nodes }: RoundRequest): NemesisPart[] {
  return attacks === undefined ? [] : listAttackParts({ ...attacks, nodes });
}

/** A recipe that damages files goes in steps, so that all keys are read back after each damage. */
export function withStepsIfDamaging(recipe: Recipe): Recipe {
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

/**
 * Whether a run in steps may have this kind of fault. Such runs share a cluster. So the fault must leave the cluster
 * intact, and must not need an ability that is set up only on demand when a cluster starts.
 */
export function suitsSteps({ family }: NemesisPart, kind: string): boolean {
  const destroysData = ROUND_WEIGHTS.soloFamilies.some((name) => name === family.name);
  const abilities = requiredAbilities(family, splitKind(kind).kind);
  return !destroysData && !abilities.some((ability) => ON_DEMAND_ABILITIES.includes(ability));
}

function damagesFiles(stretches: readonly Stretch[]): boolean {
  const families: readonly string[] = ROUND_WEIGHTS.fileDamageFamilies;
  return stretches.some(({ part }) => families.includes(part.family.name));
}

/** The search's parts for these families, in the order of the names. */
export function findParts(familyNames: readonly string[], { parts }: RoundRequest): NemesisPart[] {
  return familyNames.flatMap((name) => parts.filter(({ family }) => family.name === name));
}
