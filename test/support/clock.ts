/**
 * Clocks for tests of code that uses real time, so that a busy machine does not change their results. They replace
 * globals of this thread only. Sockets, processes and `setImmediate` stay real.
 */
import { Socket } from 'node:net';
import { createRandom } from '../../harness/base/random.ts';
import { drainLoopback } from './until.ts';

/** Runs `work` on a clock that advances by `tickMs` each time that it is read. With 0 it stands still. */
export async function onCountingClock<Result>(
  tickMs: number,
  work: () => Result | Promise<Result>,
): Promise<{ result: Result; tookMs: number }> {
  // Other threads keep the real clock, and must not find that a deadline of this one has passed.
  const begunMs = Math.ceil(performance.now()) + 3_600_000;
  let tookMs = 0;
  const result = await onClock(() => begunMs + (tookMs += tickMs), work);
  return { result, tookMs };
}

/** Runs `work` as on a busy machine: each look at the clock loses up to this many milliseconds. */
export function whileBusy<Result>(
  lostMs: number,
  seed: string,
  work: () => Promise<Result>,
): Promise<Result> {
  const random = createRandom(`busy ${seed}`);
  const now = performance.now.bind(performance);
  let lost = 0;
  return onClock(() => now() + (lost += random.next() * lostMs), work);
}

async function onClock<Result>(now: () => number, work: () => Result | Promise<Result>): Promise<Result> {
  replace(performance, 'now', now);
  try {
    return await work();
  } finally {
    restoreClock();
  }
}

const restorers: (() => void)[] = [];

/** Ends any of these clocks. hooks.ts calls it after each test, because a test that times out never does. */
export function restoreClock(): void {
  for (const restore of restorers.splice(0).reverse()) restore();
}

function replace(owner: object, name: string, replacement: unknown): void {
  const original = Object.getOwnPropertyDescriptor(owner, name);
  Reflect.set(owner, name, replacement);
  restorers.push(() =>
    original === undefined
      ? Reflect.deleteProperty(owner, name)
      : Object.defineProperty(owner, name, original),
  );
}

class FakeTimer {
  readonly dueMs: number;
  readonly fire: () => void;

  constructor(dueMs: number, fire: () => void) {
    this.dueMs = dueMs;
    this.fire = fire;
  }

  unref(): this {
    return this;
  }
}

/**
 * Stops `performance.now`, `Date.now`, `setTimeout` and the timeouts of sockets until it is disposed or the test ends.
 * The mock timers of `node:test` leave out the first and the last, and do not let sockets work between two timers.
 */
export class FakeClock {
  readonly #timers = new Set<FakeTimer>();
  #elapsedMs = 0;
  #timersSet = 0;

  constructor() {
    const monotonicMs = Math.ceil(performance.now());
    const wallMs = Date.now();
    const clearRealTimeout = clearTimeout;
    replace(performance, 'now', () => monotonicMs + this.#elapsedMs);
    replace(Date, 'now', () => wallMs + this.#elapsedMs);
    replace(globalThis, 'setTimeout', (run, ms = 1, ...args) => {
      // Node.js does the same with a delay that is out of range.
      const delayMs = ms >= 1 && ms < 2 ** 31 ? Math.trunc(ms) : 1;
      const timer = new FakeTimer(this.#elapsedMs + delayMs, () => run(...args));
      this.#timers.add(timer);
      this.#timersSet++;
      return timer;
    });
    replace(globalThis, 'clearTimeout', (timer) =>
      timer instanceof FakeTimer ? this.#timers.delete(timer) : clearRealTimeout(timer),
    );
    replace(Socket.prototype, 'setTimeout', function (this: Socket) {
      return this;
    });
  }

  get elapsedMs(): number {
    return this.#elapsedMs;
  }

  /** How many timers were set so far. A test can wait for one before it advances. */
  get timersSet(): number {
    return this.#timersSet;
  }

  /** Fires the timers that fall due, in order. Bytes between sockets of this process arrive before time goes on. */
  async advance(ms: number): Promise<void> {
    const endMs = this.#elapsedMs + ms;
    await drainLoopback();
    while (this.#elapsedMs < endMs) {
      this.#elapsedMs = Math.min(endMs, ...this.#timers.values().map(({ dueMs }) => dueMs));
      for (const timer of this.#timers)
        if (timer.dueMs <= this.#elapsedMs && this.#timers.delete(timer)) timer.fire();
      await drainLoopback();
    }
  }

  /** Advances in steps of 10 ms until the condition holds. Fails after ten seconds of this clock. */
  async advanceUntil(condition: () => unknown): Promise<void> {
    for (let steps = 0; !condition(); steps++) {
      if (steps === 1000) throw new Error(`waited in vain for ${String(condition)}`);
      await this.advance(10);
    }
  }

  [Symbol.dispose](): void {
    restoreClock();
  }
}
