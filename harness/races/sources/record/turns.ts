/**
 * Lets the requests at the recording proxy run one at a time. A request that never ends, or that waits for another one,
 * would block all others, so the current turn gets a timeout as soon as another request waits.
 */
import { oneAtATime } from '../../../base/settle.ts';
import { startTimer } from '../../../base/time.ts';

interface TurnTimeout {
  /** Starts the timer, unless it has been started. */
  readonly start: () => void;
  readonly cancel: () => void;
}

export class Turns {
  readonly #enqueue = oneAtATime();
  #waitingCount = 0;
  /** Undefined while no request is being forwarded. */
  #currentTimeout: TurnTimeout | undefined;
  #isClosed = false;

  /** Does the work after all earlier work has ended. After `close`, the work is dropped. */
  take(work: () => Promise<void>): Promise<void> {
    this.#waitingCount++;
    this.#currentTimeout?.start();
    return this.#enqueue(async () => {
      this.#waitingCount--;
      if (!this.#isClosed) await work();
    });
  }

  /** Gives the current turn a timeout. Its timer starts when another request waits, or when the caller starts it. */
  setTimeout(timeoutMs: number, onTimeout: () => void): TurnTimeout {
    let stopTimer: (() => void) | undefined;
    const timeout = {
      start: (): void => {
        stopTimer ??= startTimer(timeoutMs, onTimeout);
      },
      cancel: (): void => {
        this.#currentTimeout = undefined;
        stopTimer?.();
      },
    };
    this.#currentTimeout = timeout;
    if (this.#waitingCount > 0) timeout.start();
    return timeout;
  }

  /** Drops the waiting work, and resolves when the current turn has ended. */
  close(): Promise<void> {
    this.#isClosed = true;
    return this.take(() => Promise.resolve());
  }
}
