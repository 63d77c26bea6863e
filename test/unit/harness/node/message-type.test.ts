/** The type of a message, by which the simulator chooses late ones. */
import assert from 'node:assert/strict';
import { readMessageType } from '../../../../harness/node/message-type.ts';

describe('the type of a message', () => {
  it('should be its name, whatever its other fields are', () => {
    for (const field of ['type', 'kind', 'f', 'op', 'method'])
      assert.equal(readMessageType({ term: 3, [field]: 'vote' }), 'vote');
  });

  it('should look into envelopes', () => {
    assert.equal(readMessageType({ id: 1, service: 'store', request: { op: 'get' } }), 'store.get');
    assert.equal(
      readMessageType({ id: 1, answer: { found: true, value: 2, more: 3 } }),
      'answer.found+value',
    );
  });

  it('should contain no value of a message without a name', () => {
    assert.deepEqual([5, ['a'], null, {}, { type: 7 }].map(readMessageType), [
      'message',
      'message',
      'message',
      'empty',
      'type',
    ]);
  });
});
