import assert from 'node:assert/strict';
import { findCause, nameAnomaly } from '../../../../harness/races/grouping.ts';

/** @param pairs such as `a,b a,c` */
function sight(origin, pairs, { severity = 'failure', kind = 'lost update', follows } = {}) {
  return {
    anomaly: { severity, kind, origin },
    pairs: new Map(pairs.split(' ').map((pair) => [pair, pair.split(',')])),
    follows: follows && nameAnomaly(follows.anomaly),
  };
}

const listCauses = (...all) => all.map((one) => findCause(one, all).anomaly.origin);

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
});
