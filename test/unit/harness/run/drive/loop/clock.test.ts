import assert from 'node:assert/strict';
import { NANOS_PER_MS } from '../../../../../../harness/base/time.ts';
import { ScriptClock } from '../../../../../../harness/run/drive/loop/clock.ts';
import { World } from '../../../../../../harness/simulator/world.ts';
import { toMs } from '../../../../../support/toy-run.ts';

/** When a sleeper wakes on the test's clock, who waits for 100 ms on the script's clock. */
async function findWakeMs(disturb, atMs = 100): Promise<number> {
  const { time } = new World('clock');
  const clock = new ScriptClock(time);
  const stop = (afterMs, ms) => time.sleep(afterMs).then(() => clock.stopDuring(() => time.sleep(ms)));
  const woken = clock.sleepUntil(() => atMs).then(() => toMs(time.now()));
  await disturb({ time, clock, stop });
  return woken;
}

describe('ScriptClock', () => {
  it('should be late by the time for which it has stopped, and otherwise on time', async () => {
    assert.equal(await findWakeMs(() => undefined), 100);
    assert.equal(await findWakeMs(({ stop }) => stop(50, 9000)), 9100);
    assert.equal(await findWakeMs(({ stop }) => stop(150, 9000)), 100);
  });

  it('should count the time of overlapping stops once', async () => {
    assert.equal(await findWakeMs(({ stop }) => Promise.all([stop(10, 500), stop(20, 990)])), 1100);
  });

  it('should go on after work that has failed', async () => {
    const fail = ({ time, clock }) =>
      assert.rejects(clock.stopDuring(() => time.sleep(30).then(() => assert.fail())));
    assert.equal(await findWakeMs(fail), 130);
  });

  it('should wake a sleeper later when it is set back', async () => {
    assert.equal(await findWakeMs(({ clock }) => clock.setBack(40 * NANOS_PER_MS)), 140);
  });

  it('should end all sleeps with the script, also endless ones and during a stop', async () => {
    const end = ({ time, clock }) => time.sleep(20).then(() => clock.ended.ring());
    assert.equal(await findWakeMs(end, Infinity), 20);
    assert.equal(await findWakeMs((parts) => Promise.all([parts.stop(10, 500), end(parts)])), 20);
  });
});
