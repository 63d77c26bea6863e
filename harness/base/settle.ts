/** Waits until work has ended, even if it failed, so that nothing continues in the background. */
import { withoutStack } from './stack.ts';
import { Bell, sleep } from './time.ts';

/** Runs a synchronous action at once, for a contract that wants a promise. An exception becomes a rejection. */
export async function asPromise<T>(act: () => T): Promise<T> {
  return Promise.resolve(act());
}

/** Waits for all promises. Then it rejects with the first error, if any. */
export async function settleAll(work: readonly Promise<void>[]): Promise<void> {
  const failed = (await Promise.allSettled(work)).find((outcome) => outcome.status === 'rejected');
  if (failed !== undefined) throw failed.reason;
}

/** Resolves when the promise has resolved or rejected, or after `ms`. Never rejects. */
export async function settledWithin(promise: Promise<unknown>, ms: number): Promise<void> {
  const over = new Bell();
  const stop = (): void => over.ring();
  promise.then(stop, stop);
  await sleep(ms, over);
}

/** The result of the work, or an error after `ms`. The work itself goes on. */
export async function within<T>(ms: number, work: T | Promise<T>): Promise<T> {
  const late = settledWithin(Promise.resolve(work), ms).then(() => {
    throw withoutStack(() => new Error(`no answer within ${ms} ms`));
  });
  return Promise.race([work, late]);
}

/** A queue: each piece of work begins when the one before it has ended, even if that failed. */
export function oneAtATime(): <T>(work: () => Promise<T>) => Promise<T> {
  let last: Promise<unknown> = Promise.resolve();
  return (work) => {
    const result = last.then(work);
    last = result.catch(() => undefined);
    return result;
  };
}

/**
 * Works on all items at once. The first failure aborts the others, and is thrown only when they have ended. So nothing
 * is created after the caller has begun to clean up.
 */
export async function allOrAbort<T>(
  items: readonly T[],
  stopped: AbortSignal,
  work: (item: T, signal: AbortSignal) => Promise<void>,
): Promise<void> {
  const failed = new AbortController();
  const signal = AbortSignal.any([stopped, failed.signal]);
  await Promise.all(items.map((item) => work(item, signal).catch((error: unknown) => failed.abort(error))));
  failed.signal.throwIfAborted();
}
