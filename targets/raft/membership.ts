/**
 * Lets a nemesis read and change the members of a Raft cluster. The epoch of a view is the index of the log
 * entry that set the members.
 */
import type { Membership } from '../../harness/cluster/membership.ts';
import { isJsonObject, type JsonObject } from '../../harness/base/json.ts';
import { isMembers } from './members.ts';

const STATUS_MS = 500;
/** A new server must catch up within this time. */
const CHANGE_MS = 5000;

export const membership: Membership = {
  async view(cluster, node) {
    const reply = await cluster.call(node, '_/status', {}, STATUS_MS);
    if (reply.kind !== 'answer' || !isJsonObject(reply.body) || !isMembers(reply.body)) return undefined;
    const { voters, outgoing } = reply.body;
    const status: JsonObject = reply.body;
    const epoch = Number(status['membersIndex']);
    return { members: voters, pending: outgoing.length > 0 || epoch > Number(status['commitIndex']), epoch };
  },
  async request(cluster, at, { change, node, inPlaceOf }) {
    const view = inPlaceOf === undefined ? undefined : await membership.view(cluster, at);
    if (view === undefined) return cluster.call(at, 'members', { [change]: node }, CHANGE_MS);
    const voters = [...view.members.filter((member) => member !== inPlaceOf && member !== node), node];
    return cluster.call(at, 'members', { voters }, CHANGE_MS);
  },
};
