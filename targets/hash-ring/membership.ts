/**
 * Lets a nemesis read and change the members of the ring. The nemesis believes the view with the highest epoch, which
 * here is the length of the node's Raft log.
 *
 * Only the leader knows whether a change is pending. The nodes are asked one after another, so a follower may report a
 * longer log than the leader did. A leader with a pending change therefore reports an infinite epoch.
 */
import type { Membership } from '../../harness/cluster/membership.ts';
import { isJsonObject } from '../../harness/base/json.ts';
import type { NodeId } from '../../harness/node/program.ts';

const STATUS_MS = 500;
const REQUEST_MS = 1000;

export const membership: Membership = {
  async view(cluster, node) {
    const reply = await cluster.call(node, '_/status', {}, STATUS_MS);
    if (reply.kind !== 'answer' || !isJsonObject(reply.body)) return undefined;
    const { role, leader, settled, lastIndex } = reply.body;
    const members = reply.body.members as readonly NodeId[];
    const epoch = Number(lastIndex);
    if (settled === true) return { members, pending: false, epoch };
    if (role === 'leader') return { members, pending: true, epoch: Infinity };
    const hasLeader = role === 'follower' && leader !== null;
    return hasLeader ? { members, pending: false, epoch: epoch - 1 } : { members, pending: true, epoch };
  },
  request: (cluster, at, { change, node }) => cluster.call(at, 'members', { [change]: node }, REQUEST_MS),
};
