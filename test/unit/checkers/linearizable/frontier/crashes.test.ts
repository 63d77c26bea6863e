/**
 * The two kinds of accounts of used crashed calls.
 */
import assert from 'node:assert/strict';
import {
  ExactAccounts,
  NONE_USED,
  USED_UP,
  RelaxedAccounts,
  type CrashAccounts,
} from '../../../../../checkers/linearizable/frontier/crashes.ts';

/** The account after uses of these classes. `invoked` calls of each class have been invoked. */
function after(accounts: CrashAccounts, uses: readonly number[], invoked = 9): number {
  return uses.reduce((account, index) => accounts.use(account, index, invoked), NONE_USED);
}

describe('ExactAccounts', () => {
  it('should count by class, whatever the order', () => {
    const accounts = new ExactAccounts();
    assert.equal(after(accounts, [0, 3, 3]), after(accounts, [3, 0, 3]));
    assert.notEqual(after(accounts, [0, 3, 3]), after(accounts, [0, 0, 3]));
  });

  it('should not use more calls of a class than were invoked', () => {
    const accounts = new ExactAccounts();
    const two = after(accounts, [1, 1], 2);
    assert.equal(accounts.use(two, 1, 2), USED_UP);
    assert.notEqual(accounts.use(two, 1, 3), USED_UP);
    assert.notEqual(accounts.use(two, 0, 2), USED_UP);
    assert.deepEqual(accounts.overdrawn(), []);
  });

  it('should prefer the account with no more uses of any class', () => {
    const accounts = new ExactAccounts();
    const [less, more, other] = [after(accounts, [1]), after(accounts, [1, 1, 0]), after(accounts, [2])];
    assert.deepEqual([accounts.dominates(less, more), accounts.dominates(more, less)], [true, false]);
    assert.deepEqual([accounts.dominates(less, other), accounts.dominates(other, less)], [false, false]);
    assert.ok(accounts.dominates(NONE_USED, other) && accounts.dominates(other, other));
  });
});

describe('RelaxedAccounts', () => {
  it('should allow any number of uses, and tell afterwards whether there were enough calls', () => {
    const accounts = new RelaxedAccounts();
    const affordable = (uses: readonly number[], invoked: number): boolean =>
      accounts.overdrawn(after(accounts, uses, invoked)).length === 0;
    assert.equal(affordable([0, 1, 0], 1), false);
    assert.equal(affordable([0, 1, 0], 2), true);
    assert.equal(affordable([], 0), true);
  });

  it('should count for each use the calls that had been invoked by then', () => {
    const accounts = new RelaxedAccounts();
    const early = accounts.use(accounts.use(NONE_USED, 0, 1), 0, 1);
    assert.deepEqual(accounts.overdrawn(accounts.use(early, 0, 3)), [0]);
    const late = accounts.use(accounts.use(NONE_USED, 0, 1), 0, 2);
    assert.deepEqual(accounts.overdrawn(accounts.use(late, 0, 3)), []);
  });

  it('should prefer the account with fewer uses in total', () => {
    const accounts = new RelaxedAccounts();
    const [one, two] = [after(accounts, [5]), after(accounts, [0, 1])];
    assert.deepEqual([accounts.dominates(one, two), accounts.dominates(two, one)], [true, false]);
    assert.ok(accounts.dominates(one, after(accounts, [1])));
  });
});
