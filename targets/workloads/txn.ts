/**
 * Transactions over lists (Jepsen's list-append). Each transaction appends to and reads some of the three
 * lists of its group, atomically. If part of a transaction is lost, or another transaction sees it half done,
 * no order explains the reads.
 */
import { linearizable } from '../../checkers/linearizable/index.ts';
import { models } from '../../checkers/models/index.ts';
import { type Generator, fromFunction, op, repeat } from '../../harness/generator/index.ts';
import type { Json } from '../../harness/base/json.ts';
import { defineWorkload } from '../../harness/run/target/define-workload.ts';
import { numberOf, onManyKeys, readEveryKey, updateAndRead } from './keys.ts';
import { listOperations } from './transactions.ts';

/** Number of lists in a group. The key of an operation is the number of its group. */
const LISTS = 3;
const STEPS = 3;
const READ_SHARE = 0.4;
/** The lists of a group are checked together, so there are few clients and few transactions per group. */
const SMALL = { threadsMax: 4, operations: 50, processes: 8 };

const listIn = (group: number, number: number): number => group * LISTS + number;

/** Transactions on one group. No element is appended to a list twice. */
function transactions(group: number): Generator {
  return fromFunction((index, { random }) => ({
    f: 'txn',
    value: Array.from({ length: 1 + random.int(STEPS) }, (_, step): Json => {
      const list = listIn(group, random.int(LISTS));
      return random.chance(READ_SHARE) ? ['r', list, null] : ['append', list, index * STEPS + step];
    }),
  }));
}

function readAll(group: number): Generator {
  const steps = Array.from({ length: LISTS }, (_, number): Json => ['r', listIn(group, number), null]);
  return repeat(op('txn', steps));
}

/** The group of the operations that prove progress. The other groups are numbered from 0. */
const PROGRESS = -1;

export const txn = defineWorkload({
  name: 'txn',
  summary: 'run transactions that append to and read lists; the history must be linearizable',
  operations: listOperations,
  generator: (options) =>
    onManyKeys(options, (group) => ({ updates: transactions(group), reads: readAll(group) }), SMALL),
  progressGenerator: () =>
    updateAndRead(
      fromFunction((index) => ({ f: 'txn', value: [['append', listIn(PROGRESS, 0), index]] })),
      readAll(PROGRESS),
      PROGRESS,
    ),
  repeatable: ['txn'],
  finalGenerator: ({ keys }) => readEveryKey(keys, (key) => readAll(numberOf(key))),
  checkers: [linearizable(models['multi-list'])],
});
