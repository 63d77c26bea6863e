/** Counters: each read must give a sum that was possible while it ran. */
import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { counter } from '../../../../checkers/index.ts';
import type { Call } from '../../../../harness/history/operation.ts';
import type { Json } from '../../../../harness/base/json.ts';
import { alone, type Entry } from '../histories.ts';
import {
  anyHistory,
  begun,
  compare,
  ended,
  getting,
  judged,
  notFailed,
  resultOf,
  succeeded,
  type Drawn,
} from './any-history.ts';

const read = (sum: Json): Entry[] => alone(1, 'read', null, sum);
const valid = (...entries: readonly Entry[]): unknown => judged(counter(), ...entries).valid;
const added = (type: 'ok' | 'fail' | 'info', amount: number): Entry[] => [
  [0, 'invoke', 'add', amount],
  [0, type, 'add', amount],
];

describe('counter', () => {
  it('should count what succeeded, never what failed, and perhaps what crashed', () => {
    const sums = (...entries: readonly Entry[]): number[] =>
      [-3, -2, -1, 0, 1, 2, 3].filter((sum) => valid(...entries, ...read(sum)) === true);
    assert.deepEqual(sums(...added('ok', 2)), [2]);
    assert.deepEqual(sums(...added('fail', 2)), [0]);
    assert.deepEqual(sums(...added('info', 2)), [0, 1, 2]);
    assert.deepEqual(sums(...added('ok', -2)), [-2]);
    assert.deepEqual(sums(...added('fail', -2)), [0]);
    assert.deepEqual(sums(...added('info', -2)), [-2, -1, 0]);
  });

  it('should take increments and decrements, by 1 if they have no value', () => {
    const steps = [...alone(0, 'increment', 5), ...alone(0, 'decrement', null), ...alone(0, 'decrement', 2)];
    assert.deepEqual([valid(...steps, ...read(2)), valid(...steps, ...read(3))], [true, false]);
  });

  it('should allow a sum that was there only for a moment of the read', () => {
    const during = (sum: number): unknown =>
      valid([1, 'invoke', 'read'], ...added('ok', 3), ...added('ok', -3), [1, 'ok', 'read', sum]);
    assert.deepEqual([-1, 0, 3, 4].map(during), [false, true, true, false]);
  });

  it('should begin with the given sum', () => {
    assert.deepEqual(
      [5, 0].map((sum) => judged(counter({ init: 5 }), ...read(sum)).valid),
      [true, false],
    );
  });

  it('should name the read, its operations and the possible sums', () => {
    const { problems } = judged(counter(), ...added('ok', 2), ...added('info', 2), ...read(1));
    assert.deepEqual(
      problems.map(({ figures: _, ...words }) => words),
      [
        {
          title: 'Read of 1 was impossible',
          kind: 'impossible sum',
          sentence: 'Read by process 1 returned 1, but the counter was between 2 and 4 at that time.',
          culprit: 4,
          mismatch: { expected: 'between 2 and 4', got: '1' },
          explanation:
            'The counter began at 0. Then 1 operation added 2, and 1 operation may have added 0 to 2. ' +
            'But the read at operation 4 returned 1.',
          operations: [0, 1, 4, 5],
        },
      ],
    );
    assert.throws(() => valid(...read('1')), {
      name: 'UsageError',
      message: /operation 1: .* must be a number, not "1"/,
    });
  });

  it('should agree with a search through all sums of unit steps', async () => {
    const step: fc.Arbitrary<Drawn> = fc.record({
      f: fc.constant('add'),
      argument: fc.constantFrom(1, -1),
      type: fc.constantFrom('ok', 'ok', 'fail', 'info'),
      result: fc.constant(null),
    });
    const operations = anyHistory(fc.oneof(step, getting('read', fc.integer({ min: -1, max: 1 }))));
    /** The sums that are possible after this entry. */
    const sumsAt = (calls: readonly Call[], index: number): Set<number> => {
      let sums = new Set([0]);
      for (const call of notFailed(calls, 'add').filter((add) => begun(add) <= index)) {
        const amount = Number(call.invoke.value);
        const counted = [...sums].map((sum) => sum + amount);
        sums = new Set(ended(call) <= index ? counted : [...sums, ...counted]);
      }
      return sums;
    };
    await compare(operations, counter(), (calls) =>
      succeeded(calls, 'read').length === 0
        ? 'unknown'
        : succeeded(calls, 'read').every((one) => {
            const moments = Array.from({ length: ended(one) - begun(one) }, (_, place) => begun(one) + place);
            return moments.some((index) => sumsAt(calls, index).has(Number(resultOf(one))));
          }),
    );
  });
});
