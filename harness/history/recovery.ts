/**
 * The history entries that say whether the system recovered from its faults. A run has two such steps. First it heals
 * all faults and waits until clients are served again (`Wait`). After the final operations, the audit retries every
 * node and key that worked before the faults (`AuditResult`). Times are in nanoseconds since the start of the test.
 */
import { type Json, isJsonObject } from '../base/json.ts';
import type { History, Operation } from './operation.ts';

/** Name of the checker, and of the nemesis entry that ends a wait. The entry's value is a `Wait`. */
export const RECOVERY = 'recovery';
/** The nemesis entry about nodes that do not serve after all faults were healed. Its value is an `Unhealthy`. */
export const UNHEALTHY = 'unhealthy';

/** The outcome of one wait for recovery. */
export type Wait = {
  /** When the last fault was healed. */
  readonly healed: number;
  /** When the run stops injecting faults: its time limit, extended by the duration of all stalls so far. */
  readonly limit: number;
  /**
   * Present if the wait timed out. It lists the operations, by `f`, that had not succeeded since the healing. The list
   * is empty if no operation at all had succeeded.
   */
  readonly stuck?: readonly string[];
  /**
   * Present if a stuck operation had succeeded before the faults. The checker then reports a violation even if the
   * system now refuses that operation, which it might otherwise accept as a normal response such as "sold out".
   */
  readonly isOwed?: true;
  /** Present with `stuck` if instances of an application did not recover. */
  readonly lags?: readonly Lag[];
};

/** An instance of an application that has not resumed one kind of work since the faults were healed. */
export type Lag = {
  readonly node: string;
  readonly f: string;
  /** Completes a sentence that begins with the instance's name, such as `ran no job`. */
  readonly symptom: string;
  /** Present if the operation succeeds again, but too rarely. It counts the instance's latest attempts. */
  readonly rate?: { readonly errors: number; readonly attempts: number };
};

export type Unhealthy = { readonly nodes: readonly string[]; readonly why: string };

/**
 * The nemesis entry that ends the audit. Its value is an `AuditResult`. The audit has no other entry, not even for its
 * own faults, because checkers expect the final operations after the last entry of the nemesis.
 */
export const AUDIT = 'audit';

/** An operation that the audit retried until the recovery limit, without success. */
export type Outage = {
  readonly f: string;
  /** The key of the attempts, unless the workload has no keys. */
  readonly key?: Json;
  /** The node that failed. Absent if no node served the operation. */
  readonly node?: string;
  /** The nodes that the audit had removed to test the remaining majority. Absent if it had removed none. */
  readonly away?: readonly string[];
  /** Present if this is a final read, so that an acknowledged write to the key was never read back. */
  readonly isUnread?: true;
  readonly error: string;
  /** The last success before the outage: when it began, on any of the affected keys. Absent if there was none. */
  readonly servedNs?: number;
  /** When the outage's first failure ended. */
  readonly failedNs: number;
  /** The start of the likely cause: the last fault on `node` between `servedNs` and `failedNs`. */
  readonly hitNs?: number;
  /** The history index of the outage's first failure. Absent if the audit sent it outside the history. */
  readonly operation?: number;
};

/** How much one node served. The counts include operations outside the history, so reports do not show them. */
export type NodeService = {
  readonly node: string;
  /** The number of its successes before the first fault. */
  readonly before: number;
  /** The number of its successes after the last scheduled fault. */
  readonly after: number;
  /** Whether the node led at some time. Absent if no node was seen to lead. */
  readonly led?: boolean;
  /** Whether another node led at the end. */
  readonly isFollower: boolean;
  /** The number of keys whose final reads the node served. */
  readonly readBack: number;
};

export type AuditResult = {
  /** When the audit began. It sends operations to every node, so later failures may be a follower's refusals. */
  readonly beganNs: number;
  /** Present if a violation or the user has ended the audit early. */
  readonly wasStopped?: true;
  /** How long a failing operation was retried. */
  readonly limitMs: number;
  readonly outages: readonly Outage[];
  /** The number of keys with an outage. Absent if `outages` lists them all. */
  readonly stuckKeyCount?: number;
  /** The number of keys that may also have an outage, but that the audit could not try. */
  readonly otherKeyCount?: number;
  /** The keys that have an acknowledged write but no successful final read, and no known outage. */
  readonly unread: readonly Json[];
  /** The number of operations that the audit sent. */
  readonly attempts: number;
  /** The number of keys that had final reads, or should have had one. */
  readonly keyCount: number;
  readonly nodes: readonly NodeService[];
  /** Whether the audit removed a minority of the nodes, to test that the others can serve without them. */
  readonly hadRemoval: boolean;
  /** Each set of nodes that the audit removed, and without which the other nodes still served the existing keys. */
  readonly servedWithout: readonly (readonly string[])[];
  /** When the audit began to repeat operations outside the history. Absent if it repeated none. */
  readonly repeatedNs?: number;
};

export const describeExit = (node: string): string => `the program of ${node} exited`;

/** Whether the nodes are unhealthy because this node's program exited. The history stores only the text. */
export const isExitOf = ({ why }: Unhealthy, node = ''): boolean => why.startsWith(describeExit(node));

/** A nemesis entry whose value has a known type. */
export type Marked<Value> = Operation & { readonly value: Value };

export function listRecoveryWaits(history: History): Marked<Wait>[] {
  return history.filter((entry): entry is Marked<Wait> => isMark(entry, RECOVERY, 'healed'));
}

export function findUnhealthyEntry(history: History): Marked<Unhealthy> | undefined {
  return history.find((entry): entry is Marked<Unhealthy> => isMark(entry, UNHEALTHY, 'why'));
}

export function findAudit(history: History): Marked<AuditResult> | undefined {
  return history.findLast((entry): entry is Marked<AuditResult> => isMark(entry, AUDIT, 'outages'));
}

/** Groups outages by node. If some failed on every node, returns only those, since they explain the per-node ones. */
export function groupOutages(outages: readonly Outage[]): Outage[][] {
  const byNode = Map.groupBy(outages, ({ node }) => node);
  const everywhere = byNode.get(undefined);
  return everywhere === undefined ? [...byNode.values()] : [everywhere];
}

export function beforeAudit(history: History): History {
  const audit = findAudit(history);
  return audit === undefined ? history : history.filter(({ time }) => time <= audit.value.beganNs);
}

/** Whether this is a nemesis entry with this name, and its value has the `field` that identifies its type. */
export function isMark({ process, f, value }: Operation, name: string, field: string): boolean {
  return process === 'nemesis' && f === name && isJsonObject(value) && field in value;
}
