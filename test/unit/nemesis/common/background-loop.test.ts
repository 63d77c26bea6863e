/** Loops that run while a fault is in force. */
import assert from 'node:assert/strict';
import { World } from '../../../../harness/simulator/world.ts';
import { BackgroundLoop } from '../../../../nemesis/common/background-loop.ts';

describe('background loops', () => {
  it('should repeat its step, and finish the current one when it is stopped', async () => {
    const { time } = new World('1');
    let steps = 0;
    const ongoing = new BackgroundLoop(time, async ({ pause }) => {
      steps++;
      await pause(10);
    });
    ongoing.start();
    ongoing.start();
    await time.sleep(35);
    assert.equal(steps, 4);
    await ongoing.stop();
    await ongoing.stop();
    await time.sleep(100);
    assert.equal(steps, 4);
  });

  it('should stand still while a fault is confirmed', async () => {
    const { time } = new World('1');
    let inStep = false;
    const ongoing = new BackgroundLoop(time, async ({ pause }) => {
      inStep = true;
      await pause(10);
      inStep = false;
    });
    ongoing.start();
    await time.sleep(25);
    await ongoing.between(async () => {
      assert.equal(inStep, false);
      await time.sleep(50);
      assert.equal(inStep, false);
    });
    await time.sleep(5);
    assert.equal(inStep, true);
    await ongoing.stop();
  });

  it('should let time go on even if a step takes none', async () => {
    const { time } = new World('1');
    let steps = 0;
    const ongoing = new BackgroundLoop(time, () => {
      steps++;
      return Promise.resolve();
    });
    ongoing.start();
    await time.sleep(50);
    await ongoing.stop();
    assert.ok(steps > 10 && steps < 100, `${steps}`);
  });

  it('should poll until a probe finds something, time is up or it is stopped', async () => {
    const { time } = new World('1');
    const loop = new BackgroundLoop(time, () => Promise.resolve());
    let probes = 0;
    const probe = () => Promise.resolve(++probes === 3 && 'found');
    assert.deepEqual([await time.until(loop.poll(45, 10, probe)), probes], ['found', 3]);
    assert.deepEqual([await time.until(loop.poll(45, 10, probe)), probes], [undefined, 8]);
    await loop.stop();
    assert.deepEqual([await time.until(loop.poll(45, 10, probe)), probes], [undefined, 8]);
  });

  it('should end with a step that fails, and say why', async () => {
    const { time } = new World('1');
    let steps = 0;
    const ongoing = new BackgroundLoop(time, async ({ pause }) => {
      await pause(10);
      if (++steps === 3) throw new Error('no more');
    });
    ongoing.start();
    await time.sleep(100);
    assert.deepEqual([steps, ongoing.failure], [3, { confirmed: false, evidence: 'no more' }]);
    await ongoing.stop();
  });
});
