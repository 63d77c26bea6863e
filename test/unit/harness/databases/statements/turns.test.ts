import assert from 'node:assert/strict';
import { mock } from 'node:test';
import { Turns } from '../../../../../harness/databases/statements/turns.ts';

const SALE = 'BEGIN UPDATE COMMIT';

describe('the turns of a fault of commits', () => {
  let now;
  beforeEach(() => {
    now = 0;
    mock.method(performance, 'now', () => now);
  });
  afterEach(() => mock.restoreAll());

  /** Sends `count` commits. The result has `x` for each lost reply, and `.` for each delivered one. */
  const commit = (turns, count, shape = SALE) =>
    Array.from({ length: count }, () => {
      if (turns.meet(shape) === 'none') return '.';
      turns.take(shape);
      return 'x';
    }).join('');

  it('should let a commit pass between two turns, and count each shape apart', () => {
    const turns = new Turns(3);
    assert.equal(commit(turns, 8), 'x.x.x...');
    assert.equal(commit(turns, 3, 'INSERT'), 'x.x');
  });

  it('should count a reply that was lost by chance as a turn', () => {
    const turns = new Turns(3);
    commit(turns, 2);
    assert.equal(turns.meet(SALE), 'due');
    turns.take(SALE);
    assert.equal(turns.meet(SALE), 'none');
    turns.take(SALE);
    assert.equal(commit(turns, 4), '....');
  });

  it('should wait for the last retry, and longer if it queues behind open transactions', () => {
    const turns = new Turns(2);
    const open = ['BEGIN', 'BEGIN UPDATE'];
    assert.equal(commit(turns, 3), 'x.x');
    assert.equal(turns.awaits([], true), true);
    commit(turns, 1);
    assert.deepEqual([turns.awaits([], true), turns.awaits(open, true)], [false, true]);
    commit(turns, 4);
    assert.equal(turns.awaits(open, true), false);
    assert.equal(turns.awaits(['BEGIN DELETE'], true), true);
  });

  it('should give up on a shape that stays away, unless such a transaction is open', () => {
    const turns = new Turns(2);
    commit(turns, 1);
    now = 999;
    assert.equal(turns.awaits([], true), true);
    now = 1000;
    assert.deepEqual([turns.awaits([], true), turns.awaits(['BEGIN'], true)], [false, true]);
  });

  it('should have one turn by default', () => assert.equal(commit(new Turns(), 4), 'x...'));

  it('should wait only for the first turn of an open transaction if the caller has no patience', () => {
    const turns = new Turns(2);
    assert.equal(turns.awaits(['BEGIN'], false), true);
    commit(turns, 1);
    assert.equal(turns.awaits(['BEGIN'], false), false);
  });
});
