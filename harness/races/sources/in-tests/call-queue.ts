/**
 * The queue in which one run of the user's tests (run.ts) handles the calls from the tests' processes. Recording a
 * request and racing requests both need the databases to themselves, so each piece of work waits for all earlier work.
 *
 * Work that throws stops the queue. Its error does not go to the process that has called, because that process ignores
 * errors. The run gets it from `throwIfFailed` instead.
 */
import { oneAtATime } from '../../../base/settle.ts';

export class CallQueue {
  readonly #enqueue = oneAtATime();
  readonly #stop = new AbortController();
  #waitingCallCount = 0;
  #error: Error | undefined;

  get stopSignal(): AbortSignal {
    return this.#stop.signal;
  }

  get hasWaitingCalls(): boolean {
    return this.#waitingCallCount > 0;
  }

  /** Queues the work for a call. Resolves when the work has ended or was skipped, and never rejects. */
  addCall(work: () => unknown): Promise<void> {
    this.#waitingCallCount++;
    return this.#enqueue(() => {
      this.#waitingCallCount--;
      return this.#runUnlessStopped(work);
    });
  }

  /** Like `addCall`, but for the harness's own polling, which keeps no test waiting and so is not counted as a call. */
  addPoll(work: () => unknown): Promise<void> {
    return this.#enqueue(() => this.#runUnlessStopped(work));
  }

  /** Skips all work that has not begun yet, including work that is added later. */
  stop(): void {
    this.#stop.abort();
  }

  throwIfFailed(): void {
    if (this.#error !== undefined) throw this.#error;
  }

  async #runUnlessStopped(work: () => unknown): Promise<void> {
    try {
      if (!this.#stop.signal.aborted) await work();
    } catch (error) {
      this.#error = error as Error;
      this.stop();
    }
  }
}
