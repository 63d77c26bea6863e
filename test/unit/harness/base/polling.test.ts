import assert from 'node:assert/strict';
import { eventually, poll } from '../../../../harness/base/polling.ts';
import { FakeClock } from '../../../support/clock.ts';

const PATIENT = { withinMs: 30_000, everyMs: 1 };

describe('polling', () => {
  it('should return the first result that is done, and look no further', async () => {
    let looks = 0;
    const look = () => Promise.resolve(++looks);
    assert.equal(await poll(look, (seen) => seen >= 3, PATIENT), 3);
    assert.equal(looks, 3);
  });

  it('should return the last result when the time is up, after at least one look', async () => {
    let looks = 0;
    const look = () => ++looks;
    assert.equal(await poll(look, () => false, { withinMs: -1, everyMs: 1 }), 1);
  });

  it('should look once more after a pause that ends past the deadline', async () => {
    using clock = new FakeClock();
    const held = eventually(() => clock.elapsedMs >= 100, { withinMs: 95, everyMs: 100 });
    await clock.advance(100);
    assert.equal(await held, true);
  });

  it('should say so when a condition never holds', async () => {
    assert.equal(await eventually(() => false, { withinMs: 5, everyMs: 1 }), false);
  });

  it('should reject with the error of a look', async () => {
    const look = () => Promise.reject(new Error('no engine'));
    await assert.rejects(eventually(look, PATIENT), /no engine/);
  });
});
