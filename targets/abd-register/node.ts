/** The node program of the registers. Broken variants replace one of its parts. */
import type { NodeProgram } from '../../harness/node/program.ts';
import { JOURNAL_BYTES } from '../lib/storage/durable-state.ts';
import { count, optionsOf, positive } from '../lib/options.ts';
import { HashRing } from '../lib/rings/ring.ts';
import { OWNERS } from './owners.ts';
import { PATIENCE, Registers } from './registers.ts';
import { Replica } from './replica.ts';

const PARTS = { Registers, Replica };
const DEFAULTS = { ...PATIENCE, journalBytes: JOURNAL_BYTES };
const SETTINGS = { newestMs: positive, keepMs: positive, journalBytes: count };

export function registerProgram(parts: Partial<typeof PARTS> = {}): NodeProgram {
  const { Registers: Node, Replica: Values } = { ...PARTS, ...parts };
  return {
    async start(context) {
      const options = optionsOf('abd-register', DEFAULTS, SETTINGS, context.options);
      const replica = new Values(context.disk, options.journalBytes);
      await replica.recover();
      const ring = new HashRing([context.id, ...context.peers]);
      const node = new Node(context, replica, (key) => [ring.ownersOf(key, OWNERS)], options);
      node.start();
      return node;
    },
  };
}

export const node = registerProgram();
