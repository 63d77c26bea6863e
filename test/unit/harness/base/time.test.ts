/** Durations as text, and waits that end early. */
import assert from 'node:assert/strict';
import {
  Bell,
  NANOS_PER_MS,
  formatDuration,
  fromNow,
  parseDuration,
  realTime,
  sleep,
} from '../../../../harness/base/time.ts';
import { FakeClock } from '../../../support/clock.ts';

describe('time', () => {
  it('should read durations, and nothing else', () => {
    const good: readonly (readonly [string, number])[] = [
      ['250ms', 250],
      ['30s', 30_000],
      ['2m', 120_000],
      ['1h', 3_600_000],
      ['1.5s', 1500],
      ['4', 4000],
    ];
    for (const [text, ms] of good) assert.equal(parseDuration(text), ms, text);
    for (const text of ['', 's', '-1s', '3 weeks', '1e3s', '10 s'])
      assert.equal(parseDuration(text), undefined, text);
  });

  it('should write durations for people', () => {
    assert.deepEqual([250, 3240, 125_000].map(formatDuration), ['250 ms', '3.2 s', '2 m 05 s']);
  });

  it('should sleep, and wake early when told to', async () => {
    const time = realTime();
    await time.sleep(20);
    assert.ok(time.now() >= 20 * NANOS_PER_MS);
    const controller = new AbortController();
    // On a clock that stands still, only the signal can end a wait.
    using _clock = new FakeClock();
    const sleeping = sleep(60_000, controller.signal);
    controller.abort();
    await sleeping;
    await sleep(60_000, controller.signal);
  });

  it('should never wake early by itself', async () => {
    // A plain setTimeout drops the fraction, and ends most of these waits early.
    for (let round = 0; round < 50; round++) {
      const begun = performance.now();
      await sleep(1.9);
      const sleptMs = performance.now() - begun;
      assert.ok(sleptMs >= 1.9, `${sleptMs} ms`);
    }
  });

  it('should be woken by a bell, also by one that has rung', async () => {
    using clock = new FakeClock();
    const time = realTime();
    const bell = new Bell();
    const sleeping = [time.sleep(60_000, bell), time.sleep(60_000, bell)];
    const other = new Bell();
    const undisturbed = time.sleep(20, other);
    bell.ring();
    bell.ring();
    await Promise.all(sleeping);
    await time.sleep(60_000, bell);
    assert.equal(other.aborted, false);
    await clock.advance(20);
    await undisturbed;
  });

  it('should count from now', async () => {
    using clock = new FakeClock();
    const time = realTime();
    await clock.advance(20);
    const later = fromNow(time);
    await clock.advance(5);
    assert.deepEqual([time.now(), later.now()], [25 * NANOS_PER_MS, 5 * NANOS_PER_MS]);
  });
});
