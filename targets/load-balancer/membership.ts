/** Lets a nemesis read and change the members. A removal is pending while the backend finishes its requests. */
import type { Membership } from '../../harness/cluster/membership.ts';
import { isJsonObject } from '../../harness/base/json.ts';
import { BALANCERS, REGISTRAR, type Members } from './members.ts';

const STATUS_MS = 500;
const CHANGE_MS = 1000;

export const membership: Membership = {
  permanent: BALANCERS,
  async view(cluster, node) {
    if (node !== REGISTRAR) return undefined;
    const reply = await cluster.call(node, '_/status', {}, STATUS_MS);
    if (reply.kind !== 'answer' || !isJsonObject(reply.body)) return undefined;
    const { epoch, backends, leaving } = reply.body['members'] as Members;
    return { members: [...BALANCERS, ...backends, ...leaving], pending: leaving.length > 0, epoch };
  },
  request: (cluster, _at, { change, node }) =>
    cluster.call(REGISTRAR, 'members', { [change]: node }, CHANGE_MS),
};
