/**
 * Counters under many keys: clients add 1 and read the sum. Every later sum reveals an addition that was
 * lost, or that took effect twice after a retry.
 */
import { linearizable } from '../../checkers/linearizable/index.ts';
import { models } from '../../checkers/models/index.ts';
import { fromFunction, op, repeat } from '../../harness/generator/index.ts';
import { defineWorkload, is } from '../../harness/run/target/define-workload.ts';
import { onManyKeys, readEveryKey, updateAndRead } from './keys.ts';

const READ_SHARE = 0.3;

/** Equal amounts make a counter's history very fast to check. */
const ADD = { f: 'add', value: 1 };

const updates = fromFunction((_index, { random }) =>
  random.chance(READ_SHARE) ? { f: 'read', value: null } : ADD,
);

/**
 * Adds to counters and reads them, which shows additions that are lost or applied twice.
 * @example
 * const client = {
 *   add: async ({ post, key, value }: Call) => void (await post('8080', `/${encodeURIComponent(key)}`, value)),
 *   read: ({ get, key }: Call) => get<number>('8080', `/${encodeURIComponent(key)}`),
 * };
 * export default defineTarget({ name: 'likes', system: compose('compose.yaml'), client, workloads: [counter] });
 */
export const counter = defineWorkload({
  name: 'counter',
  summary: 'add to counters under many keys, and read them; the history must be linearizable',
  operations: {
    read: {
      does: '{ key: ["counter", name] } returns the value of the counter, initially 0',
      returns: is.number,
    },
    add: { does: '{ key: ["counter", name], value } adds an integer to the counter', value: is.number },
  },
  generator: (options) => onManyKeys(options, () => ({ updates }), { keyOf: (index) => ['counter', index] }),
  progressGenerator: () =>
    updateAndRead(repeat(op(ADD.f, ADD.value)), repeat(op('read')), ['counter', 'progress']),
  repeatable: ['add'],
  finalGenerator: ({ keys }) => readEveryKey(keys),
  checkers: [linearizable(models.counter)],
});
