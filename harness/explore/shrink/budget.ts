/**
 * The time for one shrinking in the simulator (shrink.ts). The time begins when the budget is created. Each stage
 * of shrinking has its own limit, counted from that moment. An interruption by the user ends all stages at once.
 */
import { type Clock, readRealTime } from './clock.ts';

export interface BudgetOptions {
  readonly budgetMs: number;
  /** The clock on which the budget is measured. Default: real time. */
  readonly now?: Clock | undefined;
  /** Aborts when the user interrupts. */
  readonly signal?: AbortSignal;
}

export class ShrinkBudget {
  /** Resolves when the user interrupts. Race an evaluation against this promise, to stop waiting for it. */
  readonly whenAborted: Promise<undefined>;
  readonly totalMs: number;
  readonly #signal: AbortSignal | undefined;
  readonly #now: Clock;
  readonly #startMs: number;

  constructor({ budgetMs, now = readRealTime, signal }: BudgetOptions) {
    this.totalMs = budgetMs;
    this.#signal = signal;
    this.#now = now;
    this.#startMs = now();
    this.whenAborted = new Promise((resolve) =>
      signal?.addEventListener('abort', () => resolve(undefined), { once: true }),
    );
  }

  get isAborted(): boolean {
    return this.#signal?.aborted === true;
  }

  /** Whether this much time has passed since shrinking began, or the user has interrupted. */
  isPast(limitMs: number): boolean {
    return this.isAborted || this.#now() - this.#startMs >= limitMs;
  }
}
