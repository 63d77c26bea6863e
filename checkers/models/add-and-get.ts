/**
 * A counter whose `add` returns the new sum, like INCRBY in Redis. The order of two additions shows in their results,
 * so none of the shortcuts of the model `counter` apply.
 */
import type { Decimal } from '../../harness/base/decimal.ts';
import { counter } from './counter.ts';
import { defineModel } from './model.ts';

/** The model of a counter whose additions return the new sum. It starts with the number `init`, or 0. */
export const addAndGet = defineModel<Decimal>({
  name: 'add-and-get',
  summary: 'a counter whose add returns the new sum',
  operations: { ...counter.operations, add: 'adds a number, and returns the new sum' },
  init: (value) => counter.init(value) as Decimal,
  step(sum, operation) {
    // An `add` is an addition followed by a read of the new sum.
    const next = operation.f === 'add' ? counter.step(sum, operation) : sum;
    return counter.step(next, { ...operation, f: 'read' }) as Decimal | undefined;
  },
  key: (sum) => sum,
  pure: ({ f }) => f === 'read',
});
