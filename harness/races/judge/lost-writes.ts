/**
 * Judges a request that has reported success after a fault. A missing write is then a failure, as when the application
 * swallows the error of an INSERT. So is an impossible amount. Any other difference in the data is only a warning.
 */
import type { Anomaly } from '../../history/external/races.ts';
import { type Observation, findBreakpointStatement } from '../observation/observation.ts';
import { type Mismatch, type Row, isMissingWrite, toMismatch } from '../observation/state.ts';
import { groupReadTablesFirst } from './evidence.ts';
import { findExemption } from './exemptions.ts';
import { judgeAmounts } from './failed-request.ts';
import { type FaultEvidence, OTHER_DATA_KIND, describeFaultEffect } from './fault-evidence.ts';
import { findCounterparts, isCounterWrite } from './movements.ts';
import { showData } from './show-data.ts';

const WRITE_REMEDIES: Record<Row['kind'], (table: string) => string> = {
  row: (table) =>
    `Write ${table} in the request's transaction, and let an error there or in the commit fail the request.`,
  key: (table) => `Let an error in writing ${table} fail the request, or retry the write.`,
  call: (table) =>
    `Store the call to ${table} for a retry (an outbox), or let the response say that it has failed.`,
};

/** Reports a failure for each table with a lost write, or else one anomaly for all other differences. */
export function judgeSuccessfulRequest(evidence: FaultEvidence): Anomaly[] {
  const { excuses, mismatches, fault, expected } = evidence;
  const lostByTable = groupLostWrites(evidence);
  if (lostByTable.length > 0)
    return lostByTable.map((lost, index) => {
      // The first finding also shows the differences in all other tables.
      const shown = index === 0 ? [lost[0], ...mismatches] : lost;
      return reportWrongSuccess(shown, 'failure', evidence);
    });

  const wrongAmounts = judgeAmounts(evidence).filter(({ severity }) => severity === 'failure');
  if (wrongAmounts.length > 0) return wrongAmounts;

  const isRecovery = (mismatch: Mismatch): boolean =>
    fault === 'lose' && excuses.tryExcuse(mismatch.table, 'recovered', { mismatch, expected });
  const unexcused = mismatches.filter((mismatch) => !isRecovery(mismatch));
  if (unexcused.length === 0) return [];
  const mainMismatch = unexcused.find(isMissingWrite) ?? unexcused[0];
  return [reportWrongSuccess([mainMismatch, ...mismatches], 'warning', evidence)];
}

/** Returns the lost writes of each table, without the tables for which an exemption asks for a warning only. */
function groupLostWrites(evidence: FaultEvidence): Mismatch[][] {
  const { trial, trialState, profile, expected, mismatches } = evidence;
  const [alone] = evidence.alone;
  const faultedStatement = findBreakpointStatement(trial);
  const countAttempts = ({ sent }: Observation): number =>
    sent.filter(({ template }) => template === faultedStatement?.template).length;
  // A wrong value in the service with the fault means that an UPDATE was lost, unless the request has sent the
  // statement again. After such a retry, the value may just count the attempts.
  const isRetried = countAttempts(trial) > countAttempts(alone);
  const hasWrongValue = ({ service, columns }: Mismatch): boolean =>
    service === faultedStatement?.service && columns.length > 0;
  const isLost = (mismatch: Mismatch): boolean =>
    isMissingWrite(mismatch) || (!isRetried && hasWrongValue(mismatch));
  const madeWrites = trialState.map((row) => toMismatch(row));
  const isExempt = (mismatch: Mismatch): boolean => {
    const isCounter = isCounterWrite(mismatch, evidence);
    const recordsAmount = !isCounter && findCounterparts(madeWrites, [mismatch], evidence) !== undefined;
    const facts = { mismatch, trial, profile, alone, expected, mismatches, isCounter, recordsAmount };
    return findExemption('lostWrite', facts) !== undefined;
  };
  return groupReadTablesFirst(mismatches.filter(isLost), evidence).filter(([first]) => !isExempt(first));
}

/** @param shown the mismatches that the report shows. The anomaly is named after the first mismatch. */
function reportWrongSuccess(
  shown: readonly Mismatch[],
  severity: Anomaly['severity'],
  evidence: FaultEvidence,
): Anomaly {
  const [mismatch] = shown;
  const { table, row } = mismatch;
  return {
    severity,
    kind: severity === 'warning' ? OTHER_DATA_KIND : 'lost write',
    origin: table,
    sentence: `${evidence.sentenceStart} reported success, but ${describeFaultEffect(mismatch, evidence)}`,
    remedy: WRITE_REMEDIES[row.kind](`\`${table}\``),
    ...showData(shown, evidence.expected, evidence),
  };
}
