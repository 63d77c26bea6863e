/**
 * Plans the round of a search on real clusters. Each workload gets one run of every recipe. Nothing here is random.
 *
 * A search may end after a few runs, so the recipes that find the most bugs come first. Each workload has, in order:
 *
 * 1. the *early* recipes, which are the most promising;
 * 2. one long run in steps (draw-steps.ts);
 * 3. a run without faults, unless the user has named the faults;
 * 4. the *middle* recipes, for the fault types that have had no run yet;
 * 5. one run for each rare fault type, under which the target makes only some of its claims;
 * 6. the *last* recipes, which have a single long fault.
 *
 * Steps attack the leader. If a search cannot do that, all its runs consist of stretches.
 */
import { interleave } from '../../base/collections.ts';
import { type FaultFamily, requiredAbilities, splitKind } from '../../cluster/fault.ts';
import type { NodeId } from '../../node/program.ts';
import { type NemesisPart, filterKinds } from '../../run/script/nemesis-spec.ts';
import { ON_DEMAND_ABILITIES } from '../evaluate/sharing-rules.ts';
import { listAttackParts } from './attacks.ts';
import type { DeckName } from '../../steps/search/decks.ts';
import type { DeckRequest } from '../../steps/search/draw-steps.ts';
import { ROUND_WEIGHTS } from './round-weights.ts';
import type { SearchSpace } from './strategy.ts';
import { getFamilyWeights } from './weights.ts';

export interface RoundSpace extends SearchSpace {
  readonly nodes: readonly NodeId[];
  readonly fewestNodes: readonly NodeId[];
  /** Returns the rare faults that test a claim of this workload. */
  readonly listRare: (workload: string) => readonly NemesisPart[];
  /** Whether faults can be aimed at the leader. If not, such faults hit any one node. */
  readonly hasLeader: boolean;
  /** Whether the user has named the faults with `--nemesis`. The round then has no run without faults. */
  readonly isNamed: boolean;
}

export interface Stretch {
  readonly part: NemesisPart;
  /** The length as a share of the time limit. Default: `defaultLength` in round-weights.ts. */
  readonly length?: number | undefined;
  /** Whether a single fault fills the stretch. Otherwise the stretch has several short faults. */
  readonly isLong?: boolean | undefined;
}

export interface Recipe {
  readonly stretches: readonly Stretch[];
  readonly fewerNodes?: readonly NodeId[];
  /** True if the seed may not add faults of other families. */
  readonly isPlain?: boolean;
  /** Present if the run goes in steps. Its `stretches` then only tell which families it has. */
  readonly inSteps?: DeckRequest;
}

/** A stretch as round-weights.ts lists it. Without `kind`, it has all allowed kinds and the default length. */
type ListedStretch = Omit<Stretch, 'part'> & { readonly family: string; readonly kind?: string };

type SharedRecipes = Readonly<Record<'early' | 'long' | 'middle' | 'last', readonly Recipe[]>>;

export function planRound(space: RoundSpace): (Recipe & { readonly workload: string })[] {
  const { early, long, middle, last } = planSharedRecipes(space);
  const faultless: Recipe = { stretches: [], isPlain: true };
  // The run without faults is never the first of several.
  const faultlessIndex = Math.max(1, early.length + long.length);
  const runsByWorkload = space.workloads.map((workload, workloadIndex) => {
    const rare = space.listRare(workload).map((part) => planRareFamily(part, space));
    // Each workload begins each group with another recipe, so that a short search has tried many recipes.
    const withFaults = [early, long, middle, rare, last].flatMap((group) => rotate(group, workloadIndex));
    const needsFaultless = !space.isNamed || withFaults.length === 0;
    const recipes = needsFaultless ? withFaults.toSpliced(faultlessIndex, 0, faultless) : withFaults;
    return recipes.map((recipe) => ({ ...recipe, workload }));
  });
  return interleave(runsByWorkload);
}

function planSharedRecipes(space: RoundSpace): SharedRecipes {
  const attacks = listAttackParts({ parts: [], ...space.attacks, nodes: space.nodes });
  return attacks.length === 0 ? planWithoutSteps(space) : planWithSteps(space, attacks);
}

/** Runs with one long fault take the place of the attacks, unless there is a single node, which would serve nothing. */
function planWithoutSteps(space: RoundSpace): SharedRecipes {
  const { stuckSyncRun, bitFlipRun, upgradeRun, longPartitionRun, longFaultRuns } = ROUND_WEIGHTS;
  const crashes = planCrashes(space);
  const others = planListed([longPartitionRun, stuckSyncRun, bitFlipRun, upgradeRun], space);
  const onAllNodes = [...crashes.onAllNodes, ...others];
  return {
    early: [...crashes.onFewerNodes, ...onAllNodes],
    long: [],
    middle: planRemainingFamilies(space.parts, onAllNodes, space),
    last: space.nodes.length > 1 ? planListed(longFaultRuns, space) : [],
  };
}

function planWithSteps(space: RoundSpace, attacks: readonly NemesisPart[]): SharedRecipes {
  const { stuckSyncRun, bitFlipRun, upgradeRun } = ROUND_WEIGHTS;
  const inSteps = (deck: DeckName): Recipe => planSteps(deck, attacks, filterKinds(space.parts, suitsSteps));
  const { onFewerNodes, onAllNodes } = planCrashes(space);
  // Bits are flipped in steps, so that all keys are read back after each damage.
  const bitFlips = planListed([bitFlipRun], space).map(({ stretches: [{ part }] }) =>
    planSteps('damaging', [], [part]),
  );
  const upgrades = planListed([upgradeRun], space);
  // The opening deck has tried these faults already, so only the runs with a longer stretch of them are kept.
  const hasLongerStretch = ({ stretches: [first] }: Recipe): boolean => first.length !== undefined;
  const later = [...onAllNodes, ...planListed([stuckSyncRun], space)].filter(hasLongerStretch);
  const unsuitedToSteps = filterKinds(space.parts, (family, kind) => !suitsSteps(family, kind));
  return {
    early: [inSteps('opening'), ...onFewerNodes, ...bitFlips, ...upgrades, inSteps('lagging'), ...later],
    long: [inSteps('long')],
    middle: planRemainingFamilies(unsuitedToSteps, [...upgrades, ...later], space),
    last: [],
  };
}

/** The run with crashes uses the smallest cluster that the target allows. */
function planCrashes(space: RoundSpace): Record<'onFewerNodes' | 'onAllNodes', Recipe[]> {
  const { nodes, fewestNodes: fewerNodes } = space;
  const recipes = planListed([ROUND_WEIGHTS.crashRun], space);
  if (fewerNodes.length >= nodes.length) return { onFewerNodes: [], onAllNodes: recipes };
  return { onFewerNodes: recipes.map((recipe) => ({ ...recipe, fewerNodes })), onAllNodes: [] };
}

function planSteps(deck: DeckName, attacks: readonly NemesisPart[], parts: readonly NemesisPart[]): Recipe {
  return { stretches: parts.map((part) => ({ part })), inSteps: { deck, attacks, parts } };
}

/** A recipe for each listed run, with only the stretches that the search allows. Runs without any are left out. */
function planListed(runs: readonly (readonly ListedStretch[])[], space: RoundSpace): Recipe[] {
  return runs
    .map((run) => ({ stretches: run.flatMap((listed) => planStretch(listed, space) ?? []) }))
    .filter(({ stretches }) => stretches.length > 0);
}

function planStretch(
  { family, kind, length, isLong }: ListedStretch,
  space: RoundSpace,
): Stretch | undefined {
  const part = findParts([family], space).at(0);
  if (part === undefined) return undefined;
  if (kind === undefined) return { part };
  if (!part.kinds.includes(splitKind(kind).kind)) return undefined;
  const kinds = [space.hasLeader ? kind : kind.replace('leader', 'one')];
  // A single node serves nothing during a fault, so its stretches keep the short default length.
  return { part: { ...part, kinds }, isLong, length: space.nodes.length > 1 ? length : undefined };
}

function planRareFamily(part: NemesisPart, space: RoundSpace): Recipe {
  const attacks = listAttackParts({ ...space.attacks, parts: [part], nodes: space.nodes });
  if (attacks.length === 0) return { stretches: [{ part }], isPlain: true };
  return planSteps('mixed', attacks, filterKinds([part], suitsSteps));
}

/** One recipe for each family that must run alone, and shared recipes for the `candidates` that `earlier` lacks. */
function planRemainingFamilies(
  candidates: readonly NemesisPart[],
  earlier: readonly Recipe[],
  space: RoundSpace,
): Recipe[] {
  const { soloFamilies, soloLength, stretchesMax } = ROUND_WEIGHTS;
  const solo = findParts(soloFamilies, space).map((part) => ({ stretches: [{ part, length: soloLength }] }));
  const planned = [...earlier, ...solo].flatMap(({ stretches }) => stretches.map(({ part }) => part.family));
  const priority = ({ family }: NemesisPart): number => getFamilyWeights(family).searchShare ?? 0;
  const remaining = candidates
    .filter(({ family, kinds }) => kinds.length > 0 && !planned.includes(family))
    .sort((a, b) => priority(b) - priority(a))
    .map((part): Stretch => ({ part }));
  const shared = Map.groupBy(remaining, (_, index) => Math.floor(index / stretchesMax)).values();
  return [...solo, ...shared.map((stretches) => ({ stretches }))];
}

/** Runs in steps share a cluster, so their faults must leave it intact, and need no on-demand ability. */
function suitsSteps(family: FaultFamily, kind: string): boolean {
  const destroysData = ROUND_WEIGHTS.soloFamilies.some((name) => name === family.name);
  const abilities = requiredAbilities(family, kind);
  return !destroysData && !abilities.some((ability) => ON_DEMAND_ABILITIES.includes(ability));
}

export function findParts(familyNames: readonly string[], { parts }: SearchSpace): NemesisPart[] {
  return familyNames.flatMap((name) => parts.filter(({ family }) => family.name === name));
}

/** `rotate([a, b, c], 1)` is `[b, c, a]`. */
function rotate<T>(items: readonly T[], offset: number): T[] {
  return items.map((_, index) => items[(index + offset) % items.length]);
}
