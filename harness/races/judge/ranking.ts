/**
 * Lists the possible causes of a race between two requests, with the likeliest first.
 *
 * Wrong data spreads: a voucher that is redeemed twice also leaves two gifts and two lines in an audit log. So every
 * wrong row and every row that both requests change is a candidate, and the table that a check reads ranks first.
 */
import { type Mismatch, isExtraRow } from '../observation/state.ts';
import { reads } from '../observation/statement.ts';
import { CAUSE_KINDS, type Cause, nameCause } from './cause.ts';
import { type RaceEvidence, addChecks } from './checks.ts';
import { classifyContestedRows } from './contested-rows.ts';
import type { Evidence } from './evidence.ts';
import { blameReadBeforeIncrement } from './increments.ts';
import { classifyMismatches } from './patterns.ts';
import { dropTouchedTimestamps } from './touched-timestamps.ts';

export interface RankedCause extends Cause {
  readonly isReadByCheck: boolean;
}

/**
 * The result is empty only if there is no mismatch, and no row that both requests use up.
 *
 * @param mismatches the rows in which the overlapping requests have left other data than a serial order
 */
export function rankCauses(evidence: Evidence, mismatches: readonly Mismatch[]): RankedCause[] {
  const race = addChecks(evidence);
  const contested = mayBlameContestedRow(mismatches, race) ? classifyContestedRows(race) : [];
  const ranked = sortByLikelihood([...contested, ...classifyMismatches(mismatches, race)], race);
  return dropTouchedTimestamps(ranked, contested, evidence).map((cause) => ({
    ...blameReadBeforeIncrement(cause, evidence),
    isReadByCheck: race.checks.some((check) => reads(check, cause.row)),
  }));
}

/**
 * A row that looks right is blamed only if the requests have done more work than in a serial order. If only calls to a
 * mock are wrong, such as a second mail, the race is named after the call.
 */
function mayBlameContestedRow(mismatches: readonly Mismatch[], { hasBypassedCheck }: RaceEvidence): boolean {
  const isWorkDoneTwice = hasBypassedCheck || mismatches.some(isExtraRow);
  const areOnlyCallsWrong = mismatches.length > 0 && mismatches.every(({ row }) => row.kind === 'call');
  return isWorkDoneTwice && !areOnlyCallsWrong;
}

/** Sorts by: the deciding table, the more specific pattern, the narrower table, and last the name, to be stable. */
function sortByLikelihood(causes: readonly Cause[], { refusingChecks }: RaceEvidence): Cause[] {
  const isDecisive = ({ kind, row }: Cause): boolean => {
    // An orphan is itself the damage, whichever table the check has read.
    if (kind === 'orphaned row') return true;
    return row.kind !== 'key' && refusingChecks.some((check) => reads(check, row));
  };
  // Tables that only follow from the cause, such as comments and feeds, tend to have more columns.
  const countColumns = ({ row }: Cause): number => Object.keys(row.after ?? row.before ?? {}).length;
  return causes.toSorted(
    (a, b) =>
      Number(isDecisive(b)) - Number(isDecisive(a)) ||
      CAUSE_KINDS.indexOf(a.kind) - CAUSE_KINDS.indexOf(b.kind) ||
      countColumns(a) - countColumns(b) ||
      (nameCause(a).origin < nameCause(b).origin ? -1 : 1),
  );
}
