/**
 * Reads and writes under many keys, for stores that keep concurrent values as siblings. After the last fault, all
 * replicas of a key must become equal without a client's help. Only then is the key read: a read could repair it.
 */
import { freshReads } from '../../checkers/durability/fresh-reads.ts';
import { durability } from '../../checkers/durability/checker.ts';
import { convergence } from '../../checkers/replication/convergence.ts';
import type { Json } from '../../harness/base/json.ts';
import {
  any,
  concurrentKeys,
  defer,
  fromFunction,
  limit,
  onKey,
  op,
  repeat,
  sequence,
  sleep,
  untilOk,
} from '../../harness/generator/index.ts';
import type { Workload } from '../../harness/run/target/workload.ts';
import { large } from '../lib/large-values.ts';
import { onManyKeys, retried } from './keys.ts';
import { readsAndWrites } from './read-write.ts';

export const siblings: Workload = {
  ...readsAndWrites,
  name: 'siblings',
  summary:
    'read and write keys that keep concurrent values (siblings); no value may be lost, and replicas must converge',
  operations: {
    read: '{ key } returns the list of all concurrent values',
    write: '{ key, value } replaces the siblings that the client has read with `value`, and returns them',
    copies:
      '{ key } waits until all replicas of the key are equal, and returns them by node; ' +
      'fails with { copies } if they still differ; changes no data',
  },
  finalGenerator: ({ keys }) =>
    concurrentKeys(1, keys, () => sequence(untilOk(repeat(op('copies'))), untilOk(repeat(op('read'))))),
  checkers: [durability({ siblings: true }), convergence],
};

const SHARES = { read: 0.4, delete: 0.3 };
/** The limit is low, so that many keys end with a delete, and stay deleted while their tombstones are purged. */
const OPERATIONS_PER_KEY = 30;

const updates = fromFunction((index, { random }) => {
  if (index === 0) return { f: 'write', value: index };
  const draw = random.next();
  if (draw < SHARES.read) return { f: 'read', value: null };
  return draw < SHARES.read + SHARES.delete ? { f: 'delete', value: null } : { f: 'write', value: index };
});

export const deletes: Workload = {
  ...siblings,
  name: 'sibling-deletes',
  summary: 'read, write and delete keys with concurrent values; no deleted value may reappear',
  operations: {
    ...siblings.operations,
    delete: '{ key } removes the values that the client has read, and returns the removed values',
  },
  generator: (options) => onManyKeys(options, () => ({ updates }), { operations: OPERATIONS_PER_KEY }),
};

/** Whether the client must ask for strict quorums in all operations on this key. */
export function isStrictKey(key: Json): boolean {
  return Array.isArray(key) && key[0] === 'strict';
}

export const strictQuorums: Workload = {
  ...deletes,
  name: 'strict-quorums',
  summary:
    'read, write and delete keys ["strict", n] with strict quorums; no read may miss an earlier change',
  generator: (options) =>
    onManyKeys(options, () => ({ updates }), {
      operations: OPERATIONS_PER_KEY,
      keyOf: (index) => ['strict', index],
    }),
  checkers: [...deletes.checkers, freshReads(isStrictKey)],
};

/** The kinds of bursts, each with its share of 16 runs. Larger ones are rarer, because they are slow to simulate. */
const BURSTS = [
  // Values of this size are too large for a read's first response, and queue up on a link.
  { runs: 10, values: 9, bytes: 40_000 },
  // These exceed a response to a client.
  { runs: 5, values: 3, bytes: 1_400_000 },
  // These exceed a message between nodes.
  { runs: 1, values: 9, bytes: 1_900_000 },
].flatMap((kind) => Array.from({ length: kind.runs }, () => kind));
/** Time before the burst, and time for which its siblings stay. */
const PAUSE_MS = 1000;
const LARGE_KEY = 'large';

/** Whether the client must write this value without a context, so that it becomes one more sibling. */
export function isBlindWrite(value: Json): boolean {
  return typeof value === 'string';
}

const burst = defer(({ random }) => {
  const { values, bytes } = random.pick(BURSTS);
  const writes = fromFunction((index) => ({ f: 'write', value: large(index, bytes) }));
  return onKey(LARGE_KEY, limit(values, writes));
});
/** One client reads all siblings, and replaces them by a small value. */
const merge = concurrentKeys(1, [LARGE_KEY], () => sequence(retried(repeat(op('read'))), op('write', 0)));

export const largeSiblings: Workload = {
  ...siblings,
  name: 'large-siblings',
  summary:
    'run the siblings workload while one key collects large concurrent values, sometimes more than ' +
    'fit in one response',
  generator: (options) =>
    any(sequence(sleep(PAUSE_MS), burst, sleep(PAUSE_MS), merge), siblings.generator(options)),
};
