/** Sorts the nodes of a graph topologically, in linear time and close to an order that the caller prefers. */
import { sequence, release } from '../columns.ts';
import type { Rules } from './components.ts';
import { kindOf, targetOf, type Graph } from './graph.ts';

/**
 * The nodes in an order in which all edges that the rules allow lead forward. The rules must have one state. Each node
 * comes at its turn in `preferred`, or as soon after it as it can. Nodes on a cycle or behind one are left out.
 */
export function sortNodes(
  { nodes, starts, edges }: Graph,
  rules: Rules,
  preferred = sequence(nodes),
): Int32Array {
  const [allowed] = rules.allowed;
  /** For each node, the number of its unsorted predecessors, plus one until its turn in `preferred` has come. */
  const waiting = new Int32Array(nodes).fill(1);
  for (let at = edges.length - 1; at >= 0; at--)
    waiting[targetOf(edges[at])] += (allowed >> kindOf(edges[at])) & 1;
  const sorted = new Int32Array(nodes);
  let end = 0;
  for (let turn = 0, next = 0; turn < nodes; turn++) {
    if (--waiting[preferred[turn]] === 0) sorted[end++] = preferred[turn];
    for (; next < end; next++) {
      for (let at = starts[sorted[next]], last = starts[sorted[next] + 1]; at < last; at++) {
        const target = targetOf(edges[at]);
        if (((allowed >> kindOf(edges[at])) & 1) === 1 && --waiting[target] === 0) sorted[end++] = target;
      }
    }
  }
  release(waiting);
  return sorted.subarray(0, end);
}
