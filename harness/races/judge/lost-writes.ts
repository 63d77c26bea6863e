/**
 * Finds the writes that are missing after a fault: a broken connection, a lost reply or a killed process. fault.ts
 * calls these functions if the *trial*, the run with the fault, has left other data than the request leaves *alone*,
 * without the fault. A *mismatch* is one row that differs between the two runs.
 *
 * A request that reports success must have made all its writes. A request that fails should have made all or none of
 * them. And once a request is accepted, its background job must be done.
 */
import type { Anomaly } from '../../history/external/races.ts';
import { type Observation, findBreakpointStatement, hasSucceeded } from '../observation/observation.ts';
import {
  type Mismatch,
  type Row,
  type State,
  isExpiringKey,
  isMissingWrite,
  toMismatch,
} from '../observation/state.ts';
import {
  type ObservedStatement,
  isCommit,
  isNoOp,
  isRead,
  matchStatements,
  mayWrite,
} from '../observation/statement.ts';
import { isOutOfRange } from './amounts.ts';
import { groupReadTablesFirst } from './evidence.ts';
import { findExemption } from './exemptions.ts';
import { type FaultEvidence, describeFaultEffect } from './fault-evidence.ts';
import { USE_ONE_TRANSACTION } from './remedies.ts';
import { describeMismatch, showData } from './show.ts';

const OTHER_DATA_KIND = 'other data after an error';
const WRITE_REMEDIES: Record<Row['kind'], (table: string) => string> = {
  row: (table) =>
    `Write ${table} in the request's transaction, and let an error there or in the commit fail the request.`,
  key: (table) => `Let an error in writing ${table} fail the request, or retry the write.`,
  call: (table) =>
    `Store the call to ${table} for a retry (an outbox), or let the response say that it has failed.`,
};
const JOB_REMEDIES = {
  'lost job': 'Store the job in the transaction of its request (an outbox), and retry it until it is done.',
  'stuck job': 'Take each job with a lease, and let another worker take the job when the lease has ended.',
};

/** Reports a failure for each table with a lost write. If no write is lost, any other difference gets one warning. */
export function judgeSuccessfulRequest(evidence: FaultEvidence): Anomaly[] {
  const { excuses, mismatches, fault } = evidence;
  const lostByTable = groupLostWrites(evidence);
  if (lostByTable.length > 0)
    return lostByTable.map((lost, index) => {
      // The first finding also shows the differences in all other tables.
      const shown = index === 0 ? [lost[0], ...mismatches] : lost;
      return reportWrongSuccess(shown, 'failure', evidence);
    });

  const isRecovery = (mismatch: Mismatch): boolean =>
    fault === 'lose' && excuses.tryExcuse(mismatch.table, 'recovered', { mismatch });
  const unexcused = mismatches.filter((mismatch) => !isRecovery(mismatch));
  if (unexcused.length === 0) return [];
  const mainMismatch = unexcused.find(isMissingWrite) ?? unexcused[0];
  return [reportWrongSuccess([mainMismatch, ...mismatches], 'warning', evidence)];
}

/** Returns the lost writes of each table, without the tables for which an exemption asks for a warning only. */
function groupLostWrites(evidence: FaultEvidence): Mismatch[][] {
  const { trial, profile, expected, mismatches } = evidence;
  const [alone] = evidence.alone;
  const faultedStatement = findBreakpointStatement(trial);
  const countAttempts = ({ sent }: Observation): number =>
    sent.filter(({ template }) => template === faultedStatement?.template).length;
  // A wrong value in the service with the fault means a lost update, unless the request has sent the statement again.
  // After such a retry, the value may just count the attempts.
  const isRetried = countAttempts(trial) > countAttempts(alone);
  const hasWrongValue = ({ service, columns }: Mismatch): boolean =>
    service === faultedStatement?.service && columns.length > 0;
  const isLost = (mismatch: Mismatch): boolean =>
    isMissingWrite(mismatch) || (!isRetried && hasWrongValue(mismatch));
  const isExempt = (mismatch: Mismatch): boolean =>
    findExemption('lostWrite', { mismatch, trial, profile, alone, expected, mismatches }) !== undefined;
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
  // Earlier releases only warn about a lost update, and users may list that warning as a known failure.
  const isLostUpdate = severity === 'failure' && !isMissingWrite(mismatch);
  return {
    severity,
    kind: severity === 'warning' ? OTHER_DATA_KIND : 'lost write',
    origin: table,
    sentence: `${evidence.sentenceStart} reported success, but ${describeFaultEffect(mismatch, evidence)}`,
    remedy: WRITE_REMEDIES[row.kind](`\`${table}\``),
    ...showData(shown, evidence.expected, evidence),
    formerNames: isLostUpdate ? [{ kind: OTHER_DATA_KIND, origin: table }] : [],
  };
}

/**
 * Warns if a request that has failed or was refused has made only some of its writes, or has left a wrong amount.
 *
 * @param keptRows the rows that the trial has changed, without bookkeeping such as an access log
 */
export function judgeFailedRequest(evidence: FaultEvidence, keptRows: State): Anomaly[] {
  const { sentenceStart, trial, trialState, expected, mismatches, excuses, fault } = evidence;
  // A row that the request writes only after a fault, such as a record of the error, is not a part of its work.
  const extraRows = new Set(mismatches.filter((mismatch) => !mismatch.expected).map(({ row }) => row));
  const madeWrites = keptRows.filter((row) => !extraRows.has(row)).map((row) => toMismatch(row));
  const missingWrites = mismatches.filter(isMissingWrite);
  if (madeWrites.length === 0 || missingWrites.length === 0) return judgeAmounts(evidence);

  const matters = (mismatch: Mismatch): boolean =>
    !excuses.tryExcuse(mismatch.table, 'unfinished', { mismatch, hasLostReply: fault === 'lose' });
  const madeWrite = madeWrites.find(matters);
  const missingWrite = missingWrites.find(matters);
  if (madeWrite === undefined || missingWrite === undefined) return judgeAmounts(evidence);
  const made = describeMismatch(madeWrite, trialState, []).did;
  const missed = describeMismatch(missingWrite, trialState, expected).did;
  return [
    {
      severity: 'warning',
      kind: 'commits in parts',
      // The table depends on where the fault was injected, so a name with the table would split one bug into many.
      origin: trial.requests[0],
      sentence: `${sentenceStart} stopped halfway: it ${made}, but ${missed}`,
      remedy: USE_ONE_TRANSACTION,
      rows: showData([missingWrite, ...mismatches], expected, evidence).rows,
      table: madeWrite.table,
    },
  ];
}

/**
 * A failed request may leave another status, but an amount must stay between its old value and its value after a
 * success. For example, a request must not refund a payment that it never took.
 */
function judgeAmounts(evidence: FaultEvidence): Anomaly[] {
  const { sentenceStart, trial, expected, mismatches } = evidence;
  // An amount is a column that some statement increments or decrements.
  const amountColumns = trial.sent.flatMap(({ traits }) => traits.increments ?? []);
  const wrongAmounts = mismatches
    .filter(({ row }) => !isExpiringKey(row))
    .flatMap((mismatch) => {
      const columns = mismatch.columns.filter(
        (column) => amountColumns.includes(column.toLowerCase()) && isOutOfRange(mismatch, column),
      );
      return columns.length === 0 ? [] : { ...mismatch, columns };
    });
  if (wrongAmounts.length === 0) return [];
  return [
    {
      severity: 'warning',
      kind: OTHER_DATA_KIND,
      origin: wrongAmounts[0].table,
      sentence: `${sentenceStart} failed, but ${describeFaultEffect(wrongAmounts[0], evidence)}`,
      remedy: USE_ONE_TRANSACTION,
      ...showData(wrongAmounts, expected, evidence),
    },
  ];
}

/**
 * Warns if a write of the request's job is missing, although the request has succeeded or has left lasting data.
 *
 * @param keptRows the rows that the trial has changed, without bookkeeping such as an access log
 */
export function judgeLostJob(evidence: FaultEvidence, keptRows: State): Anomaly[] {
  const { trial, expected, sentenceStart, isInJob, excuses } = evidence;
  const isJobDue = hasSucceeded(trial) || !keptRows.every(isExpiringKey);
  if (!isJobDue) return [];
  const lost = listLostJobWrites(evidence).filter(
    (mismatch) => !excuses.tryExcuse(mismatch.table, 'unfinished', { mismatch, hasLostReply: false }),
  );
  if (lost.length === 0) return [];
  const kind = isInJob && trial.hasClaimedJob ? 'stuck job' : 'lost job';
  const requestResult = hasSucceeded(trial) ? 'was accepted' : 'kept its own writes';
  const effect = describeFaultEffect(lost[0], evidence);
  return [
    {
      severity: 'warning',
      kind,
      origin: trial.requests[0],
      sentence: `${sentenceStart} ${requestResult}, but its job was never done: it ${effect}`,
      remedy: JOB_REMEDIES[kind],
      ...showData(lost, expected, evidence),
    },
  ];
}

/** Returns the mismatches in rows that the job writes when there is no fault. */
function listLostJobWrites({ trial, alone, mismatches, fault }: FaultEvidence): Mismatch[] {
  const listJobStatements = ({ sent }: Observation): ObservedStatement[] =>
    sent.filter((statement) => statement.isJob && !isNoOp(statement));
  const expectedWrites = listJobStatements(alone[0]).filter((statement) => !isRead(statement));
  // The statement with the fault has reached the database only if the fault was a lost reply.
  const arrived = listJobStatements(trial).filter(
    ({ isAtBreakpoint }) => fault === 'lose' || !isAtBreakpoint,
  );
  const counterparts = matchStatements(expectedWrites, arrived);
  const unsent = expectedWrites.filter((_, index) => counterparts[index] === undefined);
  const uncommitted = unsent.some(isCommit) ? expectedWrites : unsent;
  return mismatches.filter((mismatch) => {
    if (mismatch.expected === undefined) return false;
    // If the job has committed its write after all, a different value may just count the attempts.
    const suspectWrites = isMissingWrite(mismatch) ? expectedWrites : uncommitted;
    return suspectWrites.some((statement) => mayWrite(statement, mismatch));
  });
}
