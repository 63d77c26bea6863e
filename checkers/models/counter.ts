/**
 * A counter: clients add numbers, possibly negative ones, and read the sum. Many stores create a counter with its
 * first addition, so a read of nil counts as a read of 0.
 */
import { isDecimal, plus, type Decimal } from '../../harness/base/decimal.ts';
import { UsageError } from '../../harness/base/errors.ts';
import type { Json } from '../../harness/base/json.ts';
import { refuseRounded, showNonNumber } from '../common/rounding.ts';
import { counterMonitor } from '../linearizable/monitors/counter.ts';
import { show } from '../../harness/history/words.ts';
import { defineModel } from './model.ts';

function number(value: Json): Decimal {
  if (isDecimal(value)) return value;
  throw new UsageError(`a counter value must be a number, not ${showNonNumber(value)}`);
}

/** The model of a counter. It starts with the number `init`, or 0. */
export const counter = defineModel<Decimal>({
  name: 'counter',
  summary: 'a counter with add and read',
  operations: { add: 'adds a number, which may be negative', read: 'returns the sum; nil counts as 0' },
  init: (value = null) => (value === null ? 0 : number(value)),
  step(sum, { f, argument, result }) {
    if (f === 'add') return plus(sum, number(argument));
    refuseRounded(result, sum);
    return result === undefined || (result ?? 0) === sum ? sum : undefined;
  },
  key: (sum) => sum,
  pure: ({ f }) => f === 'read',
  commutes: (a, b) => a.f === 'add' && b.f === 'add',
  additive: ({ f, argument, result }) =>
    f === 'add' ? { adds: number(argument) } : { finds: result === null ? 0 : result },
  monitors: [counterMonitor],
  describe: ({ f, argument, result }) => (f === 'read' ? `read → ${show(result)}` : `add ${show(argument)}`),
});
