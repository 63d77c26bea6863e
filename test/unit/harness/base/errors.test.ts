/**
 * The messages of thrown values, and suggestions for misspelt names.
 */
import assert from 'node:assert/strict';
import { didYouMean, messageOf } from '../../../../harness/base/errors.ts';

const NAMES = ['raft', 'paxos', 'multi-paxos', 'no-dedup', 'partition'];

describe('messageOf', () => {
  it('should give the message of an error, and the text of another value', () => {
    assert.deepEqual([new Error('no'), 'no', 7, null].map(messageOf), ['no', 'no', '7', 'null']);
  });

  it('should give a text whatever was thrown', () => {
    const bare = Object.create(null);
    const errors = [bare, undefined].map((message) => Object.assign(new Error(), { message }));
    for (const thrown of [bare, [bare], { toString: assert.fail }, ...errors])
      assert.equal(typeof messageOf(thrown), 'string');
  });
});

describe('didYouMean', () => {
  for (const [typed, meant] of [
    ['rfat', 'raft'],
    ['Raft', 'raft'],
    ['raf', 'raft'],
    ['nodedup', 'no-dedup'],
    ['multi_paxos', 'multi-paxos'],
    ['partitoins', 'partition'],
  ] as const) {
    it(`should ask for ${meant} when ${typed} was typed`, () => {
      assert.equal(didYouMean(typed, NAMES), ` (did you mean ${meant}?)`);
    });
  }

  it('should suggest nothing if no known name is similar, or there is none', () => {
    for (const typed of ['zookeeper', 'rope', '', 'x', 'noted'])
      assert.equal(didYouMean(typed, NAMES), '', typed);
    assert.equal(didYouMean('raft', []), '');
  });
});
