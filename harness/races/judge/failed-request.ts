/**
 * Judges a request that has failed or was refused after a fault, for fault.ts. Such a request should have made all of
 * its writes or none of them. It may also leave other values, such as the status `failed`, but no impossible amount.
 * Both anomalies are only warnings.
 *
 * The *trial* is the run with the fault. A *mismatch* is one row that differs from a run without the fault.
 */
import type { Anomaly } from '../../history/external/races.ts';
import {
  type Mismatch,
  type State,
  isExpiringKey,
  isMissingWrite,
  toMismatch,
} from '../observation/state.ts';
import { isOutOfRange } from './amounts.ts';
import { describeMismatch } from './describe-mismatch.ts';
import { type FaultEvidence, OTHER_DATA_KIND, describeFaultEffect } from './fault-evidence.ts';
import { USE_ONE_TRANSACTION } from './remedies.ts';
import { showData } from './show-data.ts';

/** The proof that a request has stopped halfway: one write that it has made, and one write that it has not. */
interface Halves {
  readonly madeWrite: Mismatch;
  readonly missingWrite: Mismatch;
}

/** @param keptRows the rows that the trial has changed, without bookkeeping such as an access log */
export function judgeFailedRequest(evidence: FaultEvidence, keptRows: State): Anomaly[] {
  const halves = findHalves(evidence, keptRows);
  return halves === undefined ? judgeAmounts(evidence) : [reportHalves(halves, evidence)];
}

/** Returns undefined if the request has made all or none of the writes that no rule excuses. */
function findHalves({ mismatches, excuses, fault }: FaultEvidence, keptRows: State): Halves | undefined {
  // A row that the request writes only after a fault, such as a record of the error, is not a part of its work.
  const extraRows = new Set(
    mismatches.filter(({ expected }) => expected === undefined).map(({ row }) => row),
  );
  const madeWrites = keptRows.filter((row) => !extraRows.has(row)).map((row) => toMismatch(row));
  const missingWrites = mismatches.filter(isMissingWrite);
  // Returning here keeps the report from listing excuses that were not needed.
  if (madeWrites.length === 0 || missingWrites.length === 0) return undefined;

  const isUnexcused = (mismatch: Mismatch): boolean =>
    !excuses.tryExcuse(mismatch.table, 'unfinished', { mismatch, hasLostReply: fault === 'lose' });
  const madeWrite = madeWrites.find(isUnexcused);
  const missingWrite = missingWrites.find(isUnexcused);
  return madeWrite === undefined || missingWrite === undefined ? undefined : { madeWrite, missingWrite };
}

function reportHalves({ madeWrite, missingWrite }: Halves, evidence: FaultEvidence): Anomaly {
  const { sentenceStart, trial, trialState, expected, mismatches } = evidence;
  const made = describeMismatch(madeWrite, trialState, []).did;
  const missed = describeMismatch(missingWrite, trialState, expected).did;
  return {
    severity: 'warning',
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
 * payment that it never took.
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
