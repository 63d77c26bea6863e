/**
 * The time at which a search ends, shared by all threads of this process.
 */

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
