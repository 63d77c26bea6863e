/** The Multi-Paxos node as a program. Broken variants call `paxosProgram` with their own class. */
import type { JsonObject } from '../../harness/base/json.ts';
import type { NodeProgram } from '../../harness/node/program.ts';
import { PaxosNode } from './multi-paxos.ts';
import { Storage } from './storage.ts';

/** @param settings options that override those of the target */
export function paxosProgram(Node: typeof PaxosNode, settings: JsonObject = {}): NodeProgram {
  return {
    async start(context) {
      const options = { ...context.options, ...settings };
      const node = new Node({ ...context, options }, await Storage.open(context.disk));
      node.start();
      return node;
    },
  };
}

export const node: NodeProgram = paxosProgram(PaxosNode);
