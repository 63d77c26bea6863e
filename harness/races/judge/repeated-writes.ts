/** Finds the work that a retry, or a job that was delivered again, has done twice. */
import type { Anomaly } from '../../history/external/races.ts';
import type { Observation } from '../observation/observation.ts';
import { type InTable, hasTable } from '../observation/state.ts';
import { mayWrite, tookEffect } from '../observation/statement.ts';
import { goesFurther } from './conditions.ts';
import { groupContestedFirst } from './evidence.ts';
import { findExemption } from './exemptions.ts';
import type { FaultEvidence } from './lost-writes.ts';
import { describeMismatch, showData } from './show.ts';

const REMEDIES = {
  call: 'Send the same idempotency key with each attempt.',
  key: 'Use a command that is safe to repeat, or give the work an id. A driver such as ioredis retries by itself.',
  row: 'Make the work safe to repeat: give it a unique key, or check in its transaction whether it has been done.',
};

export function judgeRepeatedWrites(evidence: FaultEvidence): Anomaly[] {
  const { trial, profile, excuses, found, expected, mismatches, lead, fault, isInJob } = evidence;
  const retried = groupContestedFirst(mismatches.filter(goesFurther), evidence).filter(([table]) =>
    isRetried(table, evidence),
  );
  return retried.flatMap((candidates) => {
    const repeated = candidates.filter(
      (mismatch) => !excuses.grant(mismatch.table, 'repeatedWrite', { mismatch, trial, profile, isInJob }),
    );
    if (repeated.length === 0) return [];
    const [mismatch] = repeated;
    const { row } = mismatch;
    const { did, instead, verb } = describeMismatch(mismatch, found, expected);
    // A queue delivers a job again after a broken connection or a kill. That is its contract, so it is only a warning.
    const fails =
      fault === 'lose' && findExemption('repeatedWrite', { mismatch, trial, profile, isInJob }) === undefined;
    const isOfRetry = fault === 'lose' && (fails || !profile.queues.has(row));
    const what = isOfRetry ? 'did its work twice' : 'had its job run again';
    return {
      severity: fails ? 'failure' : 'warning',
      kind: isOfRetry ? 'repeated effect' : 'repeated job',
      origin: row.table,
      sentence: `${lead} ${what}, and ${did}; without the fault, it ${verb}s ${instead}`,
      remedy: REMEDIES[row.kind],
      ...showData(repeated, expected, evidence),
    };
  });
}

/** Whether a statement of the request alone has written to the table more often in the trial. */
function isRetried(table: InTable, { trial, alone: [alone] }: FaultEvidence): boolean {
  const groupWrites = ({ sent }: Observation): Map<string, unknown[]> =>
    Map.groupBy(
      sent.filter((statement) => mayWrite(statement, table) && tookEffect(statement)),
      ({ name }) => name,
    );
  if (!hasTable(alone.changes, table)) return false;
  const expected = groupWrites(alone);
  return [...groupWrites(trial)].some(
    ([name, { length }]) => length > (expected.get(name)?.length ?? Infinity),
  );
}
