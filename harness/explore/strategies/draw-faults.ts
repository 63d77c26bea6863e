/**
 * Picks the fault schedule of a simulated run for the swarm.
 *
 * Most schedules mix a random subset of the families. But some bugs need one fault that nothing else disturbs, so there
 * are also *solo* schedules with only a sequence of faults, or only long crashes. For example, such a sequence alone
 * reproduces figure 8 of the Raft paper in one run of two. Mixed with all families, a hundred runs do not.
 */
import { type Random, logBetween } from '../../base/random.ts';
import { type FaultFamily, requiredAbilities } from '../../cluster/fault.ts';
import type { NodeId } from '../../node/program.ts';
import type { NemesisPart } from '../../run/script/nemesis-spec.ts';
import { type ScheduledFault, generateSchedule, numberFaults } from '../../run/script/schedule.ts';
import { GOALS, drawCoveringPartitions, formatPartition } from './covering.ts';
import { type SearchSpace, pickPartnerIndex } from './strategy.ts';
import { WEIGHTS, getFamilyWeights } from './weights.ts';

/** A fault that lasts for the whole run gets the time limit divided by this as its interval, so it begins early. */
const EARLY_START_DIVISOR = 10;
/** The *interval* of a schedule is the mean time between two faults of a family. A fault lasts about half of it. */
export const INTERVAL_PER_FAULT_DURATION = 2;
/** A partition that is given by its sides, and not by the name of a kind. */
const EXAMPLE_SIDES = 'n1/n2';

export function isFocusSeed(seed: number): boolean {
  return seed % WEIGHTS.faults.focus.everyRuns === 0;
}

/**
 * Focus runs go through all pairs of workload and family, because chance alone rarely gives a certain pair a run with
 * few other faults. Undefined for other seeds, and if the search has so few families that chance is enough.
 */
export function drawFocus(
  { workloads, parts }: SearchSpace,
  seed: number,
  random: Random,
): { workload: string; parts: NemesisPart[] } | undefined {
  const { focus, unweighted } = WEIGHTS.faults;
  if (!isFocusSeed(seed) || parts.length <= unweighted.fewMax) return undefined;
  const focusNumber = seed / focus.everyRuns;
  const focused = parts[pickPartnerIndex(focusNumber, workloads.length, parts.length)];
  const candidates = parts.filter((part) => part !== focused && hasSearchShare(part));
  const extras = random.shuffle(candidates).slice(0, random.pick(focus.extraFamilyCounts));
  return { workload: workloads[focusNumber % workloads.length], parts: [focused, ...extras] };
}

/** Whether weights.ts or the family itself gives it a least share of the runs. Other families are *unweighted*. */
function hasSearchShare({ family }: NemesisPart): boolean {
  return getFamilyWeights(family).searchShare !== undefined;
}

/** A schedule of one sort of fault that nothing else disturbs. Undefined for most runs. */
export function drawSoloSchedule(
  { parts, hasNoElections, isTimely, fixed: { timeLimitMs: limitMs } }: SearchSpace,
  nodes: readonly NodeId[],
  random: Random,
): ScheduledFault[] | undefined {
  const { sequenceChance, outages } = WEIGHTS.faults;
  const repeat = (family: FaultFamily, kinds: readonly string[], intervalMs: number): ScheduledFault[] =>
    generateSchedule([{ family, kinds }], nodes, random, { limitMs, intervalMs });

  // Some kinds are a sequence of actions, such as a rolling restart.
  const sequences = parts.flatMap(({ family, kinds }) =>
    Object.entries(family.takesMs ?? {}).flatMap(([kind, takesMs]) =>
      kinds.includes(kind) ? { family, kind, takesMs } : [],
    ),
  );
  if (sequences.length > 0 && random.chance(sequenceChance)) {
    const { family, kind, takesMs } = random.pick(sequences);
    // A family that cannot be aimed at nodes hits one leader after another, which takes elections.
    const needsElections = family.aimed === undefined;
    if (needsElections && hasNoElections === true) return undefined;
    if (takesMs < Infinity) return repeat(family, [kind], INTERVAL_PER_FAULT_DURATION * takesMs);
    // This sequence never ends, so a single fault lasts until the time limit.
    const [firstFault] = repeat(family, [kind], limitMs / EARLY_START_DIVISOR);
    return [{ ...firstFault, end: limitMs }];
  }

  // A target that needs timely messages treats a long silence as a crash. Its code for that case runs only if one node
  // stays down for seconds while the other nodes stay up, which hardly happens among other faults.
  const crashes = parts.find(({ family, kinds }) => family.name === 'crash-point' && kinds.includes('any'));
  const wantsOutages = isTimely === true && limitMs >= outages.intervalMs && random.chance(outages.chance);
  return wantsOutages && crashes ? repeat(crashes.family, outages.kinds, outages.intervalMs) : undefined;
}

export function drawFamilies({ parts, rareParts = [] }: SearchSpace, random: Random): NemesisPart[] {
  const { unweighted, rare } = WEIGHTS.faults;
  const unweightedCount = parts.filter((part) => !hasSearchShare(part)).length;
  // If there are only a few families, as when the user has named them, each should be in many runs.
  const areFew = unweightedCount <= unweighted.fewMax;
  const wantedChance = areFew ? 1 : random.pick(unweighted.meanCounts) / unweightedCount;
  const baseChance = Math.min(unweighted.chanceMax, wantedChance);
  // A rare family keeps some of the target's claims from being tested, so few runs get any.
  const rareChance = Math.min(rare.chanceEach, rare.chanceSumMax / rareParts.length);
  const findChance = (family: FaultFamily): number =>
    Math.max(baseChance, getFamilyWeights(family).searchShare ?? 0);
  const regular = parts.filter(({ family }) => random.chance(findChance(family)));
  return [...regular, ...rareParts.filter(() => random.chance(rareChance))];
}

/** A schedule that mixes these families. Each gets a random subset of its kinds, and its own interval. */
export function drawSchedule(
  parts: readonly NemesisPart[],
  { fixed: { timeLimitMs: limitMs }, isExternal }: SearchSpace,
  nodes: readonly NodeId[],
  random: Random,
): ScheduledFault[] {
  const { kindChance, coveringChance, intervalMs: range, shortServerRun } = WEIGHTS.faults;
  // The faults of a server's short run come faster, to fit into it.
  const high = isExternal && limitMs <= shortServerRun.timeLimitMs ? limitMs / 2 : range.high;
  const drawFamilyFaults = (part: NemesisPart): ScheduledFault[] => {
    const { family } = part;
    const pickedKinds = part.kinds.filter(() => random.chance(kindChance));
    const kinds = pickedKinds.length === 0 ? [random.pick(part.kinds)] : pickedKinds;
    const low = getFamilyWeights(family).intervalMsMin ?? range.low;
    const intervalMs = logBetween(random, { low, high: Math.max(low, high) });
    const faults = generateSchedule([{ family, kinds }], nodes, random, { limitMs, intervalMs });
    const shouldCover = allowsAnyPartition(part) && random.chance(coveringChance);
    return shouldCover ? withCoveringPartitions(faults, family, nodes, random) : faults;
  };
  const faults = parts.filter(({ kinds }) => kinds.length > 0).flatMap(drawFamilyFaults);
  return numberFaults(faults.map((fault) => ({ ...fault, keepsLength: true })));
}

/** Whether the family cuts links along any sides that it is given, and the search may use all of its kinds. */
function allowsAnyPartition({ family, kinds }: NemesisPart): boolean {
  // `explicit` lets a family take a text in place of a kind. For a family that cuts links, the text names the sides.
  const acceptsSides =
    family.explicit !== undefined && requiredAbilities(family, EXAMPLE_SIDES).includes('cut');
  return acceptsSides && kinds.length === Object.keys(family.kinds).length;
}

function withCoveringPartitions(
  faults: readonly ScheduledFault[],
  family: FaultFamily,
  nodes: readonly NodeId[],
  random: Random,
): ScheduledFault[] {
  const partitions = drawCoveringPartitions(random.pick(GOALS), nodes, random, faults.length);
  if (partitions.length === 0) return [...faults];
  return faults.map((fault, index) => {
    const sides = formatPartition(partitions[index % partitions.length]);
    return { ...fault, plan: family.plan(sides, nodes, random) };
  });
}
