/** Histories of several objects. */
import assert from 'node:assert/strict';
import { setFull, totalQueue } from '../../../../checkers/index.ts';
import type { Json } from '../../../../harness/base/json.ts';
import type { Entry } from '../histories.ts';
import { judged } from '../workloads/any-history.ts';

const keyed = (key: Json, f: string, value: Json): Entry[] => [
  [0, 'invoke', f, value, { key }],
  [0, 'ok', f, value, { key }],
];

describe('checkers for workloads', () => {
  it('should judge each key by itself, and name the wrong ones', () => {
    const good = [...keyed('a', 'add', 1), ...keyed('a', 'read', [1])];
    const bad = [...keyed('b', 'add', 2), ...keyed('b', 'read', [1, 2])];
    const { valid, summary, problems, details } = judged(setFull(), ...good, ...bad);
    assert.equal(valid, false);
    assert.match(summary, /^Of 2 keys, 1 not valid: "b"\. Key "b": 2 elements, 1 read: 1 unexpected\.$/);
    assert.deepEqual(
      problems.map(({ title }) => title),
      ['Key "b": Element 1 was unexpected'],
    );
    assert.deepEqual([details?.['keys'], details?.['invalid']], [2, 1]);
    assert.deepEqual(
      judged(setFull(), ...good, ...keyed('b', 'add', 1), ...keyed('b', 'read', [1])).summary,
      'All 2 keys are valid.',
    );
  });

  it('should be unknown if a key is, and none is wrong', () => {
    const drained = [...keyed('a', 'enqueue', 1), ...keyed('a', 'drain', [1])];
    const { valid, summary } = judged(totalQueue, ...drained, ...keyed('b', 'enqueue', 1));
    assert.deepEqual([valid, summary.startsWith('Of 2 keys, 1 unknown: "b".')], ['unknown', true]);
  });

  it('should add up the evidence of all keys before it weighs it', () => {
    const read = (key: string): Entry[] => [...keyed(key, 'add', 1), ...keyed(key, 'read', [1])];
    const some = judged(setFull(), ...keyed('a', 'add', 1), ...read('b'), ...read('c'));
    assert.deepEqual(
      [some.valid, some.examined?.judged, some.summary],
      [true, 2, 'Of 3 keys, 2 valid and 1 with nothing to check.'],
    );
    const none = judged(setFull(), ...keyed('a', 'add', 1), ...keyed('b', 'add', 1));
    assert.deepEqual([none.valid, none.examined?.judged], ['unknown', 0]);
  });
});
