/**
 * The clock of a default budget for shrinking. On a busy machine, a budget in real time lasts for only a few runs, and
 * leaves a large repro. So this clock stands still while the evaluator waits for a CPU core. A budget that the user
 * has given stays a limit in real time.
 */
import type { Evaluator } from '../evaluate/evaluate.ts';

/** However busy the machine is, a budget ends after this multiple of it in real time. */
const STRETCH_MAX = 3;

/** Milliseconds from any origin. */
export type Clock = () => number;

export const readRealTime: Clock = () => performance.now();

export function createPatientClock(evaluator?: Pick<Evaluator, 'waitedMs'>, real = readRealTime): Clock {
  const readWaitedMs = (): number => evaluator?.waitedMs?.() ?? 0;
  const begunMs = real();
  const waitedBeforeMs = readWaitedMs();
  let elapsedMs = 0;
  return () => {
    const realMs = real() - begunMs;
    // A process that has died takes its waiting time with it.
    const waitedMs = Math.max(0, readWaitedMs() - waitedBeforeMs);
    elapsedMs = Math.max(elapsedMs, realMs - waitedMs, realMs / STRETCH_MAX);
    return elapsedMs;
  };
}

/** Like `AbortSignal.timeout`, on a clock that is no faster than real time. */
export function abortOnClock(ms: number, now: Clock): AbortSignal {
  const controller = new AbortController();
  const deadline = now() + ms;
  const check = (): void => {
    const leftMs = deadline - now();
    if (leftMs > 0) setTimeout(check, leftMs).unref();
    else controller.abort();
  };
  check();
  return controller.signal;
}
