/** Acknowledged values that are lost, stale or back, in stores with one value for each key and with siblings. */
import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { durability } from '../../../../checkers/index.ts';
import { alone, history, type Entry } from '../histories.ts';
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
} from '../workloads/any-history.ts';

const write = (value, process = 0) => alone(process, 'write', value);
const read = (result, process = 1) => alone(process, 'read', null, result);
const titles = (checker, ...entries) => judged(checker, ...entries).problems.map(({ title }) => title);

describe('durability', () => {
  const register = durability();
  const found = (...entries) => titles(register, ...entries);

  it('should tell lost, stale and resurrected values apart', () => {
    assert.deepEqual(found(...write(1), ...read(null)), ['Value 1 was lost']);
    assert.deepEqual(found(...write(1), ...write(2), ...read(1)), ['Value 2 was replaced by an older value']);
    assert.deepEqual(found(...write(1), ...write(2), ...read(2), ...read(1)), ['Value 1 was resurrected']);
    assert.deepEqual(found(...write(1), ...alone(0, 'delete', null), ...read(1)), [
      'Value 1 was resurrected',
    ]);
    assert.deepEqual(found(...write(1), ...write(2), ...read(2)), []);
    assert.deepEqual(found(...write(1), ...alone(0, 'delete', null), ...read(null)), []);
  });

  it('should only judge the last read', () => {
    assert.equal(judged(register, ...write(1), ...read(null), ...read(1)).valid, true);
    assert.equal(judged(register, ...write(1), ...read(1), ...read(null)).valid, false);
  });

  it('should only judge reads after the last fault', () => {
    const healed = [['nemesis', 'info', 'stop-partition', null]];
    assert.equal(judged(register, ...write(1), ...read(null), ...healed).valid, 'unknown');
    assert.equal(judged(register, ...write(1), ...healed, ...read(null)).valid, false);
  });

  it('should not excuse a value whose write failed', () => {
    const attempt = (type) => [[0, 'invoke', 'write', 1], [0, type, 'write', 1], ...write(2, 2), ...read(1)];
    assert.deepEqual(found(...attempt('fail')), ['Value 1 was unexpected']);
    assert.deepEqual(found(...attempt('info')), []);
  });

  it('should name the error that kept a write from being read back', () => {
    const refused = [
      [1, 'invoke', 'read', null],
      [1, 'fail', 'read', null],
    ];
    const entries = history(...write(1), ...refused).map((entry) =>
      entry.type === 'fail' ? { ...entry, error: 'status 404' } : entry,
    );
    assert.match(
      register.check(entries, { logs: {}, timeoutMs: Infinity }).examined.unread,
      /^1 of 1 acknowledged write could not be read back.*status 404.*return null/,
    );
    assert.equal(judged(register, ...write(1), ...read(1)).examined.unread, undefined);
  });

  it('should be unknown without a read after a write', () => {
    const unread = judged(register, ...read(null), ...write(1));
    assert.equal(unread.valid, 'unknown');
    assert.equal(judged(register, ...read(null), ...write(1), ...read(1)).valid, true);
  });

  it('should report the values of all keys that no read has tested', () => {
    const at = (key, ...entries) => entries.map((entry) => [...entry, { key }]);
    const written = [...at('x', ...write(1), ...read(1), ...write(2)), ...at('y', ...write(3))];
    const partly = judged(register, ...written);
    assert.equal(partly.details.unread, 2);
    assert.match(partly.summary, /No final read tested 2 acknowledged values\./);
    const fully = judged(register, ...written, ...at('x', ...read(2)), ...at('y', ...read(3)));
    assert.deepEqual([fully.details.unread, fully.summary], [0, 'All 2 keys are valid.']);
  });

  it('should agree with its definition', async () => {
    const operation = fc.oneof(putting('write', 4), getting('read', fc.constantFrom(null, 0, 1, 2, 3)));
    await compare(anyHistory(operation), register, (calls) => {
      const reads = succeeded(calls, 'read');
      const writes = notFailed(calls, 'write');
      const isPossible = (call) =>
        resultOf(call) === null ||
        writes.some((one) => one.invoke.value === resultOf(call) && begun(one) < ended(call));
      if (!reads.every(isPossible)) return false;
      const last = reads.at(-1);
      const due =
        last === undefined ? [] : succeeded(calls, 'write').filter((one) => ended(one) < begun(last));
      if (due.length === 0) return 'unknown';
      const candidates = writes.filter((one) => one.invoke.value === resultOf(last));
      return candidates.some((one) => due.every((other) => begun(other) < ended(one)));
    });
  });
});

describe('durability with siblings', () => {
  const siblings = durability({ siblings: true });
  const found = (...entries) => titles(siblings, ...entries);
  const replacing = (value, replaced, process = 0): Entry[] => alone(process, 'write', value, replaced);

  it('should keep concurrent values, and let a write replace what its client had seen', () => {
    const both = [...replacing(1, []), ...replacing(2, [], 2)];
    assert.deepEqual(found(...both, ...read([1, 2])), []);
    assert.deepEqual(found(...both, ...read([2])), ['Value 1 was lost']);
    assert.deepEqual(found(...both, ...replacing(3, [1, 2]), ...read([3])), []);
    assert.deepEqual(found(...both, ...replacing(3, [2]), ...read([3])), ['Value 1 was lost']);
  });

  it('should find a replaced value that came back', () => {
    const replaced = [...replacing(1, []), ...replacing(2, [1])];
    assert.deepEqual(found(...replaced, ...read([1, 2])), ['Value 1 was resurrected']);
    assert.deepEqual(found(...replaced, ...read([1])), ['Value 2 was replaced by an older value']);
    assert.deepEqual(found(...replaced, ...read([2])), []);
  });

  it('should accept that a write without an answer replaced what its process had seen', () => {
    const crashed = (...shown) => [
      ...replacing(1, []),
      ...read([1], 2),
      [2, 'invoke', 'write', 2],
      [2, 'info', 'write', 2],
      ...read(shown),
    ];
    assert.deepEqual(found(...crashed(2)), []);
    assert.deepEqual(found(...crashed(1)), []);
    assert.deepEqual(found(...crashed()), ['Value 1 was lost']);
  });

  it('should reject a read that shows a value twice', () => {
    assert.deepEqual(found(...replacing(1, []), ...read([1, 1])), ['Value 1 was duplicated']);
    assert.deepEqual(found(...replacing(1, []), ...read([1])), []);
  });
});
