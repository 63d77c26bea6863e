/** Lets a nemesis read and change the cache servers. The store decides alone, so no change is ever pending. */
import type { Membership } from '../../harness/cluster/membership.ts';
import { isJsonObject } from '../../harness/base/json.ts';
import type { Members } from './messages.ts';
import { STORE } from './placement.ts';

const VIEW_MS = 500;
const CHANGE_MS = 1000;

export const membership: Membership = {
  permanent: [STORE],
  async view(cluster, node) {
    if (node !== STORE) return undefined;
    // The status would also show a list that is not on disk yet.
    const reply = await cluster.call(node, 'members', {}, VIEW_MS);
    if (reply.kind !== 'answer' || !isJsonObject(reply.body)) return undefined;
    const { epoch, servers } = reply.body as Members;
    return { members: [STORE, ...servers], pending: false, epoch };
  },
  request: (cluster, _at, { change, node }) => cluster.call(STORE, 'members', { [change]: node }, CHANGE_MS),
};
