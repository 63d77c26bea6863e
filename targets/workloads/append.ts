/**
 * Lists under many keys: appends and whole reads. A read shows the whole history of its key. So every later
 * read reveals an append that was lost, applied twice or moved.
 */
import { linearizable } from '../../checkers/linearizable/index.ts';
import { models } from '../../checkers/models/index.ts';
import { fromFunction } from '../../harness/generator/index.ts';
import { defineWorkload, is } from '../../harness/run/target/define-workload.ts';
import { numbered, onManyKeys, readEveryKey, updateAndRead } from './keys.ts';

const READ_SHARE = 0.15;

export const appendUpdates = fromFunction((index, { random }) =>
  random.chance(READ_SHARE) ? { f: 'read', value: null } : { f: 'append', value: index },
);

export const appendOperations = {
  read: {
    does: '{ key } returns the list, or null if the key does not exist',
    returns: is.either(is.list(is.number), is.null),
  },
  append: { does: '{ key, value } adds the value to the end of the list', value: is.number },
};

export const append = defineWorkload({
  name: 'append',
  summary: 'append to lists under many keys, and read them; the history must be linearizable',
  operations: appendOperations,
  generator: (options) => onManyKeys(options, () => ({ updates: appendUpdates })),
  progressGenerator: () => updateAndRead(numbered('append')),
  repeatable: ['append'],
  finalGenerator: ({ keys }) => readEveryKey(keys),
  checkers: [linearizable(models.kv)],
});
