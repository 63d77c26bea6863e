/** The time that simulated wall clocks show with a skew. */
import assert from 'node:assert/strict';
import { WallClock } from '../../../../harness/simulator/clock.ts';
import { World } from '../../../../harness/simulator/world.ts';
import type { ClockSkew } from '../../../../harness/cluster/cluster.ts';

/** Milliseconds that a clock with this skew is ahead at these times after it was set. */
async function ahead(skew: ClockSkew, ...timesMs: readonly number[]): Promise<number[]> {
  const world = new World('1');
  const clock = new WallClock(world);
  await world.time.sleep(1234);
  clock.set(skew);
  const seen: number[] = [];
  let passed = 0;
  for (const ms of timesMs) {
    await world.time.sleep(ms - passed);
    passed = ms;
    seen.push(Math.round(1000 * (clock.now() - world.wall())) / 1000);
  }
  return seen;
}

describe('simulator: wall clock', () => {
  it('should show true time without a skew', async () => {
    assert.deepEqual(await ahead({}, 1, 1000), [0, 0]);
  });

  it('should be ahead by its offset', async () => {
    assert.deepEqual(await ahead({ offsetMs: -250 }, 1, 1000), [-250, -250]);
  });

  it('should drift from the moment when the skew was set', async () => {
    assert.deepEqual(await ahead({ offsetMs: 5, driftMs: 100 }, 1000, 2500), [105, 255]);
  });

  it('should jump ahead and back', async () => {
    const strobe = { offsetMs: 40, everyMs: 10 };
    assert.deepEqual(await ahead({ strobe }, 5, 15, 25, 35), [40, 0, 40, 0]);
  });
});
