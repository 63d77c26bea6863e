/**
 * Recovery in a history. With all faults healed, the nemesis waits until the system serves again, and records how the
 * wait ended. After the final operations, the audit asks for all that worked before the faults, and records its
 * result. The engine writes these entries and the checkers read them, so neither depends on the other.
 */
import { type Json, isJsonObject } from '../base/json.ts';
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

/**
 * The nemesis entry that ends the audit. Its value is an `AuditResult`. The audit has no other entry, not even for its
 * own faults, because checkers expect the final operations after the last entry of the nemesis.
 */
export const AUDIT = 'audit';

/** An operation that kept failing until the recovery limit. Times are in nanoseconds since the start of the test. */
export type Outage = {
  readonly f: string;
  /** The key of the attempts, unless the workload has no keys. */
  readonly key?: Json;
  /** The node that failed. Absent if no node served the operation. */
  readonly node?: string;
  /** The minority that the audit had taken away. Absent if the cluster was whole. */
  readonly away?: readonly string[];
  /** True for a final operation on a key that has an acknowledged write. */
  readonly isUnread?: true;
  readonly error: string;
  /** When the latest success began on any key with such an outage. Absent if there was none. */
  readonly servedNs?: number;
  /** When the first of the failures in a row ended. */
  readonly failedNs: number;
  /** When the last fault between those two times began that has hit the outage's node. */
  readonly hitNs?: number;
  /** The index of that failure, if the history has it. */
  readonly operation?: number;
};

/** What a node did for clients, as the verdict needs it. The counts include repeats, so reports do not show them. */
export type NodeService = {
  readonly node: string;
  /** Its successful operations before the first fault, and after the last fault of the schedule. */
  readonly before: number;
  readonly after: number;
  /** Whether the node led at some time. Absent if no node was seen to lead. */
  readonly led?: boolean;
  /** Whether another node led at the end. */
  readonly isFollower: boolean;
  /** The number of keys whose final reads the node served. */
  readonly readBack: number;
};

export type AuditResult = {
  /** When the audit began. Later operations go to chosen nodes, which may rightly refuse them. */
  readonly beganNs: number;
  /** Present if a violation or the user has ended the audit early. */
  readonly wasStopped?: true;
  /** How long a failing operation was retried. */
  readonly limitMs: number;
  readonly outages: readonly Outage[];
  /** The number of keys with an outage. Absent if `outages` lists them all. */
  readonly stuckKeyCount?: number;
  /** The number of further keys that may be stuck, and that the audit could not try. */
  readonly otherKeyCount?: number;
  /** The keys with an acknowledged write that no final operation has reached, although none is known to be failing. */
  readonly unread: readonly Json[];
  /** The operations that the audit sent. */
  readonly attempts: number;
  /** The number of keys that had final reads, or should have had one. */
  readonly keyCount: number;
  readonly nodes: readonly NodeService[];
  /** Whether the audit has taken a minority away. */
  readonly hadRemoval: boolean;
  /** The minorities without which the other nodes served old keys. */
  readonly servedWithout: readonly (readonly string[])[];
  /** When the audit began to repeat operations outside the history. Absent if it repeated none. */
  readonly repeatedNs?: number;
};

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

export function findAudit(history: History): Marked<AuditResult> | undefined {
  return history.findLast((entry): entry is Marked<AuditResult> => isMark(entry, AUDIT, 'outages'));
}

/** The outages that reports tell, by node. A key that no node serves also fails at each single node. */
export function groupOutages(outages: readonly Outage[]): Outage[][] {
  const byNode = Map.groupBy(outages, ({ node }) => node);
  const everywhere = byNode.get(undefined);
  return everywhere === undefined ? [...byNode.values()] : [everywhere];
}

/** The entries before the audit. */
export function beforeAudit(history: History): History {
  const audit = findAudit(history);
  return audit === undefined ? history : history.filter(({ time }) => time <= audit.value.beganNs);
}

export function isMark({ process, f, value }: Operation, name: string, field: string): boolean {
  return process === 'nemesis' && f === name && isJsonObject(value) && field in value;
}
