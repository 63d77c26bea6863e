/**
 * Registers under many keys with reads and writes only, for stores without compare-and-set. Every value is written only
 * once, so a stale read cannot look fresh. `readWrite` is for stores that promise linearizability. Others use the same
 * operations with checkers of their own.
 */
import { durability } from '../../checkers/durability/checker.ts';
import { linearizable } from '../../checkers/linearizable/index.ts';
import { models } from '../../checkers/models/index.ts';
import { fromFunction, type Generator } from '../../harness/generator/index.ts';
import { defineWorkload, is } from '../../harness/run/target/define-workload.ts';
import type { Workload } from '../../harness/run/target/workload.ts';
import { large } from '../lib/large-values.ts';
import { VALUE_BYTES_MAX } from '../lib/sizes.ts';
import { numbered, onManyKeys, readEveryKey, updateAndRead } from './keys.ts';

const READ_SHARE = 0.4;

const updates = fromFunction((index, { random }) =>
  index > 0 && random.chance(READ_SHARE) ? { f: 'read', value: null } : { f: 'write', value: index },
);

export const readWriteOperations = {
  read: {
    does: '{ key } returns the value, or null if the key does not exist',
    returns: is.either(is.number, is.null),
  },
  write: { does: '{ key, value } sets the value', value: is.number },
};

export const readsAndWrites: Omit<Workload, 'name' | 'summary' | 'checkers'> = {
  operations: { read: readWriteOperations.read.does, write: readWriteOperations.write.does },
  generator: (options) => onManyKeys(options, () => ({ updates })),
  progressGenerator: () => updateAndRead(numbered('write')),
  repeatable: ['write'],
  finalGenerator: ({ keys }) => readEveryKey(keys),
};

/**
 * Reads and writes keys, and checks linearizability and durability. The client needs `read` and `write`.
 * @example
 * const client = {
 *   read: ({ get, key }: Call) => get<number | null>('8080', `/keys/${key}`), // null for a missing key
 *   write: async ({ put, key, value }: Call) => void (await put('8080', `/keys/${key}`, value)),
 * };
 * export default defineTarget({ name: 'kv', system: compose('compose.yaml'), client, workloads: [readWrite] });
 */
export const readWrite = defineWorkload({
  name: 'read-write',
  summary: 'read and write many keys; the history must be linearizable; no acknowledged write may be lost',
  ...readsAndWrites,
  operations: readWriteOperations,
  checkers: [linearizable(models.register), durability()],
});

const FUNCTIONS = ['read', 'read', 'write', 'write', 'delete'];
/** Every delete leaves the same value, which makes a key harder to check. So keys are used more briefly. */
const SHORT_LIVED_KEYS = { operations: 40, processes: 10 };
/** Large values take time, so only one key in `every` gets them. Its first writes have these sizes. */
const LARGE = { every: 32, bytes: [VALUE_BYTES_MAX + 1, 1_500_000] };
/** Every nth write has an object as its value, which reveals a store that compares values by identity. */
const NESTED_EVERY = 4;

function withDeletes(key: number): Generator {
  const sizes = key % LARGE.every === 1 ? LARGE.bytes : [];
  return fromFunction((index, { random }) => {
    if (index < sizes.length) return { f: 'write', value: large(`${key}/${index}`, sizes[index]) };
    const f = index === 0 ? 'write' : random.pick(FUNCTIONS);
    if (f !== 'write') return { f, value: null };
    return { f, value: index % NESTED_EVERY === 0 ? { written: [index] } : index };
  });
}

export const readWriteDelete: Workload = {
  ...readWrite,
  name: 'read-write-delete',
  summary: 'read, write and delete registers, with a few large values; a deleted value must not reappear',
  operations: { ...readWrite.operations, delete: '{ key } removes the value' },
  generator: (options) => onManyKeys(options, (key) => ({ updates: withDeletes(key) }), SHORT_LIVED_KEYS),
  repeatable: ['write', 'delete'],
  checkers: [linearizable(models.kv), durability()],
};
