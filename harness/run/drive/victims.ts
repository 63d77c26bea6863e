/**
 * The *victims* of a fault are the nodes that it takes away from the rest of the cluster. A test of a failover waits
 * for the other nodes to serve, and asks the victims for stale data.
 */
import type { NodeId } from '../../node/program.ts';
import type { FaultRecord } from '../../store/results.ts';

/**
 * The victims of a partition are all sides but the largest. Of two equally large sides, the side with a leader is taken
 * away. The victims of any other fault are the nodes that it hits.
 */
export function findVictims({ sides, nodes }: FaultRecord, leaders: readonly NodeId[]): readonly NodeId[] {
  if (sides === undefined) return nodes;
  const leaderRank = (side: readonly NodeId[]): number =>
    side.some((node) => leaders.includes(node)) ? 1 : 0;
  const [_mainSide, ...victimSides] = sides.toSorted(
    (a, b) => b.length - a.length || leaderRank(a) - leaderRank(b),
  );
  return victimSides.flat();
}
