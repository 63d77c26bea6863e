/**
 * The clock on which the default time budget for shrinking is measured. On a busy machine, a budget in real time lasts
 * for only a few runs, and leaves a large repro. So this clock stands still while the evaluator's processes wait for a
 * CPU core. A budget that the user has given does not use this clock, and stays a limit in real time.
 */
import type { Evaluator } from '../evaluate/evaluate.ts';

/** However busy the machine is, a budget takes at most this many times its length in real time. */
const SLOWDOWN_MAX = 3;

/** Returns milliseconds since an arbitrary origin. */
export type Clock = () => number;

export const readRealTime: Clock = () => performance.now();

/** A clock that starts at 0, and never goes back. Without an evaluator that reports its waits, it shows real time. */
export function createLoadAdjustedClock(
  evaluator?: Pick<Evaluator, 'waitedMs'>,
  realClock = readRealTime,
): Clock {
  const readWaitedMs = (): number => evaluator?.waitedMs?.() ?? 0;
  const startMs = realClock();
  const waitedAtStartMs = readWaitedMs();
  let elapsedMs = 0;
  return () => {
    const realElapsedMs = realClock() - startMs;
    // The total can fall, because the waiting time of a process that has died is no longer counted.
    const waitedMs = Math.max(0, readWaitedMs() - waitedAtStartMs);
    elapsedMs = Math.max(elapsedMs, realElapsedMs - waitedMs, realElapsedMs / SLOWDOWN_MAX);
    return elapsedMs;
  };
}

/** Like `AbortSignal.timeout`, but measured on this clock. The clock must not run faster than real time. */
export function abortOnClock(timeoutMs: number, now: Clock): AbortSignal {
  const controller = new AbortController();
  const deadlineMs = now() + timeoutMs;
  const abortOrWait = (): void => {
    const remainingMs = deadlineMs - now();
    if (remainingMs > 0) setTimeout(abortOrWait, remainingMs).unref();
    else controller.abort();
  };
  abortOrWait();
  return controller.signal;
}
