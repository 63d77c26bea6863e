/**
 * Recovery in a history. With all faults healed, the nemesis waits until the system serves again, and records how the
 * wait ended. The engine writes these entries and the checker reads them, so neither depends on the other.
 */
import { isJsonObject } from '../base/json.ts';
import type { History, Operation } from './operation.ts';

/** Name of the checker, and of the nemesis entry that ends a wait. The entry's value is a `Wait`. */
export const RECOVERY = 'recovery';
/** The nemesis entry about nodes that do not serve after all faults were healed. Its value is an `Unhealthy`. */
export const UNHEALTHY = 'unhealthy';

/** The outcome of one wait for recovery. Times are in nanoseconds since the start of the test. */
export type Wait = {
  /** When the last fault was healed. */
  readonly healed: number;
  /** The end of the time for faults: the time limit, plus the time that stalls have cost so far. */
  readonly limit: number;
  /** Present if the wait timed out: the functions that had not succeeded again. Empty if nothing succeeded at all. */
  readonly stuck?: readonly string[];
  /** Present with `stuck` if those functions worked before a fault, so that refusals are no excuse. */
  readonly isOwed?: true;
  /** Present with `stuck` if instances of an application did not recover. */
  readonly lags?: readonly Lag[];
};

/** An operation or event `f` that an instance has not done again. `symptom` says so after its name: `ran no job`. */
export type Lag = {
  readonly node: string;
  readonly f: string;
  readonly symptom: string;
  /** Present if `f` succeeds again, but too rarely: the errors among its latest attempts. */
  readonly rate?: { readonly errors: number; readonly attempts: number };
};

export type Unhealthy = { readonly nodes: readonly string[]; readonly why: string };

export const describeExit = (node: string): string => `the program of ${node} exited`;
/** Whether the exit of this node is the reason. The history has only the words. */
export const isExitOf = ({ why }: Unhealthy, node = ''): boolean => why.startsWith(describeExit(node));

export type Marked<Value> = Operation & { readonly value: Value };

export function waitsIn(history: History): Marked<Wait>[] {
  return history.filter((entry): entry is Marked<Wait> => isMark(entry, RECOVERY, 'healed'));
}

export function unhealthyIn(history: History): Marked<Unhealthy> | undefined {
  return history.find((entry): entry is Marked<Unhealthy> => isMark(entry, UNHEALTHY, 'why'));
}

export function isMark({ process, f, value }: Operation, name: string, field: string): boolean {
  return process === 'nemesis' && f === name && isJsonObject(value) && field in value;
}
