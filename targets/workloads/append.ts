/**
 * Lists under many keys: appends and whole reads. A read shows the whole history of its key. So every later
 * read reveals an append that was lost, applied twice or moved.
 */
import { linearizable, models } from '../../checkers/index.ts';
import { fromFunction } from '../../harness/generator/index.ts';
import type { Workload } from '../../harness/run/target.ts';
import { numbered, onManyKeys, readEveryKey, updateAndRead } from './keys.ts';

const READ_SHARE = 0.15;

export const appendUpdates = fromFunction((index, { random }) =>
  random.chance(READ_SHARE) ? { f: 'read', value: null } : { f: 'append', value: index },
);

export const append: Workload = {
  name: 'append',
  summary: 'append to and read lists under many keys; must be linearizable',
  operations: {
    read: '{ key } returns the list, null if there is none',
    append: '{ key, value } adds the value to the end of the list',
  },
  generator: (options) => onManyKeys(options, () => ({ updates: appendUpdates })),
  progressGenerator: () => updateAndRead(numbered('append')),
  finalGenerator: ({ keys }) => readEveryKey(keys),
  checkers: [linearizable(models.kv)],
};
