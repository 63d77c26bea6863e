/** Judges a request or a job that has met a fault, against a run of that request alone without a fault. */
import type { Anomaly } from '../../history/external/races.ts';
import { type Fault, describeFault, findDisturbed, hasSucceeded } from '../observation/observation.ts';
import { type State, listMismatches, toMismatch } from '../observation/state.ts';
import type { Evidence } from './evidence.ts';
import { type FaultEvidence, judgeFailure, judgeLostJob, judgeSuccess } from './lost-writes.ts';
import { judgeRepeatedWrites } from './repeated-writes.ts';

export function judgeFault(evidence: Evidence, fault: Fault): Anomaly[] {
  const {
    trial,
    profile,
    excuses,
    found,
    aloneStates: [expected],
  } = evidence;
  const context = { trial, profile, expected, fault };
  const differences = listMismatches(found, expected).filter(
    (mismatch) => !excuses.grant(mismatch.table, 'cache', { mismatch, serialStates: [] }),
  );
  if (differences.length === 0) return [];
  const isInJob = findDisturbed(trial)?.isJob === true;
  const lead = `with ${describeFault(fault)}, ${trial.requests[0]}`;
  const faulted: FaultEvidence = { ...evidence, fault, lead, isInJob, expected, mismatches: differences };
  const repeated = isInJob || fault === 'lose' ? judgeRepeatedWrites(faulted) : [];
  if (repeated.length > 0 || trial.awaitsRedelivery) return repeated;

  const mismatches = differences.filter(
    (mismatch) => !excuses.grant(mismatch.table, 'single', { mismatch, ...context }),
  );
  if (mismatches.length === 0) return [];
  const rest = { ...faulted, mismatches };
  const listKept = (): State =>
    found.filter((row) => !excuses.grant(row.table, 'single', { mismatch: toMismatch(row), ...context }));
  const lostJob = isInJob || fault === 'kill' ? judgeLostJob(rest, listKept()) : [];
  if (isInJob || lostJob.length > 0) return lostJob;
  return hasSucceeded(trial) ? judgeSuccess(rest) : judgeFailure(rest, listKept());
}
