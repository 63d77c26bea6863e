import assert from 'node:assert/strict';
import { findMaskedConflict } from '../../../../../harness/races/judge/repetition.ts';
import { compareEqualRuns } from '../../../../../harness/races/search/repeat.ts';
import { createProfile, run, update } from '../runs.ts';

const balance = (value) => update('account', { balance: 100 }, { balance: value });

describe('findMaskedConflict', () => {
  const charge = (request, id, amount) =>
    run(`${request}:ok`, [
      { ...balance(amount), before: { id, balance: 100 }, after: { id, balance: amount } },
    ]);

  it('should name a value that both requests write and that does not repeat, but not one in another row', () => {
    const profile = createProfile();
    assert.equal(
      compareEqualRuns([charge('rent', 2, 99.5), charge('rent', 2, 99.3)], profile, true),
      undefined,
    );
    const find = (id) => {
      const alone = [charge('rent', 2, 99.1), charge('pay', id, 90)];
      return findMaskedConflict({ orders: [run('rent:ok pay:ok')], alone }, profile);
    };
    assert.equal(find(2), 'account.balance');
    assert.equal(find(1), undefined);
  });

  it('should name a column that both requests share with a timer, but not another one of its table', () => {
    const profile = createProfile();
    profile.noise.learnTimers([update('account', { balance: 100 }, { balance: 101 })]);
    const find = (change) => {
      const alone = run('pay:ok', [change], [[0, 'UPDATE account SET x = 1']]);
      return findMaskedConflict({ orders: [run('pay:ok pay:ok')], alone: [alone, alone] }, profile);
    };
    assert.equal(find(balance(90)), 'account');
    assert.equal(find(update('account', { points: 0 }, { points: 1 })), undefined);
  });
});
