/** The number of nodes that store each key, if the cluster has that many. They are the key's owners. */
export const OWNERS = 3;

/**
 * How many nodes can be missing while every key still has a majority of its owners. It assumes the worst case, in which
 * all missing nodes own the same key.
 */
export function minorityOfOwners(nodes: number): number {
  return Math.ceil(Math.min(nodes, OWNERS) / 2) - 1;
}
