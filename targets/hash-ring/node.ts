/** The node program. A node runs the store for its share of the data, and a replica of the Raft group (group.ts). */
import type { NodeProgram } from '../../harness/node/program.ts';
import { Replica } from '../abd-register/replica.ts';
import { ofVoters } from '../raft/members.ts';
import { Storage } from '../raft/storage.ts';
import { Services } from '../lib/services.ts';
import { firstMembers, Group } from './group.ts';
import { ringOptions } from './options.ts';
import { Placement } from './placement.ts';
import { HashRing } from '../lib/rings/ring.ts';
import { Store } from './store.ts';

const PARTS = { Store, Ring: HashRing };

export function ringProgram(replaced: Partial<typeof PARTS> = {}): NodeProgram {
  const parts = { ...PARTS, ...replaced };
  return {
    async start(context) {
      const { limits, raft } = ringOptions(context.options);
      const services = new Services(context);
      const storeContext = services.contextOf('store');
      const groupContext = services.contextOf('group');
      const members = firstMembers(context);
      const placement = new Placement(storeContext, { epoch: 0, members, next: null }, parts.Ring);
      const replica = new Replica(storeContext.disk);
      // The three recover in parallel, because a disk can be slow.
      const [storage] = await Promise.all([
        Storage.open(groupContext.disk, ofVoters(members)),
        placement.recover(),
        replica.recover(),
      ]);
      const store = new parts.Store(storeContext, replica, placement, limits);
      const group = new Group({ ...groupContext, options: raft }, storage, store);
      store.start();
      group.start();
      context.clients.serve({ ...services.requestsOf('store'), ...services.requestsOf('group') });
      return { status: () => ({ ...group.status(), ...store.status() }) };
    },
  };
}

export const node = ringProgram();
