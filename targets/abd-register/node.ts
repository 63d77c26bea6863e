/** The node program of the registers. Broken variants replace one of its parts. */
import type { NodeProgram } from '../../harness/node/program.ts';
import { JOURNAL_BYTES } from '../lib/storage/durable-state.ts';
import { count, parseOptions, positive, option } from '../lib/options.ts';
import { HashRing } from '../lib/rings/ring.ts';
import { OWNERS } from './owners.ts';
import { TIMEOUTS, Registers } from './registers.ts';
import { Replica } from './replica.ts';

const PARTS = { Registers, Replica };
const OPTIONS = {
  newestMs: option(positive, TIMEOUTS.newestMs),
  keepMs: option(positive, TIMEOUTS.keepMs),
  journalBytes: option(count, JOURNAL_BYTES),
};

export function registerProgram(parts: Partial<typeof PARTS> = {}): NodeProgram {
  const { Registers: RegistersClass, Replica: ReplicaClass } = { ...PARTS, ...parts };
  return {
    async start(context) {
      const options = parseOptions('abd-register', OPTIONS, context.options);
      const replica = new ReplicaClass(context.disk, options.journalBytes);
      await replica.recover();
      const ring = new HashRing([context.id, ...context.peers]);
      const node = new RegistersClass(context, replica, (key) => [ring.ownersOf(key, OWNERS)], options);
      node.start();
      return node;
    },
  };
}

export const node = registerProgram();
