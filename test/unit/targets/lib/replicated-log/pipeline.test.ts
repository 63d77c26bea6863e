/**
 * When a batch can follow an unanswered one: a full batch at once, an incomplete one after an answer or a
 * while.
 */
import assert from 'node:assert/strict';
import { mayFollow, type Pipeline } from '../../../../../targets/lib/replicated-log/pipeline.ts';

const LIMITS = { maxInflight: 2, maxBatch: 16, gatherMs: 5 };
const may = (pipeline: Partial<Pipeline>, now = 100): boolean =>
  mayFollow({ inflight: 1, bytes: 100, waiting: 1, sentAt: 100, ...pipeline }, LIMITS, now);

describe('pipelining', () => {
  it('should send at once if all batches are answered, and nothing if no entry waits', () => {
    assert.equal(may({ inflight: 0 }), true);
    assert.equal(may({ inflight: 0, waiting: 0 }), false);
  });

  it('should send a full batch behind another, and let an incomplete one gather', () => {
    assert.equal(may({ waiting: 16 }), true);
    assert.equal(may({ waiting: 15 }), false);
  });

  it('should send an incomplete batch that has waited long enough', () => {
    assert.equal(may({}, 105), true);
    assert.equal(may({}, 104), false);
  });

  it('should send nothing behind 4 MiB that are unanswered', () => {
    assert.equal(may({ bytes: 2 ** 22, waiting: 16 }), false);
    assert.equal(may({ bytes: 2 ** 22 - 1, waiting: 16 }), true);
  });

  it('should never have more unanswered batches than allowed', () => {
    assert.equal(may({ inflight: 2, waiting: 100 }, 1000), false);
    assert.equal(may({ inflight: 1, waiting: 100 }, 1000), true);
  });
});
