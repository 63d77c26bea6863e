/**
 * The Paxos node as a program that a cluster can run. Broken variants use `paxosProgram` with their own
 * class.
 */
import type { NodeProgram } from '../../harness/node/program.ts';
import { paxosOptions } from './options.ts';
import { PaxosNode } from './paxos.ts';
import { Storage } from './storage.ts';

export function paxosProgram(Node: typeof PaxosNode): NodeProgram {
  return {
    async start(context) {
      const node = new Node(
        context,
        await Storage.open(context.disk, paxosOptions(context.options).journalBytes),
      );
      node.start();
      return node;
    },
  };
}

export const node: NodeProgram = paxosProgram(PaxosNode);
