import assert from 'node:assert/strict';
import { caching, herd } from '../../../../checkers/caching/misses.ts';
import { cache, call, fault, hit, miss, verdictOf } from './calls.ts';

describe('caching', () => {
  const judge = (...calls) => verdictOf(caching(cache), ...calls);
  const misses = [0, 100, 200, 300].map((from) => miss(from));
  const hits = [400, 410, 420, 430, 440].map((from) => hit(from));

  it('should reject gets that keep reaching the store, and allow a few', () => {
    assert.equal(judge(...misses, ...hits), false);
    assert.equal(judge(...misses.slice(1), ...hits), true);
  });

  it('should excuse misses by a write or a fault, but not by a write that failed', () => {
    assert.equal(judge(...misses, ...hits, call(0, 1, 'write', 'n1')), true);
    assert.equal(judge(...misses, ...hits, call(0, 1, 'write', 'n1', 'fail')), false);
    assert.equal(judge(...misses, ...hits, fault(160, 170)), true);
    assert.equal(judge(...misses, ...hits, fault(500, 600)), false);
  });

  it('should excuse misses after a slow client, and after the time that the cache promises', () => {
    const every = (gapMs, tookMs) => [-4, -3, -2, -1, 0].map((at) => miss(at * gapMs, at * gapMs + tookMs));
    assert.equal(judge(...every(400, 250), ...hits), false);
    assert.equal(judge(...every(400, 350), ...hits), 'unknown');
    assert.equal(judge(...every(1000, 50), ...hits), true);
    assert.equal(verdictOf(caching({ ...cache, ttlOf: () => 100 }), ...misses), 'unknown');
  });

  it('should not pass a key with so few gets that all could have missed', () => {
    assert.equal(judge(miss(0), ...hits.slice(3)), 'unknown');
    assert.equal(judge(miss(0), ...hits.slice(2)), true);
  });
});

describe('herd', () => {
  const judge = (...calls) => verdictOf(herd(cache), ...calls);
  const others = [10, 20, 30];

  it('should reject concurrent gets that all reach the store, and accept those that are told to wait', () => {
    assert.equal(judge(miss(0), ...others.map((from) => miss(from))), false);
    assert.equal(judge(miss(0), ...others.map((from) => call(from, from + 20, 'get', 'n2', 'fail'))), true);
  });

  it('should count gets that began before the miss and were told to wait, if they overlap it', () => {
    const waiting = others.map((from) => call(from, from + 40, 'get', 'n2', 'fail'));
    assert.equal(judge(...waiting, miss(40)), true);
    assert.equal(judge(...waiting, miss(80)), 'unknown');
  });

  it('should not judge gets that do not overlap, or that outlast a lease', () => {
    assert.equal(judge(miss(0), ...others.map((from) => miss(10 * from))), 'unknown');
    assert.equal(judge(miss(0), ...others.map((from) => miss(from, 400))), 'unknown');
  });
});
