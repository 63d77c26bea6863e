/**
 * A list that is appended to and read as a whole. Elements never change, so a read shows the order of all earlier
 * appends.
 */
import { UsageError } from '../../harness/base/errors.ts';
import { equal, type Json } from '../../harness/base/json.ts';
import { foreseeGrowth } from './growing.ts';
import { listMonitor } from '../linearizable/monitors/list/monitor.ts';
import { show } from '../../harness/history/words.ts';
import { defineModel, type Foresight } from './model.ts';

/**
 * The model of an append-only list. It starts with the list `init`, or empty. A read of the empty list returns []
 * or nil.
 */
export const listAppend = defineModel<readonly Json[]>({
  name: 'list-append',
  summary: 'a list: append an element, or read the whole list',
  operations: { append: 'adds an element at the end', read: 'returns the whole list' },
  init(value = null) {
    if (value === null) return [];
    if (Array.isArray(value)) return value as readonly Json[];
    throw new UsageError(
      `the initial value of list-append must be a list such as [1, 2], not ${show(value)}`,
    );
  },
  step(list, { f, argument, result }) {
    if (f === 'append') return [...list, argument];
    return result === undefined || equal(result ?? [], list) ? list : undefined;
  },
  pure: ({ f }) => f === 'read',
  monitors: [listMonitor],
  foresee(operations) {
    const found = operations.flatMap(({ f, result }) =>
      f === 'read' && result !== undefined ? [result ?? []] : [],
    );
    return foreseeGrowth(found, true) as Foresight<readonly Json[]>;
  },
  describe: ({ f, argument, result }) =>
    f === 'read' ? `read → ${show(result)}` : `append ${show(argument)}`,
});
