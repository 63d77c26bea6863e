/** Judges a request or a job that has met a fault, against a run of that request alone without one. */
import type { Anomaly } from '../../history/external/races.ts';
import { type Fault, type Observation, describeFault, isOk } from '../observation.ts';
import { matchStatements, mayWrite } from './bookkeeping.ts';
import { type Broken, isMissing, judgeFailure, judgeSuccess } from './break.ts';
import { type Knowledge, isEmptyCache } from './comparison.ts';
import { judgeRepeated } from './repeated.ts';
import { describeMismatch, locate, showRows, toLines } from './show.ts';
import { type Mismatch, expires, listMismatches, nameTable } from './state.ts';

const REMEDIES = {
  'lost job': 'Store the job in the transaction of its request (an outbox), and retry it until it is done.',
  'stuck job': 'Give the claim a lease, and let another worker take the job when the lease has ended.',
};

/** See `Trial`. */
interface Faulted extends Observation {
  readonly unfinished: { readonly isClaimed: boolean } | undefined;
  readonly awaitsRedelivery: boolean;
}

export function judgeFault(
  trial: Faulted,
  alone: Observation,
  knowledge: Knowledge,
  fault: Fault,
): Anomaly[] {
  const { noise, bookkeeping } = knowledge;
  const [all, expected] = noise.mask([trial, alone]);
  const usual = new Set(expected.map(nameTable));
  // A process may write as it starts.
  const found = fault === 'kill' ? all.filter((row) => usual.has(nameTable(row))) : all;
  const mismatches = listMismatches(found, expected).filter(
    (one) => !isEmptyCache(one, []) && !bookkeeping.covers(one, trial.requests),
  );
  if (mismatches.length === 0) return [];
  const lead = `with ${describeFault(fault)}, ${trial.requests[0]}`;
  const isInJob = trial.sent.some(({ isCued, isLate }) => isCued && isLate);
  const broken = { trial, alone, found, expected, mismatches, lead, isInJob };
  const repeated = isInJob || fault === 'lose' ? judgeRepeated(broken, fault, noise) : [];
  if (repeated.length > 0 || trial.awaitsRedelivery) return toLines(repeated);

  const hasSucceeded = isOk(trial.outcomes[0]);
  const kept = bookkeeping.strip(found, trial.requests);
  const isOwed = (isInJob || fault === 'kill') && (hasSucceeded || kept.some((row) => !expires(row)));
  const isStuck = isInJob && trial.unfinished?.isClaimed === true;
  const lost = isOwed ? judgeLostJob(broken, fault, isStuck ? 'stuck job' : 'lost job') : [];
  if (isInJob || lost.length > 0) return toLines(lost);
  const anomalies = hasSucceeded ? judgeSuccess(broken) : judgeFailure(broken, kept);
  // A request cannot know whether a write without a reply has arrived, so it may well stop there.
  return toLines(anomalies.filter(({ severity }) => fault !== 'lose' || severity === 'failure'));
}

function judgeLostJob(broken: Broken, fault: Fault, kind: keyof typeof REMEDIES): Anomaly[] {
  const { trial, alone, found, expected, mismatches, lead } = broken;
  const job = alone.sent.filter(
    ({ isLate, footprint }) => isLate && footprint.kind !== 'read' && !footprint.hasMissed,
  );
  const arrived = trial.sent.filter(
    (one) => one.isLate && (!one.isCued || fault === 'lose') && !one.footprint.hasMissed,
  );
  const matches = matchStatements(job, arrived);
  const unsent = job.filter((_, at) => matches[at] === undefined);
  const isUncommitted = unsent.some(({ footprint }) => footprint.kind === 'commit');
  // Where a job has made its write after all, another value may only count the attempts.
  const isLost = (one: Mismatch): boolean =>
    (isMissing(one) || isUncommitted ? job : unsent).some((statement) => mayWrite(statement, one));
  const lost = mismatches.filter(
    (one) => one.expected !== undefined && !expires(one.expected) && isLost(one),
  );
  if (lost.length === 0) return [];
  const { did, instead, verb } = describeMismatch(lost[0], found, expected);
  const ending = `${isOk(trial.outcomes[0]) ? 'was accepted' : 'kept its own writes'}, but its job was never done`;
  return [
    {
      severity: 'warning',
      kind,
      origin: trial.requests[0],
      sentence: `${lead} ${ending}: it ${did}; without the fault, it ${verb}s ${instead}`,
      remedy: REMEDIES[kind],
      rows: showRows(lost, found, expected),
      ...locate(lost[0]),
    },
  ];
}
