/** The first screens of the checkers for workloads. In each history, the last call is the wrong one. */
import assert from 'node:assert/strict';
import { bank, causalReverse, longFork, setFull, totalQueue, uniqueIds } from '../../../../checkers/index.ts';
import { alone } from '../histories.ts';
import { judged } from '../workloads/any-history.ts';

const put = (f, value) => alone(0, f, value);
const get = (value, f = 'read') => alone(1, f, null, value);

const CASES = [
  [setFull(), [put('add', 5), get([])], 'missed element 5, which had been added 1 µs earlier'],
  [setFull(), [get([5])], 'returned 5, but no client had added it'],
  [bank(), [get({ a: -1 })], 'found account a overdrawn'],
  [causalReverse(), [put('write', 1), put('write', 2), get([2])], 'saw write 2 without write 1'],
  [totalQueue, [put('enqueue', 5), get([], 'drain')], '5, enqueued 1 µs earlier, was never dequeued'],
  [uniqueIds, [get(5, 'generate'), get(5, 'generate')], 'returned the id 5'],
];

describe('first screens of workloads', () => {
  for (const [checker, calls, words] of CASES) {
    it(`should say "${words}": ${checker.name}`, () => {
      const [{ sentence, culprit }] = judged(checker, ...calls.flat()).problems;
      assert.ok(sentence.includes(words), sentence);
      assert.equal(culprit, 2 * (calls.length - 1));
      assert.notEqual(judged(checker, ...calls.slice(0, -1).flat()).valid, false);
    });
  }

  it('should put wrong balances beside the last right ones, changed accounts first', () => {
    const [{ figures }] = judged(bank(), ...get({ a: 5, b: 5 }), ...get({ a: 5, b: 3 })).problems;
    assert.deepEqual(figures[0].rows, [
      ['Total', 10, { wrong: 8 }],
      ['b', '5', '3'],
      ['a', '5', '5'],
    ]);
  });

  it('should draw a long fork as a ring', () => {
    const read = (...values) => get(values.map((value, key) => ['r', key, value]));
    const [{ figures }] = judged(longFork(), ...read(1, null), ...read(null, 1)).problems;
    assert.deepEqual(figures[0].members.map(({ name, reason }) => `${name}: ${reason}`).sort(), [
      'Key 0: Read by process 1 saw key 0 without key 1',
      'Key 1: Read by process 1 saw key 1 without key 0',
    ]);
  });
});
