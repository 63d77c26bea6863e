/** The memory of a cache server by itself, with a clock that the test sets. */
import assert from 'node:assert/strict';
import { Entries } from '../../../../targets/cache/entries.ts';

const LIMITS = { maxStalenessMs: 1000, leaseMs: 300, ttlMs: 10_000, keysMax: 2, bytesMax: 100 };

describe('entries of a cache server', () => {
  let now: number;
  let entries: Entries;

  /** Fills in a value as a client does after a miss. */
  const fill = (name: string, value: string, version = 1): void => {
    assert.equal(entries.fill(name, entries.lease(name), { value, version }), true);
  };

  beforeEach(() => {
    now = 0;
    entries = new Entries(() => now, 1, LIMITS);
  });

  it('should give one client a token and let the others wait, until its lease ends', () => {
    const first = entries.find('a');
    assert.ok('token' in first);
    now = 299;
    assert.deepEqual(entries.find('a'), { wait: true });
    now = 300;
    const second = entries.find('a');
    assert.ok('token' in second);
    assert.equal(entries.fill('a', first.token, { value: 'late', version: 1 }), false);
    assert.equal(entries.fill('a', second.token, { value: 'one', version: 1 }), true);
    assert.deepEqual(entries.find('a'), { value: 'one' });
  });

  it('should refuse a value whose key was invalidated after the token was given, and take a later one', () => {
    const token = entries.lease('a');
    entries.invalidate({ a: 2 }, now);
    assert.equal(entries.fill('a', token, { value: 'old', version: 1 }), false);
    fill('a', 'new', 2);
    assert.deepEqual(entries.find('a'), { value: 'new' });
  });

  it('should refuse a token of an earlier session', () => {
    const token = entries.lease('a');
    entries = new Entries(() => now, 2, LIMITS);
    const own = entries.lease('a');
    assert.equal(entries.fill('a', token, { value: 'old', version: 1 }), false);
    assert.equal(entries.fill('a', own, { value: 'new', version: 2 }), true);
  });

  it('should use a value while the store is heard, and for a limited time after that', () => {
    fill('a', 'one');
    now = 900;
    entries.invalidate({}, 800);
    now = 1800;
    assert.deepEqual(entries.find('a'), { value: 'one' });
    now = 1801;
    assert.ok('token' in entries.find('a'));
  });

  it('should take a value for fresh from its token on, though the store is silent', () => {
    now = 5000;
    fill('a', 'one');
    now = 6000;
    assert.deepEqual(entries.find('a'), { value: 'one' });
    now = 6001;
    assert.ok('token' in entries.find('a'));
  });

  it('should give a replaced value as stale to those who would wait, for a limited time', () => {
    fill('a', 'one');
    entries.invalidate({}, 500);
    now = 600;
    entries.invalidate({ a: 2 }, 600);
    now = 1400;
    assert.ok('token' in entries.find('a'));
    assert.deepEqual(entries.find('a'), { value: 'one', stale: true });
    now = 1501;
    assert.deepEqual(entries.find('a'), { wait: true });
  });

  it('should keep the value of a write through the cache when its own change is announced', () => {
    fill('a', 'two', 2);
    entries.invalidate({ a: 2 }, now);
    assert.deepEqual(entries.find('a'), { value: 'two' });
    entries.invalidate({ a: 3 }, now);
    assert.ok('token' in entries.find('a'));
  });

  it('should forget a value after its time to live', () => {
    fill('a', 'one');
    now = 9999;
    entries.invalidate({}, now);
    assert.deepEqual(entries.find('a'), { value: 'one' });
    now = 10_000;
    assert.ok('token' in entries.find('a'));
  });

  it("should count a value's own time to live from its token", () => {
    const token = entries.lease('a');
    now = 99;
    entries.fill('a', token, { value: 'one', version: 1 }, 100);
    assert.deepEqual(entries.find('a'), { value: 'one' });
    now = 100;
    assert.ok('token' in entries.find('a'));
  });

  it('should forget the key that was used least recently when the values are too large', () => {
    fill('a', 'a'.repeat(42));
    fill('b', 'b'.repeat(42));
    assert.deepEqual([entries.size, entries.bytes], [2, 100]);
    fill('b', 'b'.repeat(43));
    assert.deepEqual([entries.size, entries.bytes], [1, 51]);
    assert.ok('value' in entries.find('b'));
  });

  it('should forget the key that was used least recently when there are too many', () => {
    fill('a', 'one');
    fill('b', 'two');
    entries.find('a');
    fill('c', 'three');
    assert.equal(entries.size, 2);
    assert.deepEqual(entries.find('a'), { value: 'one' });
    assert.deepEqual(entries.find('c'), { value: 'three' });
    assert.ok('token' in entries.find('b'));
  });
});
