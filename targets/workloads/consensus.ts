/**
 * Consensus on many values: clients propose to numbered instances and read them. Several clients compete for
 * the newest instance. Clients also return to older instances, after nodes have died, restarted and lost
 * their memory. Every proposal has a unique value, so a decision identifies its proposal.
 */
import { consensus as consensusChecker } from '../../checkers/replication/consensus.ts';
import { fromFunction } from '../../harness/generator/index.ts';
import { defineWorkload, is } from '../../harness/run/target/define-workload.ts';
import { numbered, readEveryKey, updateAndRead } from './keys.ts';

const OPERATIONS_PER_INSTANCE = 8;
/** The share of operations on the newest instance, and the number of older instances that split the rest equally. */
const NEWEST_SHARE = 0.5;
const OLDER_INSTANCES = 12;
const READ_SHARE = 0.25;

export const consensus = defineWorkload({
  name: 'consensus',
  summary:
    'propose values to many consensus instances and read them; each instance must choose one proposed value',
  operations: {
    propose: {
      does: '{ key, value } proposes the value; returns the chosen value, which may come from a different proposal',
      value: is.number,
      returns: is.number,
    },
    read: {
      does: '{ key } returns the chosen value, or null if none is chosen yet',
      returns: is.either(is.number, is.null),
    },
  },
  generator: ({ contention = 1, keyLife = 1 }) =>
    fromFunction((index, { random }) => {
      const newest = Math.floor(index / Math.max(2, OPERATIONS_PER_INSTANCE * keyLife));
      // The exponent moves the share towards 1 as the contention grows.
      const isOnNewest = random.chance(NEWEST_SHARE ** (1 / contention));
      const key = isOnNewest ? newest : Math.max(0, newest - 1 - random.int(OLDER_INSTANCES));
      return random.chance(READ_SHARE)
        ? { f: 'read', key, value: null }
        : { f: 'propose', key, value: index };
    }),
  progressGenerator: () => updateAndRead(numbered('propose')),
  repeatable: ['propose'],
  finalGenerator: ({ keys }) => readEveryKey(keys),
  checkers: [consensusChecker],
});
