/**
 * Finds work that was done twice after a fault, as when the reply to a charge is lost and the application retries. A
 * write counts as repeated only if its data has gone too far, and its statement has also taken effect more often than
 * without the fault.
 */
import type { Anomaly } from '../../history/external/races.ts';
import type { Observation } from '../observation/observation.ts';
import { type TableRef, type Mismatch, type Row, hasTable } from '../observation/state.ts';
import { type ObservedStatement, mayWrite, tookEffect } from '../observation/statement.ts';
import { overshoots } from './amounts.ts';
import { groupReadTablesFirst } from './evidence.ts';
import { findExemption } from './exemptions.ts';
import { type FaultEvidence, describeFaultEffect } from './fault-evidence.ts';
import { isAmountWrite } from './movements.ts';
import { showData } from './show-data.ts';

const REMEDIES: Record<Row['kind'], string> = {
  call: 'Send the same idempotency key with each attempt.',
  key: 'Use a command that is safe to repeat, or give the work an id. A driver such as ioredis retries by itself.',
  row: 'Make the work safe to repeat: give it a unique key, or check in its transaction whether it has been done.',
};

export function judgeRepeatedWrites(evidence: FaultEvidence): Anomaly[] {
  const { trial, profile, excuses, mismatches, isInJob } = evidence;
  const isExcused = (mismatch: Mismatch): boolean =>
    excuses.tryExcuse(mismatch.table, 'repeatedWrite', { mismatch, trial, profile, isInJob });
  return groupReadTablesFirst(mismatches.filter(overshoots), evidence).flatMap((tableMismatches) => {
    if (!isWrittenMoreOften(tableMismatches[0], evidence)) return [];
    const repeated = tableMismatches.filter((mismatch) => !isExcused(mismatch));
    return repeated.length === 0 ? [] : reportRepeatedWrites(repeated, evidence);
  });
}

/** Whether a statement that writes the table without the fault has taken effect more often in the trial. */
function isWrittenMoreOften(table: TableRef, evidence: FaultEvidence): boolean {
  const [alone] = evidence.alone;
  if (!hasTable(alone.changes, table)) return false;
  const groupWritesByName = ({ sent }: Observation): Map<string, ObservedStatement[]> =>
    Map.groupBy(
      sent.filter((statement) => mayWrite(statement, table) && tookEffect(statement)),
      ({ name }) => name,
    );
  const trialWrites = groupWritesByName(evidence.trial);
  return [...groupWritesByName(alone)].some(
    ([name, aloneWrites]) => (trialWrites.get(name)?.length ?? 0) > aloneWrites.length,
  );
}

/** @param repeated the mismatches in one table */
function reportRepeatedWrites(repeated: readonly Mismatch[], evidence: FaultEvidence): Anomaly {
  const [mismatch] = repeated;
  const { severity, kind } = classifyRepetition(mismatch, evidence);
  const event = kind === 'repeated effect' ? 'did its work twice' : 'had its job run again';
  return {
    severity,
    kind,
    origin: mismatch.table,
    sentence: `${evidence.sentenceStart} ${event}, and ${describeFaultEffect(mismatch, evidence)}`,
    remedy: REMEDIES[mismatch.row.kind],
    ...showData(repeated, evidence.expected, evidence),
  };
}

function classifyRepetition(
  mismatch: Mismatch,
  evidence: FaultEvidence,
): { severity: Anomaly['severity']; kind: 'repeated effect' | 'repeated job' } {
  const { trial, profile, fault, isInJob } = evidence;
  const hasWarningRule = findExemption('repeatedWrite', { mismatch, trial, profile, isInJob }) !== undefined;
  // Queues deliver a job again after a broken connection or a kill, so a second email may be unavoidable. But the
  // application can always avoid moving an amount twice in its own database.
  if (fault !== 'lose') {
    const movesAmountTwice = !hasWarningRule && isAmountWrite(mismatch, evidence);
    return { severity: movesAmountTwice ? 'failure' : 'warning', kind: 'repeated job' };
  }
  if (!hasWarningRule) return { severity: 'failure', kind: 'repeated effect' };
  // A harmless second entry in a queue is reported as a repeated job, even if a retry has added the entry.
  return {
    severity: 'warning',
    kind: profile.queues.isQueueTable(mismatch.row) ? 'repeated job' : 'repeated effect',
  };
}
