/**
 * A stack: last in, first out. A `pop` or `peek` that returns nil found the stack empty, so nil cannot be an
 * element.
 */
import type { Json } from '../../harness/base/json.ts';
import { addedBy, describeAccess, elementOf, elementsOf, mayGive } from './elements.ts';
import { stackMonitor } from '../linearizable/monitors/stack/monitor.ts';
import { defineModel } from './model.ts';

/** The model of a stack. It starts with the list `init`, whose last element is on top, or empty. */
export const stack = defineModel<readonly Json[]>({
  name: 'stack',
  summary: 'a stack: last in, first out',
  operations: {
    push: 'adds an element on top',
    pop: 'takes the element on top, or returns nil if empty',
    peek: 'returns the element on top without removing it, or nil if empty',
  },
  init: (value) => elementsOf('stack', value),
  step(items, operation) {
    if (operation.f === 'push') return [...items, addedBy(operation)];
    if (!mayGive(operation, items.at(-1))) return undefined;
    return operation.f === 'peek' || items.length === 0 ? items : items.slice(0, -1);
  },
  pure: ({ f, result }) => f === 'peek' || (f === 'pop' && result === null),
  concerns: elementOf,
  monitors: [stackMonitor],
  describe: (operation) => describeAccess(operation, 'push'),
});
