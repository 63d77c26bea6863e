/** The Fast Paxos node as a program. Broken variants call `fastPaxosProgram` with their own class. */
import type { NodeProgram } from '../../harness/node/program.ts';
import { FastPaxosNode } from './fast-paxos.ts';
import { Storage } from './storage.ts';

export function fastPaxosProgram(Node: typeof FastPaxosNode): NodeProgram {
  return {
    async start(context) {
      const node = new Node(context, await Storage.open(context.disk));
      node.start();
      return node;
    },
  };
}

export const node: NodeProgram = fastPaxosProgram(FastPaxosNode);
