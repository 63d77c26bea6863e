/**
 * Picks a small set of network partitions that together separate the nodes in every way of a certain sort.
 *
 * Most bugs under partitions need only a few nodes to be separated, but the search cannot know which nodes. A *goal* is
 * a sort of separation, such as "any two nodes". A partition *covers* a separation if it keeps those nodes apart. For
 * four nodes, `n1-n2/n3-n4` and `n1-n3/n2-n4` cover all six pairs. Independent random partitions need many more tries
 * for that (Majumdar and Niksic, "Why is random testing effective for partition tolerance bugs?", POPL 2018).
 */
import type { NodeId } from '../../node/program.ts';
import type { Random } from '../../base/random.ts';

/** Groups of nodes. A node reaches only the nodes of its own group. */
export type Partition = readonly (readonly NodeId[])[];

/** One case of a goal: sets of nodes, of which no two may have nodes in the same group. */
type Separation = readonly (readonly NodeId[])[];

export const GOALS = [
  // Any two nodes are in different groups.
  '2-splitting',
  // Any three nodes are in three different groups.
  '3-splitting',
  // Any node is apart from any two other nodes.
  '1,2-separation',
  // Any largest minority is apart from all other nodes.
  'minority-isolation',
] as const;

export type Goal = (typeof GOALS)[number];

/** The number of random partitions from which the best is chosen. More would give smaller sets, and take longer. */
const CANDIDATE_COUNT = 8;
/** If a cluster has more subsets of nodes than this, a random sample of this size is covered. It bounds the work. */
const SUBSETS_MAX = 100;
/** Two nodes can be separated in only one way, so there is nothing to choose. */
const NODES_MIN = 3;

/** Chooses greedily: each partition is the candidate that covers the most remaining separations. */
export function drawCoveringPartitions(
  goal: Goal,
  nodes: readonly NodeId[],
  random: Random,
  countMax = Infinity,
): Partition[] {
  if (nodes.length < NODES_MIN) return [];
  let uncovered = listSeparations(goal, nodes, random);
  const chosen: Partition[] = [];
  while (uncovered.length > 0 && chosen.length < countMax) {
    const candidates = Array.from({ length: CANDIDATE_COUNT }, () => drawPartition(goal, nodes, random));
    // This candidate covers at least one separation, so the loop always makes progress.
    candidates.push(buildPartition(uncovered[0], nodes));
    const results = candidates.map((partition) => ({
      partition,
      remaining: uncovered.filter((separation) => !covers(partition, separation)),
    }));
    const best = results.reduce((a, b) => (b.remaining.length < a.remaining.length ? b : a));
    chosen.push(best.partition);
    uncovered = best.remaining;
  }
  return chosen;
}

/** The partition as `--nemesis` takes it, such as `n1-n2/n3-n4-n5`. */
export function formatPartition(partition: Partition): string {
  return partition.map((group) => group.join('-')).join('/');
}

function covers(partition: Partition, separation: Separation): boolean {
  return partition.every(
    (group) => separation.filter((set) => set.some((node) => group.includes(node))).length <= 1,
  );
}

function listSeparations(goal: Goal, nodes: readonly NodeId[], random: Random): Separation[] {
  const subsetsOfSize = (size: number): NodeId[][] => sampleSubsets(nodes, size, random);
  switch (goal) {
    case '2-splitting':
      return subsetsOfSize(2).map(([a, b]) => [[a], [b]]);
    case '3-splitting':
      return subsetsOfSize(3).map(([a, b, c]) => [[a], [b], [c]]);
    case '1,2-separation':
      return subsetsOfSize(3).flatMap((subset) => subset.map((node) => buildPartition([[node]], subset)));
    case 'minority-isolation':
      return subsetsOfSize(countLargestMinority(nodes)).map((minority) => buildPartition([minority], nodes));
  }
}

export function countLargestMinority(nodes: readonly NodeId[]): number {
  return Math.ceil(nodes.length / 2) - 1;
}

/** A random partition for the goal. Its groups have nearly equal sizes, since such partitions cover most on average. */
function drawPartition(goal: Goal, nodes: readonly NodeId[], random: Random): Partition {
  const shuffled = random.shuffle(nodes);
  if (goal === 'minority-isolation') {
    const size = countLargestMinority(nodes);
    return [shuffled.slice(0, size), shuffled.slice(size)];
  }
  const groupCount = goal === '3-splitting' ? 3 : 2;
  return Array.from({ length: groupCount }, (_, group) =>
    shuffled.filter((_node, index) => index % groupCount === group),
  );
}

function buildPartition(sets: Separation, nodes: readonly NodeId[]): Partition {
  const remainingNodes = nodes.filter((node) => !sets.flat().includes(node));
  return [...sets, remainingNodes].filter((group) => group.length > 0);
}

/** All subsets of this size in random order, or `SUBSETS_MAX` random subsets if there are more. */
function sampleSubsets<T>(items: readonly T[], size: number, random: Random): T[][] {
  if (countSubsets(items.length, size) <= SUBSETS_MAX) return random.shuffle(listSubsets(items, size));
  return Array.from({ length: SUBSETS_MAX }, () => random.shuffle(items).slice(0, size));
}

function countSubsets(itemCount: number, size: number): number {
  return size === 0 ? 1 : (countSubsets(itemCount - 1, size - 1) * itemCount) / size;
}

function listSubsets<T>(items: readonly T[], size: number): T[][] {
  if (size === 0) return [[]];
  return items.flatMap((item, index) =>
    listSubsets(items.slice(index + 1), size - 1).map((tail) => [item, ...tail]),
  );
}
