import assert from 'node:assert/strict';
import { readEffect } from '../../../../harness/store/fault-record.ts';

describe('the effect of a recorded fault', () => {
  const stoppedBy = (description, effect?) => readEffect({ description, nodes: ['n1'], effect }).by;

  it('should say what stops the nodes, whatever the words are', () => {
    assert.equal(stoppedBy('n1 frozen', { stops: true, by: 'pause', state: 'frozen' }), 'pause');
  });

  it('should come from the words in older runs', () => {
    assert.equal(stoppedBy('n1 killed'), 'kill');
    assert.equal(stoppedBy('', { stops: true, state: 'without power' }), 'power loss');
    assert.equal(stoppedBy('', { stops: true, state: 'paused, until another leads' }), 'pause');
    assert.equal(stoppedBy('', { stops: true, state: 'killed, bits flipped on the disk' }), undefined);
  });
});
