/**
 * Polls in real time. The deadline is checked only after an attempt has failed. So there is always at least one
 * attempt, and one more follows a pause that ends past the deadline.
 */
import { sleep } from './time.ts';

export interface Polling {
  readonly withinMs: number;
  readonly everyMs: number;
}

/** Calls `read` until its result `isDone` or the time is up. Returns the last result. Rejects if `read` does. */
export async function poll<T>(
  read: () => T | Promise<T>,
  isDone: (result: T) => boolean,
  { withinMs, everyMs }: Polling,
): Promise<T> {
  const deadline = performance.now() + withinMs;
  for (;;) {
    const result = await read();
    if (isDone(result) || performance.now() > deadline) return result;
    await sleep(everyMs);
  }
}

export function eventually(condition: () => boolean | Promise<boolean>, polling: Polling): Promise<boolean> {
  return poll(condition, (holds) => holds, polling);
}
