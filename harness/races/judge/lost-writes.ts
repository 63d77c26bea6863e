/** Finds the writes that a fault has cost a request or its job (fault.ts). */
import type { Anomaly } from '../../history/external/races.ts';
import { type Fault, type Observation, findDisturbed, hasSucceeded } from '../observation/observation.ts';
import { type Mismatch, type Row, type State, expires, isMissing, toMismatch } from '../observation/state.ts';
import { isCommit, isNoOp, isRead, matchStatements, mayWrite } from '../observation/statement.ts';
import { isOutOfRange } from './conditions.ts';
import { type Evidence, groupContestedFirst } from './evidence.ts';
import { findExemption } from './exemptions.ts';
import { ONE_TRANSACTION } from './remedies.ts';
import { describeMismatch, showData } from './show.ts';

const OTHER_DATA = 'other data after an error';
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

export interface FaultEvidence extends Evidence {
  readonly fault: Fault;
  /** How its sentences begin: `with a broken connection, pay`. */
  readonly lead: string;
  /** Whether the fault has met a job, and not the request itself. */
  readonly isInJob: boolean;
  readonly expected: State;
  readonly mismatches: readonly Mismatch[];
}

/** For a request that has reported success. */
export function judgeSuccess(evidence: FaultEvidence): Anomaly[] {
  const { trial, profile, excuses, found, expected, mismatches, lead, fault } = evidence;
  const [alone] = evidence.alone;
  const broken = findDisturbed(trial);
  const count = ({ sent }: Observation): number =>
    sent.filter(({ template }) => template === broken?.template).length;
  // After a retry, another value may only count the attempts.
  const isRetried = count(trial) > count(alone);
  const hasOldValue = ({ service, columns }: Mismatch): boolean =>
    !isRetried && service === broken?.service && columns.length > 0;
  const candidates = mismatches.filter((mismatch) => isMissing(mismatch) || hasOldValue(mismatch));
  const lost = groupContestedFirst(candidates, evidence).filter(
    ([mismatch]) =>
      findExemption('lostWrite', { mismatch, trial, profile, alone, expected, mismatches }) === undefined,
  );
  const report = (shown: readonly Mismatch[], severity: Anomaly['severity']): Anomaly => {
    const { did, instead, verb } = describeMismatch(shown[0], found, expected);
    const { table, row } = shown[0];
    return {
      severity,
      kind: severity === 'warning' ? OTHER_DATA : 'lost write',
      origin: table,
      sentence: `${lead} reported success, but ${did}; without the fault, it ${verb}s ${instead}`,
      remedy: WRITE_REMEDIES[row.kind](`\`${table}\``),
      ...showData(shown, expected, evidence),
      formerNames: severity === 'warning' || isMissing(shown[0]) ? [] : [{ kind: OTHER_DATA, origin: table }],
    };
  };
  if (lost.length > 0)
    return lost.map((ofTable, at) => report(at === 0 ? [ofTable[0], ...mismatches] : ofTable, 'failure'));
  const isRecovery = (mismatch: Mismatch): boolean =>
    excuses.grant(mismatch.table, 'recovered', { mismatch });
  const other = fault === 'lose' ? mismatches.filter((mismatch) => !isRecovery(mismatch)) : mismatches;
  return other.length === 0 ? [] : [report([other.find(isMissing) ?? other[0], ...mismatches], 'warning')];
}

/** @param kept what the request has left, without its bookkeeping */
export function judgeFailure(evidence: FaultEvidence, kept: State): Anomaly[] {
  const { lead, trial, found, expected, mismatches } = evidence;
  // What a request leaves beside its data, such as a record of the error, is not a part of it.
  const extra = new Set(
    mismatches.flatMap((mismatch) => (mismatch.expected === undefined ? mismatch.row : [])),
  );
  const parts = kept.filter((row) => !extra.has(row)).map((row) => toMismatch(row));
  const missing = mismatches.filter(isMissing);
  if (parts.length === 0 || missing.length === 0) return judgeAmounts(evidence);
  const [part, lost] = [parts, missing].map((candidates) =>
    candidates.find((mismatch) => !isExcused(mismatch, evidence)),
  );
  if (part === undefined || lost === undefined) return judgeAmounts(evidence);
  const { did } = describeMismatch(part, found, []);
  return [
    {
      severity: 'warning',
      kind: 'commits in parts',
      // The tables would give each of its statements a name of its own.
      origin: trial.requests[0],
      sentence: `${lead} stopped halfway: it ${did}, but ${describeMismatch(lost, found, expected).did}`,
      remedy: ONE_TRANSACTION,
      rows: showData([lost, ...mismatches], expected, evidence).rows,
      table: part.table,
    },
  ];
}

/** A failed request may leave another status, but an amount must lie between its old value and its new value. */
function judgeAmounts(evidence: FaultEvidence): Anomaly[] {
  const { lead, trial, found, expected, mismatches } = evidence;
  const amounts = trial.sent.flatMap(({ traits }) => traits.increments ?? []);
  const wrong = mismatches
    .filter(({ row }) => !expires(row))
    .flatMap((mismatch) => {
      const columns = mismatch.columns.filter(
        (column) => amounts.includes(column.toLowerCase()) && isOutOfRange(mismatch, column),
      );
      return columns.length === 0 ? [] : { ...mismatch, columns };
    });
  if (wrong.length === 0) return [];
  const { did, instead, verb } = describeMismatch(wrong[0], found, expected);
  return [
    {
      severity: 'warning',
      kind: OTHER_DATA,
      origin: wrong[0].table,
      sentence: `${lead} failed, but ${did}; without the fault, it ${verb}s ${instead}`,
      remedy: ONE_TRANSACTION,
      ...showData(wrong, expected, evidence),
    },
  ];
}

function isExcused(mismatch: Mismatch, { excuses, fault }: FaultEvidence): boolean {
  return excuses.grant(mismatch.table, 'unfinished', { mismatch, hasLostReply: fault === 'lose' });
}

/** @param kept as for `judgeFailure` */
export function judgeLostJob(evidence: FaultEvidence, kept: State): Anomaly[] {
  const { trial, alone, found, expected, mismatches, lead, fault, isInJob, excuses } = evidence;
  const isOwed = hasSucceeded(trial) || !kept.every(expires);
  if (!isOwed) return [];
  const [ofJob, resent] = [alone[0], trial].map(({ sent }) =>
    sent.filter((statement) => statement.isJob && !isNoOp(statement)),
  );
  const job = ofJob.filter((statement) => !isRead(statement));
  const counterparts = matchStatements(
    job,
    fault === 'lose' ? resent : resent.filter(({ isAtBreakpoint }) => !isAtBreakpoint),
  );
  const unsent = job.filter((_, at) => counterparts[at] === undefined);
  const uncommitted = unsent.some(isCommit) ? job : unsent;
  // Where a job has made its write after all, another value may only count the attempts.
  const isLost = (mismatch: Mismatch): boolean =>
    (isMissing(mismatch) ? job : uncommitted).some((statement) => mayWrite(statement, mismatch));
  const lost = mismatches
    .filter((mismatch) => mismatch.expected !== undefined && isLost(mismatch))
    .filter((mismatch) => !excuses.grant(mismatch.table, 'unfinished', { mismatch, hasLostReply: false }));
  if (lost.length === 0) return [];
  const kind = isInJob && trial.hasClaimedJob ? 'stuck job' : 'lost job';
  const { did, instead, verb } = describeMismatch(lost[0], found, expected);
  const ending = `${hasSucceeded(trial) ? 'was accepted' : 'kept its own writes'}, but its job was never done`;
  return [
    {
      severity: 'warning',
      kind,
      origin: trial.requests[0],
      sentence: `${lead} ${ending}: it ${did}; without the fault, it ${verb}s ${instead}`,
      remedy: JOB_REMEDIES[kind],
      ...showData(lost, expected, evidence),
    },
  ];
}
