/**
 * A key-value store as a whole: every other key is a register, and the rest are lists. Registers reveal stale
 * and lost values. Lists reveal, in every later read, an append that was lost, moved or applied twice.
 */
import { linearizable } from '../../checkers/linearizable/index.ts';
import { models } from '../../checkers/models/index.ts';
import { defineWorkload, is } from '../../harness/run/target/define-workload.ts';
import { appendOperations, appendUpdates } from './append.ts';
import { numbered, onManyKeys, readEveryKey, updateAndRead } from './keys.ts';
import { registerOperations, registerUpdates } from './register.ts';

export const kv = defineWorkload({
  name: 'kv',
  summary: 'read and update registers and lists in a key-value store; the history must be linearizable',
  operations: {
    ...appendOperations,
    ...registerOperations,
    read: { ...registerOperations.read, returns: is.either(is.number, is.list(is.number), is.null) },
  },
  generator: (options) =>
    onManyKeys(options, (index) => ({ updates: index % 2 === 0 ? registerUpdates : appendUpdates })),
  progressGenerator: () => updateAndRead(numbered('write')),
  repeatable: ['write', 'cas', 'append'],
  finalGenerator: ({ keys }) => readEveryKey(keys),
  checkers: [linearizable(models.kv)],
});
