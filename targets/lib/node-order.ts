/** The order of node names, by which nodes and clients agree on the roles in a cluster. */
import type { NodeId } from '../../harness/node/program.ts';

export function inOrder(a: NodeId, b: NodeId): number {
  return a.length - b.length || (a < b ? -1 : 1);
}
