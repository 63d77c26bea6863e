/**
 * The node program of the hash ring. A node runs two services: the store, which holds its share of the data, and a
 * member of the group that decides on the members. Broken variants replace the store or the ring.
 */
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

export function ringProgram(parts: Partial<typeof PARTS> = {}): NodeProgram {
  const { Store: Data, Ring } = { ...PARTS, ...parts };
  return {
    async start(context) {
      const { limits, raft } = ringOptions(context.options);
      const services = new Services(context);
      const [own, shared] = [services.contextOf('store'), services.contextOf('group')];
      const members = firstMembers(context);
      const placement = new Placement(own, { epoch: 0, members, next: null }, Ring);
      const replica = new Replica(own.disk);
      // The three recover in parallel, because a disk can be slow.
      const [storage] = await Promise.all([
        Storage.open(shared.disk, ofVoters(members)),
        placement.recover(),
        replica.recover(),
      ]);
      const store = new Data(own, replica, placement, limits);
      const group = new Group({ ...shared, options: raft }, storage, store);
      store.start();
      group.start();
      context.clients.serve({ ...services.requestsOf('store'), ...services.requestsOf('group') });
      return { status: () => ({ ...group.status(), ...store.status() }) };
    },
  };
}

export const node = ringProgram();
