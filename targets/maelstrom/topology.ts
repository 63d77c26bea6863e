/** The neighbours that `broadcast` suggests to each node. Nodes may ignore them: the network connects all nodes. */
import type { NodeId } from '../../harness/node/program.ts';

type Rule = (lower: number, higher: number, nodes: number) => boolean;

const tree =
  (children: number): Rule =>
  (lower, higher) =>
    lower === Math.floor((higher - 1) / children);

const RULES = {
  grid(lower, higher, nodes) {
    const width = Math.ceil(Math.sqrt(nodes));
    return higher === lower + width || (higher === lower + 1 && higher % width !== 0);
  },
  line: tree(1),
  tree: tree(2),
  tree2: tree(2),
  tree3: tree(3),
  tree4: tree(4),
  total: () => true,
} satisfies Record<string, Rule>;

/** A layout of neighbours for the `broadcast` workload, such as `grid`, `line`, `tree` or `total`. */
export type Topology = keyof typeof RULES;

export const TOPOLOGIES = Object.keys(RULES) as Topology[];

export function neighbours(topology: Topology, nodes: readonly NodeId[]): Record<NodeId, NodeId[]> {
  const joins = (a: number, b: number): boolean =>
    a !== b && RULES[topology](Math.min(a, b), Math.max(a, b), nodes.length);
  return Object.fromEntries(nodes.map((node, a) => [node, nodes.filter((_, b) => joins(a, b))]));
}
