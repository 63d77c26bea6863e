/** The node program of a cluster with transactions: each node finds its role from its name. */
import type { NodeContext, NodeProgram, RunningNode } from '../../../harness/node/program.ts';
import type { Coordinator } from './coordinator.ts';
import type { Participant } from './participant.ts';
import { coordinatorOf } from './roles.ts';
import { Store } from './store.ts';

export interface Roles {
  readonly Coordinator: new (context: NodeContext) => Coordinator;
  readonly Participant: new (context: NodeContext, store: Store) => Participant;
  readonly Store?: new (context: NodeContext) => Store;
}

export function transactionProgram({
  Coordinator,
  Participant,
  Store: StoreClass = Store,
}: Roles): NodeProgram {
  return {
    async start(context): Promise<RunningNode> {
      const isCoordinator = context.id === coordinatorOf([context.id, ...context.peers]);
      const node = isCoordinator
        ? new Coordinator(context)
        : new Participant(context, new StoreClass(context));
      await node.start();
      return node;
    },
  };
}
