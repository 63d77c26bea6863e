/**
 * Partitions that are chosen to cover a goal. Most bugs under partitions need only a few nodes to be separated in a
 * certain way: two nodes, a leader from its majority, or a minority from the others. A small set of partitions covers
 * all these cases for all nodes (Majumdar and Niksic, "Why is random testing effective for partition tolerance bugs?",
 * POPL 2018). Independently drawn partitions need many more to cover the same.
 */
import type { NodeId } from '../../node/program.ts';
import type { Random } from '../../base/random.ts';

/** Groups of nodes that can reach only their own group. */
export type Partition = readonly (readonly NodeId[])[];

/** The goals, in the paper's terms; the numbers are its k and l. */
export const GOALS = ['2-splitting', '3-splitting', '1,2-separation', 'minority-isolation'] as const;

export type Goal = (typeof GOALS)[number];

/** How many random partitions to compare for each one that is chosen. */
const CANDIDATES = 8;
/** The most cases to cover. If a cluster has more, this many are sampled. */
const GOALS_MAX = 100;
/** Two nodes can be separated in only one way. */
const NODES_MIN = 3;

/** Up to `most` partitions that together cover the goal, the most useful first. Empty for too few nodes. */
export function coveringFamily(
  goal: Goal,
  nodes: readonly NodeId[],
  random: Random,
  most = Infinity,
): Partition[] {
  if (nodes.length < NODES_MIN) return [];
  let open = separationsOf(goal, nodes, random);
  const family: Partition[] = [];
  while (open.length > 0 && family.length < most) {
    const candidates = Array.from({ length: CANDIDATES }, () => drawPartition(goal, nodes, random));
    // Add a candidate that is built for an uncovered case, so that each round makes progress.
    candidates.push(partitionFor(open[0], nodes));
    const best = candidates
      .map((partition) => ({ partition, left: open.filter((one) => !covers(partition, one)) }))
      .reduce((a, b) => (b.left.length < a.left.length ? b : a));
    family.push(best.partition);
    open = best.left;
  }
  return family;
}

/** The text for `--nemesis`: `n1-n2/n3-n4-n5`. */
export function partitionText(partition: Partition): string {
  return partition.map((group) => group.join('-')).join('/');
}

/** Sets of nodes that must be in different groups. `alone`: the first set must have a group to itself. */
interface Separation {
  readonly sets: readonly (readonly NodeId[])[];
  readonly alone: boolean;
}

function covers(partition: Partition, { sets, alone }: Separation): boolean {
  const homes = sets.map((set) => partition.filter((group) => group.some((node) => set.includes(node))));
  const apart = new Set(homes.flat()).size === homes.flat().length;
  if (!apart || !alone) return apart;
  const [first = []] = sets;
  return partition.some(
    (group) => group.length === first.length && group.every((node) => first.includes(node)),
  );
}

function separationsOf(goal: Goal, nodes: readonly NodeId[], random: Random): Separation[] {
  const some = (size: number): NodeId[][] => subsets(nodes, size, random);
  const singles = (set: readonly NodeId[]): Separation => ({ sets: set.map((node) => [node]), alone: false });
  switch (goal) {
    case '2-splitting':
      return some(2).map(singles);
    case '3-splitting':
      return some(3).map(singles);
    case '1,2-separation':
      return some(3).flatMap((set) =>
        set.map((one) => ({ sets: [[one], set.filter((other) => other !== one)], alone: false })),
      );
    case 'minority-isolation':
      return some(minorityOf(nodes)).map((set) => ({ sets: [set], alone: true }));
  }
}

/** The largest minority. */
function minorityOf(nodes: readonly NodeId[]): number {
  return Math.ceil(nodes.length / 2) - 1;
}

/** Groups of nearly equal size: on average, even partitions cover most. */
function drawPartition(goal: Goal, nodes: readonly NodeId[], random: Random): Partition {
  const order = random.shuffle(nodes);
  if (goal === 'minority-isolation') {
    const size = minorityOf(nodes);
    return [order.slice(0, size), order.slice(size)];
  }
  const count = goal === '3-splitting' ? 3 : 2;
  return Array.from({ length: count }, (_, group) => order.filter((_node, index) => index % count === group));
}

function partitionFor({ sets }: Separation, nodes: readonly NodeId[]): Partition {
  const rest = nodes.filter((node) => !sets.flat().includes(node));
  return [...sets, rest].filter((group) => group.length > 0);
}

/** All subsets of this size in a drawn order, or as many as the limit allows. */
function subsets<T>(items: readonly T[], size: number, random: Random): T[][] {
  if (numberOfSubsets(items.length, size) <= GOALS_MAX) return random.shuffle(every(items, size));
  return Array.from({ length: GOALS_MAX }, () => random.shuffle(items).slice(0, size));
}

function numberOfSubsets(count: number, size: number): number {
  return size === 0 ? 1 : (numberOfSubsets(count - 1, size - 1) * count) / size;
}

function every<T>(items: readonly T[], size: number): T[][] {
  if (size === 0) return [[]];
  return items.flatMap((item, index) =>
    every(items.slice(index + 1), size - 1).map((rest) => [item, ...rest]),
  );
}
