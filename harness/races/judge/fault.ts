/**
 * Judges a trial in which one request, or one of its jobs, has met a fault. It looks for repeated writes, then for lost
 * jobs, and then for missing writes of the request itself, and stops at the first kind that it finds.
 */
import type { Anomaly } from '../../history/external/races.ts';
import {
  type Fault,
  describeFault,
  findBreakpointStatement,
  hasSucceeded,
} from '../observation/observation.ts';
import {
  type Mismatch,
  type State,
  listMismatches,
  measureDistance,
  toMismatch,
} from '../observation/state.ts';
import type { Evidence } from './evidence.ts';
import { judgeFailedRequest, judgeLoss } from './failed-request.ts';
import type { FaultEvidence } from './fault-evidence.ts';
import { judgeLostJob } from './lost-jobs.ts';
import { judgeSuccessfulRequest } from './lost-writes.ts';
import { judgeRepeatedWrites } from './repeated-writes.ts';

export function judgeFault(generalEvidence: Evidence, fault: Fault): Anomaly[] {
  const evidence = gatherFaultEvidence(generalEvidence, fault);
  // A write can only be repeated if a job is delivered again, or if a client retries a write that has taken effect.
  const mayRepeatWrites = evidence.isInJob || fault === 'lose';
  const repeated = mayRepeatWrites ? judgeRepeatedWrites(evidence) : [];
  if (repeated.length > 0) return repeated;

  // A missing write proves nothing while the queue may still deliver the job again.
  if (evidence.trial.awaitsRedelivery) return [];
  const mismatches = evidence.mismatches.filter((mismatch) => !tryExcuse(mismatch, evidence));
  return mismatches.length === 0 ? [] : judgeMissingWrites({ ...evidence, mismatches });
}

function gatherFaultEvidence(evidence: Evidence, fault: Fault): FaultEvidence {
  const { trial, excuses, trialState, serialStates } = evidence;
  // An interrupted job is done later, so the request's other jobs may overtake it.
  const distanceTo = (state: State): number => measureDistance(listMismatches(trialState, state));
  const [expected] = serialStates.toSorted((a, b) => distanceTo(a) - distanceTo(b));
  const mismatches = listMismatches(trialState, expected).filter(
    (mismatch) => !excuses.tryExcuse(mismatch.table, 'cache', { mismatch, serialStates: [] }),
  );
  const isInJob = findBreakpointStatement(trial)?.isJob === true;
  const sentenceStart = `with ${describeFault(fault)}, ${trial.requests[0]}`;
  return { ...evidence, fault, sentenceStart, isInJob, expected, mismatches };
}

function judgeMissingWrites(evidence: FaultEvidence): Anomaly[] {
  const { trial, fault, isInJob } = evidence;
  // A process that is killed may take a job with it that it has not stored yet.
  const lostJobs = isInJob || fault === 'kill' ? judgeLostJob(evidence, listKeptRows(evidence)) : [];
  if (lostJobs.length > 0) return [...judgeLoss(evidence, listKeptRows(evidence)), ...lostJobs];
  if (isInJob) return [];
  return hasSucceeded(trial)
    ? judgeSuccessfulRequest(evidence)
    : judgeFailedRequest(evidence, listKeptRows(evidence));
}

/**
 * Returns the rows that the trial has changed, without excused rows such as those of an access log. The report then
 * lists those excuses, so call this only where the rows are needed.
 */
function listKeptRows(evidence: FaultEvidence): State {
  return evidence.trialState.filter((row) => !tryExcuse(toMismatch(row), evidence));
}

function tryExcuse(mismatch: Mismatch, { excuses, trial, profile, expected, fault }: FaultEvidence): boolean {
  return excuses.tryExcuse(mismatch.table, 'single', { mismatch, trial, profile, expected, fault });
}
