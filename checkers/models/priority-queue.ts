/**
 * A priority queue of numbers: a `poll` takes the greatest. A `poll` or `peek` that returns nil found it empty. It
 * may contain a number several times, and it makes no difference which of them is taken.
 */
import { compare, isDecimal, type Decimal } from '../../harness/base/decimal.ts';
import { UsageError } from '../../harness/base/errors.ts';
import type { Json } from '../../harness/base/json.ts';
import { describeAccess, elementOf, elementsOf, mayGive } from './elements.ts';
import { priorityQueueMonitor } from '../linearizable/monitors/priority-queue/monitor.ts';
import { showNonNumber } from '../common/rounding.ts';
import { defineModel } from './model.ts';
import type { ModelOperation } from './operation.ts';

function number(element: Json): Decimal {
  if (isDecimal(element)) return element;
  throw new UsageError(`a priority queue holds numbers, not ${showNonNumber(element)}`);
}

function inserted(ascending: readonly Decimal[], element: Decimal): readonly Decimal[] {
  const place = ascending.findLastIndex((other) => compare(other, element) <= 0) + 1;
  return ascending.toSpliced(place, 0, element);
}

/**
 * An insert commutes with a poll or peek that returned a greater element: either that element was there before, or
 * neither order is allowed.
 */
function isBelow(insert: ModelOperation, { result }: ModelOperation): boolean {
  return insert.f === 'insert' && isDecimal(result) && compare(number(insert.argument), result) < 0;
}

/** The model of a priority queue. It starts with the numbers of the list `init`, in any order, or empty. */
export const priorityQueue = defineModel<readonly Decimal[]>({
  name: 'priority-queue',
  summary: 'a priority queue of numbers: the greatest first',
  operations: {
    insert: 'adds a number',
    poll: 'takes the greatest number, or returns nil if empty',
    peek: 'returns the greatest number without removing it, or nil if empty',
  },
  init: (value) => elementsOf('priority-queue', value).map(number).sort(compare),
  step(ascending, operation) {
    if (operation.f === 'insert') return inserted(ascending, number(operation.argument));
    if (!mayGive(operation, ascending.at(-1))) return undefined;
    return operation.f === 'peek' || ascending.length === 0 ? ascending : ascending.slice(0, -1);
  },
  pure: ({ f, result }) => f === 'peek' || (f === 'poll' && result === null),
  concerns: elementOf,
  monitors: [priorityQueueMonitor],
  commutes(a, b) {
    if (a.f === 'insert' && b.f === 'insert') return true;
    return b.f === 'insert' ? isBelow(b, a) : isBelow(a, b);
  },
  describe: (operation) => describeAccess(operation, 'insert'),
});
