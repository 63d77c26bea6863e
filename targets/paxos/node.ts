/** The Paxos node as a program. Broken variants call `paxosProgram` with their own class. */
import type { NodeProgram } from '../../harness/node/program.ts';
import { paxosOptions } from './options.ts';
import { PaxosNode } from './paxos.ts';
import { Storage } from './storage.ts';

export function paxosProgram(Node: typeof PaxosNode): NodeProgram {
  return {
    async start(context) {
      const storage = await Storage.open(context.disk, paxosOptions(context.options).journalBytes);
      const node = new Node(context, storage);
      node.start();
      return node;
    },
  };
}

export const node: NodeProgram = paxosProgram(PaxosNode);
