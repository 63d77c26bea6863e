/**
 * Chooses how the recovery audit makes the cluster depend on one follower, the *necessary node* (necessity.ts): how
 * many other nodes it removes, which nodes those are, and with which type of fault.
 */
import { sum } from '../../../base/collections.ts';
import type { Random } from '../../../base/random.ts';
import type { FaultFamily } from '../../../cluster/fault.ts';
import type { NodeId } from '../../../node/program.ts';
import { countMinority, listRemovalFamilies, pickRemovalFamily } from '../../phases/removal.ts';
import type { LiveRun } from '../live-run.ts';
import { findVictims } from '../victims.ts';

/** How many of these nodes are removed at once. 0 if the system can lose none. */
export function chooseMinoritySize(run: LiveRun, nodes: readonly NodeId[]): number {
  const hasLeader = run.failovers.listLeaders() !== undefined;
  // Without a leader, each key may have only a few replicas, and removing two nodes could remove their majority.
  const sizeMax = hasLeader ? nodes.length - 1 : 1;
  return Math.min(countMinority(run.request.target, nodes.length), sizeMax);
}

/**
 * Chooses the fault type that removes the nodes. It must be a type that the run has used, so that the cluster is
 * prepared for it, or a pause, which needs no preparation. A kill is the last choice, because the restart could repair
 * the damage that the rest of the audit looks for.
 */
export function chooseRemovalFamily({ request }: LiveRun, random: Random): FaultFamily | undefined {
  const usedFamilies = request.nemesis.map(({ family }) => family);
  const mayPause = request.plan.audit?.mayPause === true;
  const pauses = mayPause ? (request.families ?? []).filter(({ name }) => name === 'pause') : [];
  const candidates = listRemovalFamilies([...usedFamilies, ...pauses], request.target);
  const withoutKill = candidates.filter(({ name }) => name !== 'kill');
  return pickRemovalFamily(withoutKill, random) ?? candidates.at(0);
}

/**
 * Returns all nodes but the necessary node: the leader first, and then the other followers in random order. The
 * necessary node is the follower that faults have taken away for longest, and so is most likely to be damaged.
 * Undefined if no fault has taken a follower away.
 */
export function chooseRemovalOrder(
  run: LiveRun,
  nodes: readonly NodeId[],
  leader: NodeId | undefined,
  random: Random,
): NodeId[] | undefined {
  const followers = random.shuffle(nodes.filter((node) => node !== leader));
  const necessaryNode = followers
    .toSorted((a, b) => measureAbsenceNs(run, b) - measureAbsenceNs(run, a))
    .at(0);
  if (necessaryNode === undefined || measureAbsenceNs(run, necessaryNode) === 0) return undefined;
  return [...nodes.filter((node) => node === leader), ...followers.filter((node) => node !== necessaryNode)];
}

/** The total time for which faults took the node away. After a long absence, a node is likely to need a snapshot. */
function measureAbsenceNs({ nemesis }: LiveRun, node: NodeId): number {
  const hits = nemesis.records.filter((record) => record.confirmed && findVictims(record, []).includes(node));
  return sum(hits.map(({ start, end = start }) => end - start));
}
