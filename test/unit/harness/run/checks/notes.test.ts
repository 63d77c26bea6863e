import assert from 'node:assert/strict';
import { NoteTally, listNotes } from '../../../../../harness/run/checks/notes.ts';
import { history } from '../../../checkers/histories.ts';

const application = (services) => history(['nemesis', 'info', 'services', services]);
const list = (run, valid = true) =>
  listNotes({ plan: { runtime: 'process' }, target: {}, history: [], logs: {}, checks: [], ...run }, valid);

describe('the notes of a run', () => {
  it('should say what a simulated pass of an application has not tested', () => {
    const run = { plan: { runtime: 'sim' }, history: application({ db: true }) };
    assert.match(list(run).join(), /^Races inside a statement were not tested/);
    assert.deepEqual(list(run, false), []);
    assert.deepEqual(list({ ...run, history: [] }), []);
    assert.deepEqual(list({ ...run, plan: { runtime: 'process' } }), []);
  });

  it('should name a service that was never used', () => {
    assert.match(list({ history: application({ db: true, mail: false }) }).join(), /^No instance .* "mail"/);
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
