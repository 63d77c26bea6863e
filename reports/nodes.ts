/**
 * What each node has served, and whether it came back after the faults. The counts come from the history, like the
 * evidence for the verdict. The audit's repeats are not in it, so they have a count of their own.
 */
import { formatList, plural } from '../harness/base/words.ts';
import { withoutFalseSuccesses } from '../harness/history/external/misreports.ts';
import { type History, isClient } from '../harness/history/operation.ts';
import { findUnhealthyEntry, listRecoveryWaits } from '../harness/history/recovery.ts';
import {
  type Successes,
  countSuccesses,
  createSuccesses,
  listDividingFaults,
} from '../harness/history/service/phases.ts';
import type { AuditModel } from '../harness/store/audit-model.ts';
import type { RunRecord } from '../harness/store/reporter.ts';
import { seconds } from './words.ts';

export interface NodeRow {
  /** Undefined for the operations that name no node. */
  readonly node: string | undefined;
  readonly successes: Successes;
  /** The part of `successes` that the audit has sent. */
  readonly audited: number;
  /** The audit's successes outside the history. */
  readonly repeated: number;
  /** The number of keys whose final reads the node served. */
  readonly readBack: number;
  /** Undefined if no node was seen to lead. */
  readonly hasLed: boolean | undefined;
  /** Whether it came back, in words. */
  readonly recovery: string;
}

export function listNodeRows(record: RunRecord, audit: AuditModel | undefined): NodeRow[] {
  const { plan, results } = record;
  const history = withoutFalseSuccesses(record.history, results.misreports);
  const successes = countSuccesses(history, results.faults);
  const audited = countSuccesses(history.slice(audit?.calls.at(0)?.invoke.index ?? history.length), []);
  const describeRecovery = createRecoveryDescriber({ ...record, history }, audit);
  return [...new Set([...plan.nodes, ...(plan.spares ?? []), ...successes.keys()])].map((node) => {
    const nodeSuccesses = successes.get(node) ?? createSuccesses();
    const stored = audit?.result.nodes.find((service) => service.node === node);
    const repeated = results.repeats?.nodes.find((repeats) => repeats.node === node)?.ok ?? 0;
    // Runs stored by older versions count their repeats only in the audit's result.
    const storedRepeats = results.repeats ? 0 : (stored?.after ?? 0);
    const hasServedSince = nodeSuccesses.after + repeated + storedRepeats > 0;
    return {
      node,
      successes: nodeSuccesses,
      audited: audited.get(node)?.before ?? 0,
      repeated,
      readBack: stored?.readBack ?? 0,
      hasLed: results.leaders?.some((leadership) => leadership.node === node),
      recovery: node === undefined ? '' : describeRecovery(node, hasServedSince),
    };
  });
}

function createRecoveryDescriber(
  { history, results }: RunRecord,
  audit: AuditModel | undefined,
): (node: string, hasServedSince: boolean) => string {
  const faults = listDividingFaults(results.faults);
  const healedNs = faults.reduce((latest, { end = Infinity }) => Math.max(latest, end), 0);
  const failures = countFailuresSince(history, healedNs);
  const down = findUnhealthyEntry(history)?.value.nodes ?? [];
  const stuckWait = listRecoveryWaits(history).find(({ value }) => value.stuck !== undefined)?.value;
  const { outages = [], result } = audit ?? {};
  const failingEverywhere =
    outages.find(({ node }) => node === undefined)?.functions ?? stuckWait?.stuck ?? [];
  const lastLeader = results.leaders?.at(-1)?.node;
  return (node, hasServedSince) => {
    if (down.includes(node)) return 'No: it was down or cut off at the end';
    const outage = outages.find((entry) => entry.node === node);
    if (outage !== undefined)
      return `No: ${formatList(outage.functions)} failed from ${seconds(outage.fromNs)} on`;
    const lag = stuckWait?.lags?.find((entry) => entry.node === node);
    if (lag !== undefined) return `No: it ${lag.symptom}`;
    const isFollower =
      result?.nodes.find((service) => service.node === node)?.isFollower ??
      (lastLeader !== undefined && lastLeader !== node);
    if (faults.length === 0) return isFollower ? 'Follower' : 'No fault to come back from';
    if (hasServedSince && failingEverywhere.length > 0 && stuckWait?.lags === undefined)
      return `In part: ${formatList(failingEverywhere)} kept failing`;
    if (hasServedSince) return isFollower ? 'Yes, and a follower at the end' : 'Yes';
    if (isFollower) return 'Follower';
    const failed = failures.get(node);
    return failed === undefined
      ? 'Unknown: it got no operation after the faults'
      : `Not seen: its ${plural(failed, 'operation')} after the faults did not succeed`;
  };
}

function countFailuresSince(history: History, sinceNs: number): Map<string | undefined, number> {
  const failures = new Map<string | undefined, number>();
  for (const entry of history.slice(history.findLastIndex(({ time }) => time < sinceNs) + 1))
    if (isClient(entry) && (entry.type === 'fail' || entry.type === 'info'))
      failures.set(entry.node, (failures.get(entry.node) ?? 0) + 1);
  return failures;
}
