/**
 * Lets Ctrl-C end a search for races promptly. The search checks its abort signal between its steps, but a step may be
 * stuck in a long statement or in the target's code, which only stopping the cluster ends. So the caller stops waiting.
 */
import { HarnessError } from '../../base/errors.ts';
import { sleep } from '../../base/time.ts';

const INTERRUPT_GRACE_MS = 2000;

export async function abandonAfterInterrupt<T>(work: Promise<T>, signal: AbortSignal): Promise<T> {
  const waitEnded = new AbortController();
  const giveUp = async (): Promise<never> => {
    // An abort ends a sleep without an error. If the work has ended first, nothing awaits the error below.
    await sleep(Infinity, AbortSignal.any([signal, waitEnded.signal]));
    await sleep(INTERRUPT_GRACE_MS, waitEnded.signal);
    throw new HarnessError('interrupted while the search was waiting for the application');
  };
  return Promise.race([work, giveUp()]).finally(() => waitEnded.abort());
}
