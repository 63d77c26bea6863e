/**
 * The audit of a run as reports show it: its operations, and each outage with its failed attempts. The audit's final
 * reads are in the history, and its repeats are in the results. Runs of older versions have no repeats.
 */
import { sum } from '../base/collections.ts';
import type { Json } from '../base/json.ts';
import { type Call, pairCalls } from '../history/operation.ts';
import { type AuditResult, type Outage, findAudit, groupOutages } from '../history/recovery.ts';
import { type FailedAttempt, toFailedAttempt } from '../history/service/repeats.ts';
import { toKeyId } from '../history/service/tally.ts';
import type { RunRecord } from './reporter.ts';

/** Times are in nanoseconds since the start of the test. */
export interface AuditModel {
  readonly fromNs: number;
  readonly toNs: number;
  /** The audit's operations in the history. They come last there, and every count of the history includes them. */
  readonly calls: readonly Call[];
  /** The number of its operations outside the history. No count of the history includes them. */
  readonly repeatCount: number;
  readonly outages: readonly ShownOutage[];
  readonly result: AuditResult;
}

export interface ShownOutage {
  /** Undefined if the outage is not limited to one node. */
  readonly node: string | undefined;
  readonly functions: readonly string[];
  /** The first few keys that are stuck. Empty if the node serves no key at all, or if the workload has no keys. */
  readonly keys: readonly Json[];
  /** From the first failure to the end of the audit, as in the figure of the problem. */
  readonly fromNs: number;
  readonly toNs: number;
  readonly error: string;
  /** In the order of time. `index` is that of the invocation, if the history has it. */
  readonly attempts: readonly (FailedAttempt & { readonly index?: number })[];
}

/** Undefined if the run had no audit, or ended during it. */
export function buildAuditModel({
  history,
  results,
}: Pick<RunRecord, 'history' | 'results'>): AuditModel | undefined {
  const entry = findAudit(history);
  if (entry === undefined) return undefined;
  const { time: toNs, value: result } = entry;
  const listCallsSince = (sinceNs: number): Call[] =>
    pairCalls(history.slice(history.findLastIndex(({ time }) => time < sinceNs) + 1));
  const { nodes = [], failed: failedRepeats = [] } = results.repeats ?? {};
  const outages = groupOutages(result.outages).map((group): ShownOutage => {
    const [{ node, failedNs, error, servedNs = 0 }] = group;
    const recorded = listCallsSince(servedNs).flatMap(({ invoke, completion }) => {
      if (completion === undefined || completion.type === 'ok') return [];
      return { ...toFailedAttempt(invoke.time, completion), index: invoke.index };
    });
    const attempts = [...recorded, ...failedRepeats].filter((attempt) => isPartOf(group, attempt));
    const keys = group.map(({ key }) => key).filter((key) => key !== undefined);
    return {
      node,
      functions: [...new Set(group.map(({ f }) => f))].sort(),
      keys: [...new Map(keys.map((key) => [toKeyId(key), key])).values()],
      fromNs: failedNs,
      toNs,
      error,
      attempts: attempts.sort((a, b) => a.fromNs - b.fromNs),
    };
  });
  const repeatCount = sum(nodes.map(({ sent }) => sent));
  const calls = listCallsSince(result.beganNs);
  return { fromNs: result.beganNs, toNs, calls, repeatCount, outages, result };
}

/** An outage without a node or without a key includes the attempts at all nodes, or on all keys. */
function isPartOf(outages: readonly Outage[], attempt: FailedAttempt): boolean {
  const keyId = toKeyId(attempt.key);
  return outages.some(
    ({ f, node = attempt.node, key, failedNs }) =>
      f === attempt.f &&
      node === attempt.node &&
      attempt.toNs >= failedNs &&
      (key === undefined || toKeyId(key) === keyId),
  );
}
