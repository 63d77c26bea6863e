/**
 * Finds the timers that a test's request leaves behind, as in `setTimeout(() => saveAuditEntry(), 100)`. The harness
 * must wait for such a timer, or it would not count its write as part of the request.
 */
import { createHook } from 'node:async_hooks';
import { type OriginalContext, findOriginal } from './context.ts';

/** Adds each timer that is set in this context to `context.timers`, until the returned function is called. */
export function collectTimers(context: OriginalContext): () => void {
  const hook = createHook({
    init(_id, type, _trigger, timer) {
      if (type === 'Timeout' && findOriginal() === context) context.timers.push(timer as NodeJS.Timeout);
    },
  }).enable();
  return () => void hook.disable();
}

/**
 * Returns the longest delay up to `limitMs` among the pending one-time timers, or 0. Node has no public API for a
 * timer's state, so this reads private fields of its class `Timeout`.
 */
export function findLongestDelayMs(timers: readonly NodeJS.Timeout[], limitMs: number): number {
  // Node's own timers, such as the one that refreshes the `Date` header, are unreferenced.
  const isPending = (timer: NodeJS.Timeout): boolean => timer.hasRef() && !Reflect.get(timer, '_destroyed');
  const timeouts = timers.filter((timer) => isPending(timer) && !Reflect.get(timer, '_repeat'));
  const delaysMs = timeouts.map((timer) => Number(Reflect.get(timer, '_idleTimeout')));
  return Math.max(0, ...delaysMs.filter((delayMs) => delayMs <= limitMs));
}
