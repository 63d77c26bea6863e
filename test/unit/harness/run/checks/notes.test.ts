import assert from 'node:assert/strict';
import { NoteTally } from '../../../../../harness/run/checks/note-tally.ts';
import { listNotes } from '../../../../../harness/run/checks/notes.ts';
import { TICK, history } from '../../../checkers/histories.ts';

const application = (services) => history(['nemesis', 'info', 'services', services]);
const list = (run, valid = true) =>
  listNotes(
    { plan: { runtime: 'process' }, target: {}, history: [], faults: [], logs: {}, checks: [], ...run },
    valid,
  );

describe('the notes of a run', () => {
  it('should say what a simulated pass of an application has not tested', () => {
    const run = { plan: { runtime: 'sim' }, history: application({ db: true }) };
    assert.match(list(run).join(), /^Races inside a statement were not tested/);
    const using = (db) => list({ ...run, target: { system: { kind: 'roles', roles: { db } } } }).length;
    assert.deepEqual([using({ findServer() {} }), using({ command: 'node' })], [1, 0]);
    assert.deepEqual(list(run, false), []);
    assert.deepEqual(list({ ...run, history: [] }), []);
    assert.deepEqual(list({ ...run, plan: { runtime: 'process' } }), []);
  });

  describe('of operations that time out', () => {
    const call = (f, isLate) => [
      [0, 'invoke', f],
      isLate ? [0, 'info', f, null, { error: 'no answer within 3000 ms' }] : [0, 'ok', f],
    ];
    /** An `x` stands for a timeout. */
    const buys = (pattern) => [...pattern].flatMap((sign) => call('buy', sign === 'x'));
    const faultAt = (entry, family = 'pause', kind = 'one') => [{ family, kind, start: entry * TICK }];
    const plan = { runtime: 'process', operationTimeoutMs: 3000 };
    const note = (entries, faults = [], target = { system: {} }) =>
      list({ plan, target, history: history(...entries), faults }, 'unknown').join();

    it('should name them and the option, if most of their calls do', () => {
      assert.equal(
        note([...buys('.xxx'), ...Array(9).fill(call('look')).flat()]),
        'Most operations "buy" timed out without a fault: raise --operation-timeout, or operationTimeout in a ' +
          'suite. 3 of 4 took more than 3.0 s.',
      );
      assert.equal(note(buys('.x.x.x')), '');
      assert.equal(note(buys('.xx')), '');
      assert.equal(note(buys('.xxx'), [], {}), '');
    });

    it('should leave those to a fault that come after it, unless it is a delay', () => {
      assert.equal(note(buys('.xxxx'), faultAt(3)), '');
      assert.match(note(buys('.xxxx'), faultAt(3, 'statements', 'delay')), /4 of 5 took/);
      assert.match(note(buys('xxxx'), faultAt(0.5)), /1 of 1 took/);
    });
  });

  it('should be added up by kind, whatever their numbers', () => {
    const restarts = (...counts) => {
      const crash = { event: 'restarted', message: 'TypeError' };
      const logs = counts.map((count, at) => [`app-${at + 1}`, Array.from({ length: count }, () => crash)]);
      return list({ logs: Object.fromEntries(logs) });
    };
    const tally = new NoteTally().add(restarts(2, 1)).add(restarts(0, 1)).add(restarts(0));
    tally.add(['3 of 90 operations "op1" failed', '1 of 9 operations "op2" failed']);
    assert.deepEqual(tally.notes, [
      'In 2 of 4 runs: The supervisor restarted app-1 2 times, app-2 1 time. The first crash: TypeError',
      'In 1 of 4 runs: 3 of 90 operations "op1" failed',
      'In 1 of 4 runs: 1 of 9 operations "op2" failed',
    ]);
  });
});
