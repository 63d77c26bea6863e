/**
 * Plans the *round* of a search on real clusters: the fixed list of runs that rounds.ts goes through. A *recipe* says
 * which faults a run has (recipes.ts), and each workload gets one run of every recipe. Nothing here is random.
 *
 * A search may end after a few runs, so the recipes that find the most bugs come first. Each workload has, in order:
 *
 * 1. the *early* recipes, which are the most promising;
 * 2. one long run in *steps*, each of which is a fault, a wait for service and some operations;
 * 3. a run without faults, unless the user has named the faults;
 * 4. the *middle* recipes, for the fault types that have had no run yet;
 * 5. one run for each rare fault type, under which the target makes only some of its claims;
 * 6. the *last* recipes, which have a single long fault.
 *
 * Steps attack the leader. A search that cannot do that has only *scheduled* runs, which consist of *stretches*:
 * periods with one fault type (*family*) each. A *part* is a family with the kinds of it that the search may use.
 */
import { interleave } from '../../base/collections.ts';
import type { NemesisPart } from '../../run/script/nemesis-spec.ts';
import {
  type Recipe,
  type RoundRequest,
  canTakeSteps,
  createCrashRecipe,
  createListedRecipe,
  createPlainRecipe,
  createScheduledRecipe,
  createStepsRecipe,
  findParts,
  suitsSteps,
  withStepsIfDamaging,
} from './recipes.ts';
import { ROUND_WEIGHTS } from './round-weights.ts';
import { filterKinds } from './scenario-helpers.ts';
import type { Stretch } from './schedule-stretches.ts';
import { getFamilyWeights } from './weights.ts';

export interface PlannedRun extends Recipe {
  readonly workload: string;
}

/** The recipes that all workloads share, grouped by their place in the round. */
type SharedRecipes = Readonly<Record<'early' | 'long' | 'middle' | 'last', readonly Recipe[]>>;

/** The runs of a round, in order. The workloads alternate. */
export function planRound(request: RoundRequest): PlannedRun[] {
  const { early, long, middle, last } = canTakeSteps(request)
    ? planWithSteps(request)
    : planWithoutSteps(request);
  const faultless = createPlainRecipe([], request);
  // The run without faults is never the first of several.
  const faultlessIndex = Math.max(1, early.length + long.length);
  const runsByWorkload = request.workloads.map((workload, workloadIndex) => {
    const rare = request.listRare(workload).map((part) => planRareFamily(part, request));
    // Each workload begins each group with another recipe, so that a short search has tried many recipes.
    const withFaults = [early, long, middle, rare, last].flatMap((group) => rotate(group, workloadIndex));
    const needsFaultless = !request.isNamed || withFaults.length === 0;
    const recipes = needsFaultless ? withFaults.toSpliced(faultlessIndex, 0, faultless) : withFaults;
    return recipes.map((recipe): PlannedRun => ({ ...recipe, workload }));
  });
  return interleave(runsByWorkload);
}

/** Steps try most families. Scheduled runs are only for what steps cannot do. */
function planWithSteps(request: RoundRequest): SharedRecipes {
  const listed = ROUND_WEIGHTS.earlyRuns.map((run) => createListedRecipe(run, request));
  // Steps have the short faults already, so a scheduled run must add a smaller cluster or a longer stretch.
  const addsToSteps = (recipe: Recipe): boolean =>
    hasSmallerCluster(recipe, request) || recipe.stretches.some(({ length }) => length !== undefined);
  const scheduled = [createCrashRecipe(request), ...listed].filter(hasFaults).filter(addsToSteps);

  // A scheduled run is urgent if the first run in steps has not tried its main fault, or not on so small a cluster.
  const isUrgent = (recipe: Recipe): boolean => {
    const [{ part: mainPart }] = recipe.stretches;
    return hasSmallerCluster(recipe, request) || !suitsSteps(mainPart, mainPart.kinds[0]);
  };
  const unsuitedToSteps = filterKinds(request.parts, (part, kind) => !suitsSteps(part, kind));
  return {
    early: [
      createStepsRecipe('opening', request),
      ...scheduled.filter(isUrgent).map(withStepsIfDamaging),
      createStepsRecipe('lagging', request),
      ...scheduled.filter((recipe) => !isUrgent(recipe)),
    ],
    long: [createStepsRecipe('long', request)],
    middle: planRemainingFamilies(unsuitedToSteps, scheduled, request),
    last: [],
  };
}

/** All runs are scheduled. Runs with one long fault take the place of the attacks on the leader. */
function planWithoutSteps(request: RoundRequest): SharedRecipes {
  const { earlyRuns, longFaultRuns } = ROUND_WEIGHTS;
  const listed = earlyRuns.map((run) => createListedRecipe(run, request));
  const [longPartition, ...otherLongFaults] = longFaultRuns.map((run) => createListedRecipe(run, request));
  const early = [createCrashRecipe(request), longPartition, ...listed].filter(hasFaults);
  return {
    early,
    long: [],
    middle: planRemainingFamilies(request.parts, early, request),
    // A single node serves nothing during a long fault.
    last: request.nodes.length === 1 ? [] : otherLongFaults.filter(hasFaults),
  };
}

/** A run with only this family. It goes in steps if the family can attack the leader. */
function planRareFamily(part: NemesisPart, request: RoundRequest): Recipe {
  const onlyThisFamily = { ...request, parts: [part], attacks: { ...request.attacks, parts: [part] } };
  return canTakeSteps(onlyThisFamily)
    ? createStepsRecipe('mixed', onlyThisFamily)
    : createPlainRecipe([{ part }], request);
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
  const { soloFamilies, soloLength, stretchesMax } = ROUND_WEIGHTS;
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
  return [...soloRuns, ...sharedRuns].map((stretches) => createScheduledRecipe(stretches, request));
}

function hasFaults({ stretches }: Recipe): boolean {
  return stretches.length > 0;
}

function hasSmallerCluster(recipe: Recipe, request: RoundRequest): boolean {
  return recipe.nodes.length < request.nodes.length;
}

/** `rotate([a, b, c], 1)` is `[b, c, a]`. */
function rotate<T>(items: readonly T[], offset: number): T[] {
  return items.map((_, index) => items[(index + offset) % items.length]);
}
