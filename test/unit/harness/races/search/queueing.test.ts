import assert from 'node:assert/strict';
import { hasOnlyQueued } from '../../../../../harness/races/search/queueing.ts';
import { Tally } from '../../../../../harness/races/search/tally.ts';
import { createProfile, run } from '../runs.ts';

const DEBIT = 'UPDATE account SET balance = balance - 1';

/** The second request sends `earlier`, and then the debit. */
function isQueued(earlier, waits = true) {
  const statements = [
    [0, 'SELECT name FROM member'],
    [0, DEBIT],
    [1, earlier],
    [1, DEBIT],
    [0, '!UPDATE loan SET owed = 0'],
    [1, 'UPDATE loan SET owed = 0'],
  ];
  const trial = run('pay:ok pay:ok', [], statements);
  return hasOnlyQueued(
    { order: [0, 1] },
    { ...trial, waited: waits ? [trial.sent[3]] : [] },
    createProfile(),
  );
}

describe('requests that only queue', () => {
  it('should count a wait that comes before any conflict', () => {
    assert.equal(isQueued('SELECT name FROM member'), true);
  });

  it('should not count a wait after a conflict, or a request that never waits', () => {
    assert.equal(isQueued('SELECT owed FROM loan'), false);
    assert.equal(isQueued("UPDATE member SET name = 'ann'"), false);
    assert.equal(isQueued('SELECT name FROM member', false), false);
  });

  it('should mark a pair only if it has schedules, and has queued in each of them', () => {
    const report = (...states) => {
      const tally = new Tally();
      for (const [schedules, hasQueued] of states) {
        tally.plan([['pay', 'pay']], []);
        tally.finishPair(['pay', 'pay'], schedules, hasQueued);
      }
      return tally.toReport().pairs[0].isQueued;
    };
    assert.equal(report([2, true], [0, false]), true);
    assert.equal(report([2, true], [1, false]), undefined);
    assert.equal(report([0, true]), undefined);
  });
});
