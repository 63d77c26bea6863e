/**
 * The version of the rules by which the harness performs a run. A simulated repro depends on the time of each event, so
 * it would lose its failure under other rules. To change the rules, add a version here, and keep the older behaviour
 * for runs with a lower number. A run without a number has version 1.
 */
import { z } from 'zod';

/** Each rule, with the version from which on it holds. */
const RULES = {
  /**
   * Faults may follow each other within microseconds. So the simulator's record confirms them, no fault waits for the
   * probe of another fault, a restart ends as soon as the node listens, and the leader is looked up once per fault.
   */
  quickFaults: 2,
  /**
   * The order of simultaneous events, and a server's `Math.random`, depend on the time and the place, and not on the
   * number of earlier draws. So a run stays the same when a list of its operations replaces the loop that chose them,
   * and the same node wins an election when shrinking has removed an operation.
   */
  stableDraws: 2,
  /** An operation that the system refuses does not count towards the life of its key. */
  freeRefusals: 2,
} as const;

export const LATEST_RULES = Math.max(...Object.values(RULES));

export const runnableRulesShape = z
  .int()
  .min(1)
  .max(LATEST_RULES, 'a newer version of splitbrain made this run; upgrade splitbrain to repeat it');

export function followsRule({ rules = 1 }: { readonly rules?: number }, rule: keyof typeof RULES): boolean {
  return rules >= RULES[rule];
}
