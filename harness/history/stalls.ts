/**
 * Stalls: periods in which clients tried and nothing succeeded, for one function or for all. A stalled system is not
 * being tested, whatever the faults do to it. The nemesis tracks stalls while the history grows, and the verdict reads
 * them from the whole history. Both use the definition here.
 */
import { NANOS_PER_MS } from '../base/time.ts';
import { Answers, isError } from './errors.ts';
import { type Operation, isClient } from './operation.ts';

/** One function's streak needs this many attempts to count, because a few failures in a row are normal. */
const ATTEMPTS_MIN = 10;
/** Functions that may fail in any workload: their success depends on luck and on the other operations. */
export const MAY_FAIL = ['cas', 'dequeue'];
/** Extra time that a healthy system gets to answer again, after one fault or one time-out. */
const SLACK_MS = 2000;

/** Operations that failed in a row. Times are in nanoseconds since the start of the test. */
export interface Streak {
  /** Undefined for operations of all functions together. */
  readonly f: string | undefined;
  readonly since: number;
  /** The end of the latest attempt, or the success that ended the streak. */
  until: number;
  attempts: number;
}

/** How long a streak must last to be a stall under this plan. That is longer than any single fault that is drawn. */
export function stallThresholdMs(plan: {
  readonly intervalMs: number;
  readonly operationTimeoutMs: number;
}): number {
  return Math.max(plan.intervalMs, plan.operationTimeoutMs) + SLACK_MS;
}

export class Stalls {
  /** The stalls that a success has ended. */
  readonly ended: Streak[] = [];
  readonly answers = new Answers();
  readonly #stallNs: number;
  readonly #mayFail: readonly string[];
  readonly #invoked = new Map<number, number>();
  /** The time of the latest success, by function and for all functions. */
  readonly #succeeded = new Map<string | undefined, number>();
  readonly #streaks = new Map<string | undefined, Streak>();

  /** @param mayFail further functions whose refusals are no sign of a stall */
  constructor(stallMs: number, mayFail: readonly string[] = []) {
    this.#stallNs = stallMs * NANOS_PER_MS;
    this.#mayFail = [...MAY_FAIL, ...mayFail];
  }

  get hasSucceeded(): boolean {
    return this.#succeeded.size > 0;
  }

  /** The streaks that no success has ended yet, also short ones. */
  get open(): Streak[] {
    return [...this.#streaks.values()].filter(isTelling);
  }

  /** The open streaks that are long enough to be stalls. */
  get present(): Streak[] {
    return this.#streaks.size === 0 ? [] : this.open.filter((streak) => this.#isLong(streak));
  }

  /** Whether the function has failed since its last success. */
  isFailing(f: string): boolean {
    return this.#streaks.has(f);
  }

  /** Takes the next entry of the history. For a completion, returns the time of its invocation. */
  add(entry: Operation): number | undefined {
    this.answers.add(entry);
    if (!isClient(entry)) return undefined;
    const { process, type, f, time } = entry;
    if (type === 'invoke') return void this.#invoked.set(process, time);
    const invoked = this.#invoked.get(process) ?? time;
    this.#invoked.delete(process);
    if (type === 'ok' || this.answers.has(entry)) {
      this.#succeed(undefined, time);
      this.#succeed(f, time);
    } else if (isError(entry) || !this.#mayFail.includes(f)) {
      this.#fail(undefined, invoked, time);
      this.#fail(f, invoked, time);
    }
    return invoked;
  }

  #succeed(f: string | undefined, time: number): void {
    this.#succeeded.set(f, time);
    const streak = this.#streaks.get(f);
    if (streak === undefined) return;
    this.#streaks.delete(f);
    if (isTelling(streak) && this.#isLong(streak)) this.ended.push({ ...streak, until: time });
  }

  #fail(f: string | undefined, invoked: number, time: number): void {
    const since = Math.max(invoked, this.#succeeded.get(f) ?? 0);
    const streak = this.#streaks.get(f) ?? { f, since, until: time, attempts: 0 };
    streak.until = time;
    streak.attempts++;
    this.#streaks.set(f, streak);
  }

  #isLong({ since, until }: Streak): boolean {
    return until - since >= this.#stallNs;
  }
}

function isTelling({ f, attempts }: Streak): boolean {
  return f === undefined || attempts >= ATTEMPTS_MIN;
}
