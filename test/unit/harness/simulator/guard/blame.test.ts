/** Uncaught errors are attributed to the node that they belong to. */
import assert from 'node:assert/strict';
import { setImmediate as nextTurn } from 'node:timers/promises';
import {
  currentOwner,
  pulse,
  runFor,
  runForNobody,
  type EventOwner,
} from '../../../../../harness/simulator/guard/blame.ts';
import { EVENT, World } from '../../../../../harness/simulator/world.ts';

const NAMES = ['unhandledRejection', 'uncaughtException'] as const;

/** Replaces all other listeners of the process during `run`, and returns the errors that arrived. */
async function overheard(run: () => Promise<void>): Promise<string[]> {
  const heard: string[] = [];
  const others = NAMES.map((name) => ({ name, listeners: process.rawListeners(name as 'exit') }));
  for (const name of NAMES)
    process.removeAllListeners(name).on(name, (error: unknown) => heard.push(String(error)));
  try {
    await run();
  } finally {
    for (const { name, listeners } of others) {
      process.removeAllListeners(name);
      for (const listener of listeners) process.on(name, listener as () => void);
    }
  }
  return heard;
}

const culpritOf = (fail: (error: unknown) => void): EventOwner => ({
  id: 'n1',
  now: 0,
  crash: fail,
  refuse: fail,
});

const rejection = (): void => void Promise.reject(new Error('rejection'));
const exception = (): void =>
  queueMicrotask(() => {
    throw new Error('exception');
  });

describe('simulator: blame', () => {
  it('should attribute errors to the node whose event caused them', async () => {
    const crashes: string[] = [];
    const culprit = culpritOf((error) => crashes.push(String(error)));
    const heard = await overheard(async () => {
      const world = new World('1');
      for (const fail of [rejection, exception]) world.after(1, EVENT.timer, () => runFor(culprit, fail));
      await world.time.sleep(2);
    });
    assert.deepEqual(crashes.sort(), ['Error: exception', 'Error: rejection']);
    assert.deepEqual(heard, []);
  });

  it('should go on with the next events after an error in a tick', async () => {
    const seen: string[] = [];
    const culprit = culpritOf((error) => seen.push(String(error)));
    const tick = (): void =>
      process.nextTick(() => {
        throw new Error('tick');
      });
    const heard = await overheard(async () => {
      const world = new World('1');
      for (let ms = 1; ms <= 20; ms++) {
        world.after(ms, EVENT.timer, () => runFor(culprit, tick));
        world.after(ms + 0.5, EVENT.timer, () => seen.push(currentOwner()?.id ?? 'nobody'));
      }
      await world.time.sleep(21);
    });
    assert.deepEqual(seen, Array.from({ length: 20 }, () => ['Error: tick', 'nobody']).flat());
    assert.deepEqual(heard, []);
  });

  it('should pass on errors that belong to no node', async () => {
    const heard = await overheard(async () => {
      const world = new World('1');
      for (const fail of [rejection, exception]) world.after(1, EVENT.timer, fail);
      await world.time.sleep(2);
    });
    assert.deepEqual(heard.sort(), ['Error: exception', 'Error: rejection']);
  });

  it("should throw a rejection that a listener only emits again, as mocha's does", async () => {
    const crashes: string[] = [];
    const culprit = culpritOf((error) => crashes.push(String(error)));
    const heard = await overheard(async () => {
      const again = (error: unknown, promise: Promise<unknown>): void => {
        process.off('unhandledRejection', again);
        try {
          process.emit('unhandledRejection', error, promise);
        } finally {
          process.on('unhandledRejection', again);
        }
      };
      process.removeAllListeners('unhandledRejection').on('unhandledRejection', again);
      const world = new World('1');
      world.after(1, EVENT.timer, rejection);
      world.after(2, EVENT.timer, () => runFor(culprit, rejection));
      await world.time.sleep(3);
    });
    assert.deepEqual([heard, crashes], [['Error: rejection'], ['Error: rejection']]);
  });

  it('should know whose code runs until the next event, except for code that runs for no node', async () => {
    const world = new World('1');
    const culprit = culpritOf(() => assert.fail('nothing fails'));
    const seen: unknown[] = [];
    const look = (): void => void seen.push(currentOwner()?.id);
    world.after(1, EVENT.timer, () => {
      runFor(culprit, () => {
        look();
        runForNobody(look);
        look();
        queueMicrotask(look);
      });
    });
    world.after(1.5, EVENT.timer, look);
    await world.time.sleep(2);
    assert.deepEqual(seen, ['n1', undefined, 'n1', 'n1', undefined]);
  });

  it('should have an odd pulse while code of a node runs, and another pulse for each event', async () => {
    const world = new World('1');
    const culprit = culpritOf(() => assert.fail('nothing fails'));
    const beats: number[] = [];
    const look = (): void => void beats.push(pulse[0] ?? 0);
    for (const ms of [1, 2]) world.after(ms, EVENT.timer, () => runFor(culprit, look));
    world.after(3, EVENT.timer, look);
    await world.time.sleep(4);
    assert.deepEqual(
      beats.map((beat) => Math.abs(beat % 2)),
      [1, 1, 0],
    );
    assert.equal(new Set(beats).size, 3);
  });

  it('should restore the listeners of the process', async () => {
    const before = NAMES.map((name) => process.listeners(name as 'exit'));
    await Promise.all([new World('1').time.sleep(5), new World('2').time.sleep(5)]);
    await nextTurn();
    assert.deepEqual(
      NAMES.map((name) => process.listeners(name as 'exit')),
      before,
    );
  });
});
