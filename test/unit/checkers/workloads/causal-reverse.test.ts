/** Reads that show a write without those that had finished before it began. */
import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { causalReverse } from '../../../../checkers/index.ts';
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
  putting,
  resultOf,
  succeeded,
} from './any-history.ts';

const write = (value: Json): Entry[] => alone(0, 'write', value);
const read = (value: Json): Entry[] => alone(1, 'read', null, value);
const valid = (...entries: readonly Entry[]): unknown => judged(causalReverse(), ...entries).valid;

describe('causal-reverse', () => {
  it('should reject a read that shows a write without an earlier one', () => {
    const { problems, ...reversed } = judged(causalReverse(), ...write(1), ...write(2), ...read([2]));
    assert.equal(reversed.valid, false);
    assert.deepEqual(
      problems.map(({ title, operations }) => [title, operations]),
      [['Write 2 was visible without write 1', [0, 1, 2, 3, 4, 5]]],
    );
    for (const shown of [[], [1], [1, 2]])
      assert.equal(valid(...write(1), ...write(2), ...read(shown)), true);
  });

  it('should reject a list in the reverse order, but not a set or an unordered list', () => {
    const entries = (value: Json): Entry[] => [...write(1), ...write(2), ...read(value)];
    assert.equal(valid(...entries([2, 1])), false);
    assert.equal(valid(...entries({ $set: [2, 1] })), true);
    assert.equal(valid(...entries({ $set: [2] })), false);
    assert.equal(judged(causalReverse({ unordered: true }), ...entries([2, 1])).valid, true);
    assert.equal(judged(causalReverse({ unordered: true }), ...entries([2])).valid, false);
  });

  it('should accept concurrent writes in any order', () => {
    const concurrent: Entry[] = [
      [0, 'invoke', 'write', 1],
      [1, 'invoke', 'write', 2],
      [0, 'ok', 'write', 1],
      [1, 'ok', 'write', 2],
    ];
    for (const shown of [[2], [2, 1], [1, 2]]) assert.equal(valid(...concurrent, ...read(shown)), true);
  });

  it('should reject a value that was not written', () => {
    assert.deepEqual([valid(...write(1), ...read([1, 9])), valid(...write(1), ...read([1]))], [false, true]);
  });

  it('should be unknown without a read', () => {
    assert.equal(valid(...write(1)), 'unknown');
  });

  it('should agree with a comparison of all pairs of writes', async () => {
    const values = fc.shuffledSubarray([0, 1, 2]);
    const operations = anyHistory(fc.oneof(putting('write', 3), getting('read', values)));
    const oracle =
      (isOrdered: boolean) =>
      (calls: readonly Call[]): unknown => {
        const [writes, reads] = [notFailed(calls, 'write'), succeeded(calls, 'read')];
        const of = (value: Json): Call[] => writes.filter(({ invoke }) => invoke.value === value);
        const isReversed = (shown: readonly Json[], one: Json, other: Json): boolean => {
          const isBefore = Math.min(...of(one).map(ended)) < Math.min(...of(other).map(begun));
          const [place, after] = [shown.indexOf(one), shown.indexOf(other)];
          return isBefore && after !== -1 && (place === -1 || (isOrdered && place > after));
        };
        const isRight = (call: Call): boolean => {
          const shown = resultOf(call) as Json[];
          if (shown.some((value) => !of(value).some((other) => begun(other) < ended(call)))) return false;
          return ![0, 1, 2].some((one) => [0, 1, 2].some((other) => isReversed(shown, one, other)));
        };
        return reads.length === 0 ? 'unknown' : reads.every(isRight);
      };
    await compare(operations, causalReverse(), oracle(true));
    await compare(operations, causalReverse({ unordered: true }), oracle(false));
  });
});
