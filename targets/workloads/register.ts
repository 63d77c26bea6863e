/**
 * Registers under many keys: read, write and compare-and-set. Every value is written only once, so a stale read cannot
 * look fresh. A compare-and-set expects one of the latest values, so a fair share of them succeeds.
 */
import { linearizable } from '../../checkers/linearizable/index.ts';
import { models } from '../../checkers/models/index.ts';
import { fromFunction } from '../../harness/generator/index.ts';
import { defineWorkload, is } from '../../harness/run/target/define-workload.ts';
import { numbered, onManyKeys, readEveryKey, updateAndRead } from './keys.ts';
import { readWriteOperations } from './read-write.ts';

const READ_SHARE = 0.15;
const WRITE_SHARE = 0.5;
const RECENT = 3;

export const registerUpdates = fromFunction((index, { random }) => {
  const draw = random.next();
  if (draw < READ_SHARE) return { f: 'read', value: null };
  if (draw < READ_SHARE + WRITE_SHARE || index === 0) return { f: 'write', value: index };
  return { f: 'cas', value: [Math.max(0, index - 1 - random.int(RECENT)), index] };
});

export const registerOperations = {
  ...readWriteOperations,
  cas: {
    does: '{ key, value: [expected, next] } sets the value to `next` if it is `expected`, and otherwise fails',
    value: is.tuple(is.number, is.number),
    returns: is.either(is.boolean, is.nothing),
  },
};

/**
 * Like `readWrite`, with compare-and-set. The client's `cas` returns whether it has set the value.
 * @example
 * const client = {
 *   read: ({ get, key }: Call) => get<number | null>('8080', `/keys/${key}`),
 *   write: async ({ put, key, value }: Call) => void (await put('8080', `/keys/${key}`, value)),
 *   cas: ({ post, key, value: [from, to] }: Call<readonly [number, number]>) =>
 *     post<boolean>('8080', `/keys/${key}/swap`, { from, to }),
 * };
 * export default defineTarget({ name: 'kv', system: compose('compose.yaml'), client, workloads: [register] });
 */
export const register = defineWorkload({
  name: 'register',
  summary: 'read, write and compare-and-set registers under many keys; the history must be linearizable',
  operations: registerOperations,
  generator: (options) => onManyKeys(options, () => ({ updates: registerUpdates })),
  progressGenerator: () => updateAndRead(numbered('write')),
  repeatable: ['write', 'cas'],
  finalGenerator: ({ keys }) => readEveryKey(keys),
  checkers: [linearizable(models['cas-register'])],
});
