/**
 * A list that is appended to and read as a whole. Elements never change, so a read shows the order of all earlier
 * appends.
 */
import { equal, type Json } from '../../harness/base/json.ts';
import { foreseeGrowth } from './growing.ts';
import { listMonitor } from '../linearizable/monitors/list/monitor.ts';
import { show } from '../../harness/history/words.ts';
import { defineModel, type Foresight } from './model.ts';
import { initialList } from './elements.ts';

/**
 * The model of an append-only list. It starts with the list `init`, or empty. A read of the empty list returns []
 * or nil.
 */
export const listAppend = defineModel<readonly Json[]>({
  name: 'list-append',
  summary: 'a list: append an element, or read the whole list',
  operations: { append: 'adds an element at the end', read: 'returns the whole list' },
  init: (value) => initialList('list-append', value),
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
