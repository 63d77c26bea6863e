/**
 * Finds locks that were lost before any fault, because they had expired when they were granted, or were renewed too
 * late. The library tells its holder about such a loss, so it never shows as two holders.
 *
 * An overloaded machine causes such losses too. So a loss does not count if the instance or the harness stalled shortly
 * before it. A stall of the database is invisible, so a lock that was granted well after the first loss must be lost
 * as well.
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
/** Grants that waited for the same stall of the database arrive within this time of each other. */
const SAME_STALL_MS = 1000;

type Report = ReturnType<typeof backgroundEntries<Holding>>[number];

interface Loss {
  readonly value: string;
  readonly report: Report;
  readonly grantedMs: number;
}

function listLosses(reports: readonly Report[]): Loss[] {
  // A report's offset is the constant difference between two clocks, plus its delay. The least offset is the baseline.
  const offsetMs = ({ time, value }: Report): number => time / NANOS_PER_MS - value.atMs;
  const baselineMs = reports.reduce((least, report) => Math.min(least, offsetMs(report)), Infinity);
  const holds = new Map<string, { readonly grantedMs: number; readonly lastMs: number }>();
  const losses: Loss[] = [];
  let lastStallMs = -Infinity;
  for (const report of reports) {
    const { key, hold, atMs, resumedMs, isLost } = report.value;
    const id = `${report.node} ${hold}`;
    const { grantedMs = atMs, lastMs = atMs } = holds.get(id) ?? {};
    holds.set(id, { grantedMs, lastMs: atMs });
    const delayMs = offsetMs(report) - baselineMs;
    const hasStalled = delayMs > STALL_MS || atMs - lastMs > STALL_MS;
    if (hasStalled) lastStallMs = Math.max(lastStallMs, atMs + delayMs);
    if (resumedMs > 0) lastStallMs = Math.max(lastStallMs, resumedMs);
    if (isLost === true && atMs - lastStallMs > LOOK_BACK_MS) losses.push({ value: key, report, grantedMs });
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
  const firstFaultNs = faultSpans(history).at(0)?.start ?? Infinity;
  const losses = listLosses(
    backgroundEntries<Holding>(history, HOLDING).filter(({ time }) => time < firstFaultNs),
  );
  const isRepeated = losses.some(({ grantedMs }) => grantedMs > losses[0].report.value.atMs + SAME_STALL_MS);
  return isRepeated ? [finding('lost', losses, explain)] : [];
}
