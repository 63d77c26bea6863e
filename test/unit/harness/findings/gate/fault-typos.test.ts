import assert from 'node:assert/strict';
import { findFaultTypo } from '../../../../../harness/findings/gate/fault-typos.ts';
import { faults } from '../../../../../nemesis/index.ts';

const RESULTS = { undefined: 'be accepted', true: 'be refused', false: 'get a warning' };

describe('the faults in the name of a known failure', () => {
  for (const [name, isCertain] of [
    ['linearizable: stale read', undefined],
    ['linearizable: stale read without faults', undefined],
    ['uncaught: error [boom] under kill and pause or statements:reply', undefined],
    ['assertions: the queue stays under capacity', undefined],
    ['assertions: updates happen under lock', false],
    ['linearizable: stale read under kil', false],
    ['linearizable: stale read under statements:repy', true],
    ['uncaught: error [boom] under rain', true],
    ['uncaught: error [boom] under kill, pause', true],
    ['uncaught: error [boom] without fault', true],
  ] as const)
    it(`should ${RESULTS[`${isCertain}`]} in "${name}"`, () =>
      assert.equal(findFaultTypo(name, faults)?.isCertain, isCertain));
});
