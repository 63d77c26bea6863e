import assert from 'node:assert/strict';
import { findCause, nameAnomaly } from '../../../../../harness/races/search/grouping.ts';

/** @param pairs such as `a,b a,c` */
function sight(origin, pairs, { severity = 'failure', kind = 'lost update', follows, ...facts } = {}) {
  return {
    anomaly: { severity, kind, origin, ...facts },
    pairs: new Map(pairs.split(' ').map((pair) => [pair, pair.split(',')])),
    outrankedBy: follows && nameAnomaly(follows.anomaly),
  };
}

const listCauses = (...sightings) =>
  sightings.map((sighting) => findCause(sighting, sightings).anomaly.origin);

describe('the cause of a finding', () => {
  it('should be the finding that has led its trial, also in other pairs', () => {
    const voucher = sight('voucher', 'a,a');
    assert.deepEqual(listCauses(sight('audit', 'a,a b,b', { follows: voucher }), voucher), [
      'voucher',
      'voucher',
    ]);
    assert.deepEqual(listCauses(sight('audit', 'a,a b,b'), voucher), ['audit', 'voucher']);
  });

  it('should be an earlier failure with the same pairs, but not one with more', () => {
    assert.deepEqual(listCauses(sight('ticket', 'a,a'), sight('entry', 'a,a')), ['ticket', 'ticket']);
    assert.deepEqual(listCauses(sight('watcher', 'a,a a,b'), sight('edge', 'a,b')), ['watcher', 'edge']);
  });

  it('should be one stale read, whichever data it spoils with each partner', () => {
    const sightAfter = (read, origin, pairs) => sight(origin, pairs, { decidedBy: { name: read } });
    const first = sightAfter('select order', 'payment', 'pay,pay');
    assert.deepEqual(listCauses(first, sightAfter('select order', 'stock', 'pay,cancel')), [
      'payment',
      'payment',
    ]);
    assert.deepEqual(listCauses(first, sightAfter('select stock', 'stock', 'pay,cancel')), [
      'payment',
      'stock',
    ]);
  });

  it('should not be a query that unrelated requests share, or the lack of a stale read', () => {
    const facts = { decidedBy: { name: 'select user' } };
    assert.deepEqual(listCauses(sight('mail', 'a,a', facts), sight('name', 'b,b', facts)), ['mail', 'name']);
    assert.deepEqual(listCauses(sight('mail', 'a,a'), sight('name', 'a,b')), ['mail', 'name']);
  });

  it('should be data that a request reads, although unread data has shown first', () => {
    assert.deepEqual(listCauses(sight('audit', 'a,a', { isUnread: true }), sight('account', 'a,a')), [
      'account',
      'account',
    ]);
  });

  it('should be a failure for a warning whose pairs all show it', () => {
    const warn = (pairs) => sight('error', pairs, { severity: 'warning' });
    assert.deepEqual(listCauses(warn('a,a'), sight('ticket', 'a,a a,b')), ['ticket', 'ticket']);
    assert.deepEqual(listCauses(warn('a,a b,b'), sight('ticket', 'a,a')), ['error', 'ticket']);
  });

  it('should be a partial commit for a request of its pair that commits in parts', () => {
    const partial = sight('ticket', 'a,b', { kind: 'partial commit' });
    const inParts = (name) => sight(name, name, { severity: 'warning', kind: 'commits in parts' });
    assert.deepEqual(listCauses(partial, inParts('a'), inParts('c')), ['ticket', 'ticket', 'c']);
  });

  it('should keep different errors of the database apart, and a leak apart from a race', () => {
    const warn = (origin, errorCode) => sight(origin, 'a,a', { severity: 'warning', errorCode });
    assert.deepEqual(listCauses(warn('x', 'error 1062'), warn('y', 'error 1213')), ['x', 'y']);
    assert.deepEqual(listCauses(warn('x', 'error 1062'), warn('y', 'error 1062')), ['x', 'x']);
    const leak = sight('y', 'a,a', { kind: 'leaked transaction' });
    assert.deepEqual(listCauses(sight('x', 'a,a'), leak), ['x', 'y']);
  });
});
