/**
 * An *activity* is one kind of operation, such as `checkout`, or one recurring background event, such as "a job ran",
 * on one instance of an application. This file keeps an activity's latest results, from which instances.ts tells
 * whether the instance has recovered from a fault. Times are in nanoseconds since the start of the test.
 */
import type { Lag } from '../../history/recovery.ts';

/** The rate of errors covers this many latest attempts. */
const ATTEMPTS_MAX = 30;
/** Fewer errors than this may just come from stale connections in a pool. */
const ERRORS_MIN = 3;

/** One operation that has ended. */
export interface Attempt {
  readonly invokedNs: number;
  readonly endedNs: number;
  /** Whether the attempt has succeeded, or was refused in a normal way. Otherwise it has ended in an error. */
  readonly isServed: boolean;
}

export class Activity {
  /** When the latest success began. Undefined if there was no success. */
  #servedNs: number | undefined;
  /** When the latest operation ended. Undefined if there was no operation. */
  #triedNs: number | undefined;
  /** Whether the activity is an event that must recur by itself, without any client asking for it. */
  #isExpectedEvent = false;
  /** The latest attempts, each with the value that `#servedNs` had when it ended. */
  readonly #attempts: (Attempt & { readonly lastServedNs: number | undefined })[] = [];

  get attempts(): readonly Attempt[] {
    return this.#attempts;
  }

  expectEvent(): void {
    this.#isExpectedEvent = true;
  }

  addEvent(timeNs: number): void {
    this.#servedNs = timeNs;
  }

  addAttempt(attempt: Attempt): void {
    const { invokedNs, endedNs, isServed } = attempt;
    this.addUnclearAttempt(endedNs);
    if (isServed) this.#servedNs = Math.max(this.#servedNs ?? invokedNs, invokedNs);
    this.#attempts.push({ ...attempt, lastServedNs: this.#servedNs });
    if (this.#attempts.length > ATTEMPTS_MAX) this.#attempts.shift();
  }

  /** Records only that a client has asked, for an operation that is neither an error nor a success. */
  addUnclearAttempt(endedNs: number): void {
    this.#triedNs = endedNs;
    this.#isExpectedEvent = false;
  }

  wasServedSince(sinceNs: number): boolean {
    return isAtOrAfter(this.#servedNs, sinceNs);
  }

  /** Whether the activity has had a chance to succeed after this time. */
  wasWantedAfter(timeNs: number): boolean {
    return this.#isExpectedEvent || (this.#triedNs !== undefined && this.#triedNs > timeNs);
  }

  /**
   * Counts the errors among the attempts since `sinceNs`. Returns undefined unless their share is above `allowedShare`,
   * and some error has ended after `recentAfterNs`.
   */
  findHighErrorRate(limits: { sinceNs: number; recentAfterNs: number; allowedShare: number }): Lag['rate'] {
    const { sinceNs, recentAfterNs, allowedShare } = limits;
    const attempts = this.#attempts
      .filter(({ invokedNs }) => invokedNs >= sinceNs)
      // Errors before the first success do not count, because drivers need time to reconnect after a fault.
      .filter(({ isServed, lastServedNs }) => isServed || isAtOrAfter(lastServedNs, sinceNs));
    const errors = attempts.filter(({ isServed }) => !isServed);
    const isHigh = errors.length >= ERRORS_MIN && errors.length > allowedShare * attempts.length;
    const isRecent = errors.some(({ endedNs }) => endedNs > recentAfterNs);
    return isHigh && isRecent ? { errors: errors.length, attempts: attempts.length } : undefined;
  }
}

function isAtOrAfter(timeNs: number | undefined, sinceNs: number): boolean {
  return timeNs !== undefined && timeNs >= sinceNs;
}
