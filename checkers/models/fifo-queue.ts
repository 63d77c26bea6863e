/**
 * A first-in-first-out queue. A `dequeue` or `peek` that returns nil found the queue empty, so nil cannot be an
 * element.
 */
import { equal, type Json } from '../../harness/base/json.ts';
import { addedBy, describeAccess, elementOf, elementsOf, mayGive } from './elements.ts';
import { queueMonitor } from '../linearizable/monitors/queue/monitor.ts';
import { defineModel } from './model.ts';
import type { ModelOperation } from './operation.ts';

/**
 * An enqueue commutes with a dequeue or peek that returned another element. In an empty queue neither order is
 * allowed, and in any other queue the two ends do not influence each other.
 */
function commutesWithTake({ f, argument }: ModelOperation, { result }: ModelOperation): boolean {
  return f === 'enqueue' && result !== undefined && result !== null && !equal(argument, result);
}

/** The model of a FIFO queue. It starts with the list `init`, whose first element comes out first, or empty. */
export const fifoQueue = defineModel<readonly Json[]>({
  name: 'fifo-queue',
  summary: 'a queue: first in, first out',
  operations: {
    enqueue: 'adds an element at the end',
    dequeue: 'takes the first element, or returns nil if empty',
    peek: 'returns the first element without removing it, or nil if empty',
  },
  init: (value) => elementsOf('fifo-queue', value),
  step(queue, operation) {
    if (operation.f === 'enqueue') return [...queue, addedBy(operation)];
    if (!mayGive(operation, queue[0])) return undefined;
    return operation.f === 'peek' || queue.length === 0 ? queue : queue.slice(1);
  },
  pure: ({ f, result }) => f === 'peek' || (f === 'dequeue' && result === null),
  commutes: (a, b) => a.f !== b.f && (b.f === 'enqueue' ? commutesWithTake(b, a) : commutesWithTake(a, b)),
  concerns: elementOf,
  monitors: [queueMonitor],
  describe: (operation) => describeAccess(operation, 'enqueue'),
});
