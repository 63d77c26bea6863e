/**
 * The contract of a monitor: an algorithm for one kind of object that decides linearizability in near-linear time. A
 * monitor has conditions (usually that values are unique). Where they do not hold it says so, and the general search
 * takes over.
 *
 * A model lists its monitors, and the checker tries them in that order.
 */
import type { Calls } from '../calls.ts';

/** The result of a `Monitor`. Calls are named by their position among the calls that the monitor was given. */
export type MonitorVerdict =
  | {
      readonly valid: true;
      /** Computes a linearization, when the caller needs it; undefined if the monitor cannot construct one. */
      readonly order?: () => readonly number[];
    }
  | {
      readonly valid: false;
      /** A few calls that are not linearizable by themselves, in order of invocation, without duplicates. */
      readonly conflict: readonly number[];
      /** Why these calls conflict, without a full stop: `the value 3 is read after it was overwritten`. */
      readonly reason: string;
    }
  | {
      readonly valid: 'inapplicable';
      /** The condition that does not hold, in a few words: `the value 3 is written twice`. */
      readonly why: string;
    };

/** A fast algorithm that decides linearizability for one kind of object, such as a register or a queue. */
export interface Monitor {
  /** The name that results show, such as `register-zones`. */
  readonly name: string;
  /** Decides whether the calls are linearizable from the state `initial`. A verdict of true or false is exact. */
  check(calls: Calls, initial: unknown): MonitorVerdict;
}

export function inapplicable(why: string): MonitorVerdict {
  return { valid: 'inapplicable', why };
}

/** The verdict that these calls conflict. Negative numbers stand for the initial state, and are left out. */
export function invalid(conflict: Iterable<number>, reason: string): MonitorVerdict {
  const calls = [...new Set(conflict)].filter((call) => call >= 0);
  return { valid: false, conflict: calls.sort((a, b) => a - b), reason };
}
