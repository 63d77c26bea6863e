import assert from 'node:assert/strict';
import { once } from 'node:events';
import { abortOnClock, createLoadAdjustedClock } from '../../../../../harness/explore/shrink/clock.ts';

describe('the clock of a default budget', () => {
  /** Each reading is the real time and the waiting time since the start. */
  function read(...readings): number[] {
    let [realMs, waitedMs] = [0, 0];
    const now = createLoadAdjustedClock({ waitedMs: () => 70 + waitedMs }, () => 500 + realMs);
    return readings.map((reading) => {
      [realMs, waitedMs] = reading;
      return now();
    });
  }

  it('should be real time on an idle machine, and leave out the waits on a busy one', () => {
    assert.deepEqual(read([100, 0], [300, 150]), [100, 150]);
  });

  it('should advance however busy the machine is', () => {
    assert.deepEqual(read([900, 900]), [300]);
  });

  it('should neither go back, nor pass real time when a process dies', () => {
    assert.deepEqual(read([100, 0], [110, 60], [120, -70]), [100, 100, 120]);
  });

  it('should abort a signal only once it has reached the limit', async () => {
    const readings = [0, 0, 1, 1, 2];
    const signal = abortOnClock(2, () => readings.shift());
    assert.equal(signal.aborted, false);
    await once(signal, 'abort');
    assert.deepEqual(readings, []);
  });
});
