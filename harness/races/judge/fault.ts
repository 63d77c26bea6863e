/**
 * Judges a *trial* in which one request, or a background job of that request, has met a fault: a broken connection, a
 * lost reply or a killed process. The data is compared with a run of the same request without the fault.
 *
 * This file decides which question fits the trial. It first looks for work that was done twice (repeated-writes.ts),
 * then for a job that was never done, and last for missing writes of the request itself (both in lost-writes.ts).
 */
import type { Anomaly } from '../../history/external/races.ts';
import {
  type Fault,
  describeFault,
  findBreakpointStatement,
  hasSucceeded,
} from '../observation/observation.ts';
import { type Mismatch, type State, listMismatches, toMismatch } from '../observation/state.ts';
import type { Evidence } from './evidence.ts';
import type { FaultEvidence } from './fault-evidence.ts';
import { judgeFailedRequest, judgeLostJob, judgeSuccessfulRequest } from './lost-writes.ts';
import { judgeRepeatedWrites } from './repeated-writes.ts';

export function judgeFault(evidence: Evidence, fault: Fault): Anomaly[] {
  const { trial, profile, excuses, trialState, aloneStates } = evidence;
  const [expected] = aloneStates;
  const differences = listMismatches(trialState, expected).filter(
    (mismatch) => !excuses.tryExcuse(mismatch.table, 'cache', { mismatch, serialStates: [] }),
  );
  if (differences.length === 0) return [];
  const isInJob = findBreakpointStatement(trial)?.isJob === true;
  const sentenceStart = `with ${describeFault(fault)}, ${trial.requests[0]}`;
  const faultFacts = { ...evidence, fault, sentenceStart, isInJob, expected };

  // A write can only be repeated if a job is delivered again, or if a client retries a write that has taken effect.
  const mayRepeatWrites = isInJob || fault === 'lose';
  const repeated = mayRepeatWrites ? judgeRepeatedWrites({ ...faultFacts, mismatches: differences }) : [];
  if (repeated.length > 0) return repeated;
  // A missing write proves nothing while the queue may still deliver the job again.
  if (trial.awaitsRedelivery) return [];

  const isExcused = (mismatch: Mismatch): boolean =>
    excuses.tryExcuse(mismatch.table, 'single', { mismatch, trial, profile, expected, fault });
  const mismatches = differences.filter((mismatch) => !isExcused(mismatch));
  if (mismatches.length === 0) return [];
  const faultEvidence: FaultEvidence = { ...faultFacts, mismatches };
  // This is called only where it is needed, because it adds the excused tables to the report.
  const listKeptRows = (): State => trialState.filter((row) => !isExcused(toMismatch(row)));

  if (isInJob) return judgeLostJob(faultEvidence, listKeptRows());
  const lostJobs = fault === 'kill' ? judgeLostJob(faultEvidence, listKeptRows()) : [];
  if (lostJobs.length > 0) return lostJobs;
  return hasSucceeded(trial)
    ? judgeSuccessfulRequest(faultEvidence)
    : judgeFailedRequest(faultEvidence, listKeptRows());
}
