/** The Raft node as a program that a cluster can run. Broken variants use `raftProgram` with their own class. */
import type { NodeContext, NodeProgram, RequestHandler } from '../../harness/node/program.ts';
import { storeHandlers } from '../lib/replicated-log/requests.ts';
import { SessionStore } from '../lib/replicated-log/sessions.ts';
import type { StateMachine } from '../lib/replicated-log/state-machine.ts';
import { ofVoters, type Members } from './members.ts';
import type { RaftNodeClass } from './raft.ts';
import { Reconfiguration } from './reconfiguration.ts';
import { Storage } from './storage.ts';

export class StoreNode extends Reconfiguration {
  protected override createMachine(): StateMachine {
    return new SessionStore(this.options.maxSessions, this.options.maxStoreBytes);
  }

  protected override clientHandlers(): Readonly<Record<string, RequestHandler>> {
    return {
      ...storeHandlers({
        propose: (command) => this.propose(command),
        read: (query) => this.read(query),
      }),
      transfer: ({ to }) => this.transferLeadership(to),
      members: (body) => this.changeMembers(body),
    };
  }
}

export function raftProgram(Node: RaftNodeClass): NodeProgram {
  return {
    async start(context) {
      const node = new Node(context, await Storage.open(context.disk, firstMembers(context)));
      node.start();
      return node;
    },
  };
}

/** The first members are all nodes except the spares. Spares join later, by an entry in the log. */
function firstMembers({ id, peers, spares }: NodeContext): Members {
  return ofVoters([id, ...peers].filter((node) => !spares.includes(node)).toSorted());
}

export const node: NodeProgram = raftProgram(StoreNode);
