/**
 * Finds a job that was never done after a fault. Once a request is accepted, or has left lasting data, its job must
 * run. The job is `stuck` if a worker has claimed it and never gives it back, and otherwise `lost`.
 */
import type { Anomaly } from '../../history/external/races.ts';
import { type Observation, hasSucceeded } from '../observation/observation.ts';
import { type Mismatch, type State, isExpiringKey, isMissingWrite } from '../observation/state.ts';
import {
  type ObservedStatement,
  isCommit,
  isNoOp,
  isRead,
  matchStatements,
  mayWrite,
} from '../observation/statement.ts';
import { type FaultEvidence, describeFaultEffect } from './fault-evidence.ts';
import { showData } from './show-data.ts';

const JOB_REMEDIES = {
  'lost job': 'Store the job in the transaction of its request (an outbox), and retry it until it is done.',
  'stuck job': 'Take each job with a lease, and let another worker take the job when the lease has ended.',
};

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

function listLostJobWrites(evidence: FaultEvidence): Mismatch[] {
  const jobWrites = listJobStatements(evidence.alone[0]).filter((statement) => !isRead(statement));
  const uncommittedWrites = listUncommitted(jobWrites, evidence);
  return evidence.mismatches.filter((mismatch) => {
    const isAdditionalWrite = mismatch.expected === undefined;
    if (isAdditionalWrite) return false;
    // A row with other values counts only if the job's write was not committed. Otherwise it may just count attempts.
    const relevantWrites = isMissingWrite(mismatch) ? jobWrites : uncommittedWrites;
    return relevantWrites.some((statement) => mayWrite(statement, mismatch));
  });
}

/** @param jobWrites the writes and commits that the job sends when there is no fault */
function listUncommitted(
  jobWrites: readonly ObservedStatement[],
  { trial, fault }: FaultEvidence,
): readonly ObservedStatement[] {
  // The statement with the fault has reached the database only if the fault was a lost reply.
  const arrived = listJobStatements(trial).filter(
    ({ isAtBreakpoint }) => fault === 'lose' || !isAtBreakpoint,
  );
  const counterparts = matchStatements(jobWrites, arrived);
  const unsent = jobWrites.filter((_, index) => counterparts[index] === undefined);
  // Without their COMMIT, the writes that did arrive are rolled back too.
  return unsent.some(isCommit) ? jobWrites : unsent;
}

function listJobStatements({ sent }: Observation): ObservedStatement[] {
  return sent.filter((statement) => statement.isJob && !isNoOp(statement));
}
