/** Real clocks and timers. */
import assert from 'node:assert/strict';
import { startTimer } from '../../../../harness/base/time.ts';
import { aheadMs, realClock, skewedClock } from '../../../../harness/node/clock.ts';
import type { ClockFault } from '../../../../harness/node/fault-state.ts';
import { FakeClock } from '../../../support/clock.ts';

describe('real clock and timers', () => {
  it('should never fire early', async () => {
    for (const ms of [1, 2.5, 7, 10]) {
      const start = realClock.monotonic();
      await new Promise<void>((resolve) => startTimer(ms, resolve));
      const tookMs = realClock.monotonic() - start;
      assert.ok(tookMs >= ms, `${tookMs} ms is less than ${ms}`);
    }
  });

  it('should not fire once cancelled, while another does', async () => {
    const fired: string[] = [];
    const cancel = startTimer(5, () => fired.push('cancelled'));
    cancel();
    await new Promise((resolve) => startTimer(20, () => resolve(fired.push('kept'))));
    assert.deepEqual(fired, ['kept']);
  });

  it('should keep a timer longer than the system allows', async () => {
    using clock = new FakeClock();
    let fired = false;
    startTimer(2 ** 33, () => (fired = true));
    await clock.advance(2 ** 33 - 1);
    assert.equal(fired, false);
    await clock.advance(1);
    assert.equal(fired, true);
  });

  it('should tell the time of day', () => {
    const before = Date.now();
    const wall = realClock.wall();
    assert.ok(before <= wall && wall <= Date.now());
  });
});

describe('skewed clock', () => {
  it('should be ahead by what it is told, and leave the monotonic clock true', () => {
    using _stopped = new FakeClock();
    let trouble: ClockFault | undefined;
    const clock = skewedClock(() => trouble);
    const ahead = (): number => clock.wall() - Date.now();
    assert.equal(ahead(), 0);
    trouble = { since: Date.now() - 10_000, offsetMs: -3000, driftMs: 500 };
    assert.equal(ahead(), 2000);
    assert.equal(clock.monotonic(), performance.now());
    trouble = undefined;
    assert.equal(ahead(), 0);
  });

  it('should jump to and fro, beginning with a jump', () => {
    const skew = { offsetMs: 10, strobe: { offsetMs: 1000, everyMs: 50 } };
    assert.deepEqual(
      [0, 49, 50, 99, 100].map((forMs) => aheadMs(skew, forMs)),
      [1010, 1010, 10, 10, 1010],
    );
  });
});
