/** Balances that the transfers explain, and balances with the right total that they do not. */
import assert from 'node:assert/strict';
import { transfers } from '../../../../checkers/commit/transfers.ts';
import { alone, history } from '../histories.ts';

const transfer = (process, type, amount) =>
  ['invoke', type].map((each) => [process, each, 'transfer', { from: 'a', to: 'b', amount }]);

/** The verdict after a committed transfer of 10, and another one of 5 that ends in this way. */
function verdict(type, moved) {
  const read = alone(2, 'read', null, { a: 100 - moved, b: 100 + moved });
  return transfers(100).check(history(...transfer(0, 'ok', 10), ...transfer(1, type, 5), ...read), {}).valid;
}

describe('transfers', () => {
  it('should find a committed transfer without an effect, and an aborted one with an effect', () => {
    assert.deepEqual([verdict('ok', 15), verdict('ok', 10)], [true, false]);
    assert.deepEqual([verdict('fail', 10), verdict('fail', 15)], [true, false]);
  });

  it('should let a transfer with an unknown outcome happen at most once', () => {
    assert.deepEqual(
      [5, 10, 15, 20].map((moved) => verdict('info', moved)),
      [false, true, true, false],
    );
  });

  it('should have no verdict, and not apply, without a read after a committed transfer', () => {
    const [read, done] = [alone(2, 'read', null, { a: 100, b: 100 }), transfer(0, 'ok', 10)];
    assert.equal(transfers(100).applies(history(...read, ...done)), false);
    assert.equal(transfers(100).applies(history(...done, ...read)), true);
    assert.equal(transfers(100).check(history(...transfer(0, 'ok', 10)), {}).valid, 'unknown');
  });
});
