/**
 * Clocks of a real node. The wall clock is the system's, so skewing the system's clock also skews this one. Durations
 * and timers use the monotonic clock and stay correct.
 *
 * The node itself adds drift and strobe to its wall clock. `libfaketime` could change the rate of the system's clock,
 * but then it would also change the timeouts of epoll, and with them every timer.
 */
import { performance } from 'node:perf_hooks';
import type { NodeClock } from './program.ts';
import type { ClockSkew, ClockFault } from './fault-state.ts';

export const realClock: NodeClock = {
  wall: () => Date.now(),
  monotonic: () => performance.now(),
};

/** The system's clocks. Each read of the wall clock adds the skew that `readFault` returns. */
export function skewedClock(readFault: () => ClockFault | undefined): NodeClock {
  return {
    wall() {
      const now = realClock.wall();
      const skew = readFault();
      return skew === undefined ? now : now + aheadMs(skew, now - skew.since);
    },
    monotonic: () => realClock.monotonic(),
  };
}

/** How far a skewed clock is ahead of true time, `elapsedMs` milliseconds after the skew began. */
export function aheadMs({ offsetMs = 0, driftMs = 0, strobe }: ClockSkew, elapsedMs: number): number {
  const isStrobeOn = strobe !== undefined && Math.floor(elapsedMs / strobe.everyMs) % 2 === 0;
  const strobeMs = isStrobeOn ? strobe.offsetMs : 0;
  return offsetMs + (driftMs * elapsedMs) / 1000 + strobeMs;
}

/** CPU time in milliseconds, by default of this thread. */
export function usedCpuMs({ user, system } = process.threadCpuUsage()): number {
  return (user + system) / 1000;
}
