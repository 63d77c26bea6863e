/** The keys that a reader types and sees, for plain operations and for transactions. */
import assert from 'node:assert/strict';
import { listKeys, matchKey } from '../../../../../reports/html/page/keys.ts';

const read = (key) => ({ f: 'read', key, value: null });
const transaction = {
  f: 'txn',
  key: 1,
  value: [
    ['r', 5, null],
    ['append', 6, 1],
    ['append', 5, 2],
  ],
};

describe('keys on a page', () => {
  it('should list the keys of the steps of a transaction, and otherwise the key of the operation', () => {
    assert.deepEqual(listKeys(transaction), [5, 6]);
    assert.deepEqual(listKeys({ ...transaction, f: 'init' }), [5, 6]);
    assert.deepEqual(listKeys({ f: 'txn', value: [['put', 'x', 1]] }), ['x']);
    assert.deepEqual(listKeys({ f: 'write', key: 1, value: [[7, 8]] }), [1]);
    assert.deepEqual(listKeys({ f: 'read', value: null }), []);
  });

  for (const [typed, matching, other] of [
    ['1', read(1), read(11)],
    [' 1 ', read('1'), read(undefined)],
    ['a b', read(' a b'), read('ab')],
    ['"x"', read('x'), read('y')],
    ['[0, "a"]', read([0, 'a']), read([0, 'b'])],
    ['9007199254740993', read('9007199254740993'), read('9007199254740992')],
    ['6', transaction, { ...transaction, key: 6, value: [['r', 30, null]] }],
    ['[1,5]', transaction, { ...transaction, key: 2 }],
  ]) {
    it(`should match the key '${typed}' and no other`, () => {
      assert.deepEqual([matching, other].map(matchKey(typed)), [true, false]);
    });
  }
});
