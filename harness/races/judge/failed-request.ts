/**
 * Judges a request that has failed or was refused after a fault. It should have made all of its writes or none. It may
 * also leave other values, such as the status `failed`, but no impossible amount. An anomaly is a failure if something
 * was lost or created (movements.ts), and otherwise a warning.
 */
import type { Anomaly } from '../../history/external/races.ts';
import { hasSucceeded } from '../observation/observation.ts';
import {
  type Mismatch,
  type State,
  isExpiringKey,
  isInserted,
  isMissingWrite,
  isSameTable,
  toMismatch,
} from '../observation/state.ts';
import { isNumber } from '../observation/words.ts';
import { isOutOfRange } from './amounts.ts';
import { describeWrite } from './describe-mismatch.ts';
import { findExemption } from './exemptions.ts';
import { type FaultEvidence, OTHER_DATA_KIND, describeFaultEffect } from './fault-evidence.ts';
import { type Halves, findLoss, isAmountWrite } from './movements.ts';
import { USE_ONE_TRANSACTION } from './remedies.ts';
import { showData } from './show-data.ts';

/** @param keptRows the rows that the trial has changed, without bookkeeping such as an access log */
export function judgeFailedRequest(evidence: FaultEvidence, keptRows: State): Anomaly[] {
  const loss = judgeLoss(evidence, keptRows);
  if (loss.length > 0) return loss;
  const halves = findHalves(evidence, keptRows);
  const wrongAmounts = judgeAmounts(evidence);
  if (halves === undefined) return wrongAmounts;
  const failures = wrongAmounts.filter(({ severity }) => severity === 'failure');
  return [...failures, reportHalves(halves, 'warning', evidence)];
}

/** Returns a failure if the request or its job has stopped halfway, and has thereby lost or created something. */
export function judgeLoss(evidence: FaultEvidence, keptRows: State): Anomaly[] {
  const { mismatches, fault } = evidence;
  if (hasRecordedUnfinishedWork(evidence)) return [];
  const isLasting = (mismatch: Mismatch): boolean =>
    findExemption('unfinished', { mismatch, hasLostReply: fault === 'lose' }) === undefined;
  const made = listMadeWrites(evidence, keptRows).filter(isLasting);
  const missing = mismatches.filter(({ expected }) => expected !== undefined).filter(isLasting);
  const loss = findLoss(made, missing, evidence);
  return loss === undefined ? [] : [reportHalves(loss, 'failure', evidence)];
}

/**
 * Whether the trial has left a new row or a status that the application reads, such as a transfer that is `pending`.
 * The application may then finish the work later.
 */
function hasRecordedUnfinishedWork({ mismatches, profile }: FaultEvidence): boolean {
  return mismatches.some(({ found, columns }) => {
    if (found?.kind !== 'row' || !profile.isRead(found)) return false;
    const isOtherStatus = (column: string): boolean => {
      const value = found.after?.[column];
      return found.cells.has(column) && typeof value === 'string' && !isNumber(value);
    };
    return isInserted(found) || columns.some(isOtherStatus);
  });
}

function listMadeWrites({ mismatches }: FaultEvidence, keptRows: State): Mismatch[] {
  // A row that the request writes only after a fault, such as a record of the error, is not a part of its work.
  const extraRows = new Set(
    mismatches.filter(({ expected }) => expected === undefined).map(({ row }) => row),
  );
  return keptRows.filter((row) => !extraRows.has(row)).map((row) => toMismatch(row));
}

/** Returns undefined if the request has made all or none of the writes that no rule excuses. */
function findHalves(evidence: FaultEvidence, keptRows: State): Halves | undefined {
  const { mismatches, excuses, fault } = evidence;
  const madeWrites = listMadeWrites(evidence, keptRows);
  const missingWrites = mismatches.filter(isMissingWrite);
  // Returning here keeps the report from listing excuses that were not needed.
  if (madeWrites.length === 0 || missingWrites.length === 0) return undefined;

  const isUnexcused = (mismatch: Mismatch): boolean =>
    !excuses.tryExcuse(mismatch.table, 'unfinished', { mismatch, hasLostReply: fault === 'lose' });
  const madeWrite = madeWrites.find(isUnexcused);
  const missingWrite = missingWrites.find(isUnexcused);
  return madeWrite === undefined || missingWrite === undefined ? undefined : { madeWrite, missingWrite };
}

function reportHalves(
  { madeWrite, missingWrite }: Halves,
  severity: Anomaly['severity'],
  evidence: FaultEvidence,
): Anomaly {
  const { sentenceStart, trial, expected, mismatches } = evidence;
  const isOneTable = isSameTable(madeWrite, missingWrite);
  const made = describeWrite(madeWrite, 'made', isOneTable);
  const missed = describeWrite(missingWrite, 'missing', isOneTable);
  return {
    severity,
    kind: 'commits in parts',
    // The table depends on where the fault was injected, so a name with the table would split one bug into many.
    origin: trial.requests[0],
    sentence: `${sentenceStart} stopped halfway: it ${made}, but ${missed}`,
    remedy: USE_ONE_TRANSACTION,
    rows: showData([missingWrite, ...mismatches], expected, evidence).rows,
    table: madeWrite.table,
  };
}

/**
 * An amount must stay between its old value and its value after a success. For example, a request must not refund a
 * payment that it never took. A counter may just count the attempts, so there it is only a warning.
 */
export function judgeAmounts(evidence: FaultEvidence): Anomaly[] {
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
  const amount = wrongAmounts.find((mismatch) => isAmountWrite(mismatch, evidence));
  const shown = amount ?? wrongAmounts[0];
  const outcome = hasSucceeded(trial) ? 'reported success' : 'failed';
  return [
    {
      severity: amount === undefined ? 'warning' : 'failure',
      kind: OTHER_DATA_KIND,
      origin: shown.table,
      sentence: `${sentenceStart} ${outcome}, but ${describeFaultEffect(shown, evidence)}`,
      remedy: USE_ONE_TRANSACTION,
      ...showData([shown, ...wrongAmounts], expected, evidence),
    },
  ];
}
