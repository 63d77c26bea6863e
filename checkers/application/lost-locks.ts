/**
 * A lock that is lost although no fault has occurred: it had expired when it was granted, or was renewed too late. Two
 * holders never show that, because the library tells the first. But the work under the lock does not get done.
 *
 * A busy machine causes such losses too, and no library can prevent them. So a loss does not count if its instance or
 * the harness, which carries the statements, has stalled around that time. A stall of the database cannot be seen. So
 * one loss proves nothing: it must happen again to a lock that was granted well after it.
 */
import { NANOS_PER_MS } from '../../harness/base/time.ts';
import { spanWords } from '../../harness/base/words.ts';
import type { Problem } from '../../harness/history/checker.ts';
import { HOLDING, type Holding, backgroundEntries } from '../../harness/history/external/background.ts';
import { faultSpans } from '../../harness/history/faults.ts';
import type { History } from '../../harness/history/operation.ts';
import { type Finding, finding } from '../common/findings.ts';

/** A stall this long before a loss may have caused it. That exceeds the leases that the workload asks for. */
const LOOK_BACK_MS = 3000;
/** Holders report every 100 ms. A report that is made or recorded this much too late shows a stall. */
const STALL_MS = 250;
/** The grants that have waited in one stall arrive within this time. */
const APART_MS = 1000;

type Report = ReturnType<typeof backgroundEntries<Holding>>[number];

interface Loss {
  readonly value: string;
  readonly report: Report;
  readonly grantedMs: number;
}

function listLosses(reports: readonly Report[]): Loss[] {
  // The history's clock and that of the instances differ by a constant, and by the way of each report.
  const offsetMs = ({ time, value }: Report): number => time / NANOS_PER_MS - value.atMs;
  const promptMs = reports.reduce((least, report) => Math.min(least, offsetMs(report)), Infinity);
  const holds = new Map<string, { readonly grantedMs: number; readonly lastMs: number }>();
  const losses: Loss[] = [];
  let stalledMs = -Infinity;
  for (const report of reports) {
    const { key, hold, atMs, resumedMs, isLost } = report.value;
    const id = `${report.node} ${hold}`;
    const { grantedMs = atMs, lastMs = atMs } = holds.get(id) ?? {};
    holds.set(id, { grantedMs, lastMs: atMs });
    const lateMs = offsetMs(report) - promptMs;
    if (Math.max(lateMs, atMs - lastMs) > STALL_MS) stalledMs = Math.max(stalledMs, atMs + lateMs);
    if (resumedMs > 0) stalledMs = Math.max(stalledMs, resumedMs);
    if (isLost === true && atMs - stalledMs > LOOK_BACK_MS) losses.push({ value: key, report, grantedMs });
  }
  return losses;
}

function explain({ value: key, report: { node = '', time, value }, grantedMs }: Loss): Problem {
  const heldNs = (value.atMs - grantedMs) * NANOS_PER_MS;
  const when = heldNs === 0 ? 'as soon as it got it' : `${spanWords(heldNs)} after it got it`;
  const held = { from: { logged: grantedMs }, to: { logged: value.atMs } };
  const marks = [{ ...held, label: `holds ${key}, and loses it`, look: 'wrong' } as const];
  return {
    title: `${key} was lost without a fault`,
    kind: 'lock lost early',
    key,
    sentence: `${node} lost ${key} ${when}, although no fault had occurred.`,
    explanation:
      'The signal that was passed to work() aborted, and that happened more than once. The lock may have expired ' +
      'before it was granted, or before it was renewed.',
    nodes: [node],
    window: [Math.max(0, time - heldNs), time],
    figures: [{ shape: 'lanes', title: `The holder of ${key}`, lanes: [{ name: node, node, marks }] }],
  };
}

/** Empty unless locks were lost before the first fault. */
export function findLostLocks(history: History): Finding[] {
  const calmNs = faultSpans(history).at(0)?.start ?? Infinity;
  const losses = listLosses(backgroundEntries<Holding>(history, HOLDING).filter(({ time }) => time < calmNs));
  const isRepeated = losses.some(({ grantedMs }) => grantedMs > losses[0].report.value.atMs + APART_MS);
  return isRepeated ? [finding('lost', losses, explain)] : [];
}
