/**
 * The default limits of a search, and a deadline that means the same in every thread of this process.
 */
import { TIMED_OUT } from '../../harness/history/time-up.ts';

export const DEFAULT_TIMEOUT_MS = 60_000;
export const DEFAULT_MEMORY_BYTES = 2 ** 30;
export const GAVE_UP = {
  deadline: `${TIMED_OUT} before all operation orders were tried`,
  steps: `${TIMED_OUT} before all operation orders were tried`,
  memory: 'the memory limit was reached before all operation orders were tried',
  undecided: 'the search pass that could decide this history is disabled',
} as const;

const { timeOrigin } = performance;

/** Milliseconds since the epoch. Monotonic, and the same in every thread of this process. */
export function absoluteNow(): number {
  return timeOrigin + performance.now();
}

export class Deadline {
  /** In milliseconds of `absoluteNow`. */
  readonly moment: number;

  private constructor(moment: number) {
    this.moment = moment;
  }

  static at(moment: number): Deadline {
    return new Deadline(moment);
  }

  /** Negative after the deadline. */
  get remainingMs(): number {
    return this.moment - absoluteNow();
  }
}
