import assert from 'node:assert/strict';
import { timeToLive } from '../../../../checkers/caching/time-to-live.ts';
import { cache, call, hit, miss, verdictOf } from './calls.ts';

const judge = (...calls) => verdictOf(timeToLive(cache), ...calls);

describe('time to live', () => {
  it('should reject a hit after the time, and accept a miss', () => {
    assert.equal(judge(miss(0), hit(2100)), false);
    assert.equal(judge(miss(0), hit(2000), miss(2100), hit(2200)), true);
  });

  it('should count from a write through the cache, and not from one at the store', () => {
    const around = (write) => judge(miss(-3000), miss(0), write, hit(2100));
    assert.equal(around(call(500, 510, 'write', 'n2')), true);
    assert.equal(around(call(500, 510, 'write', 'n1')), false);
    assert.equal(around(call(500, 510, 'write', 'n2', 'fail')), false);
    assert.equal(around(call(55, 56, 'write', 'n2', 'info')), true);
  });

  it('should not pass without a read after the time', () => {
    assert.equal(judge(miss(0), hit(2000)), 'unknown');
  });
});
