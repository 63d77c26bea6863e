/**
 * Lists the possible causes of a race between two requests, with the likeliest cause first. A finding is named after
 * that cause.
 *
 * Wrong data spreads: a voucher that is redeemed twice also leaves two gifts and two lines in an audit log. So every
 * wrong row yields a candidate (patterns.ts), and the table on which the requests have based their decision ranks
 * first. The *serial orders*, in which the requests run one after the other, show that table: a request that is refused
 * there has just read it.
 */
import { equal } from '../../base/json.ts';
import { type Observation, isOk, listStatements } from '../observation/observation.ts';
import { type Mismatch, isExtraRow, isSameTable } from '../observation/state.ts';
import {
  type ObservedStatement,
  isRead,
  listUsedTables,
  mayRead,
  reads,
  writes,
} from '../observation/statement.ts';
import { hasMask } from '../observation/words.ts';
import { CAUSE_KINDS, type Cause, addFormerCauses, listWithFormerCauses, nameCause } from './cause.ts';
import type { Evidence } from './evidence.ts';
import { classifyContestedRows, classifyMismatches } from './patterns.ts';
import { findLastChangedRead, findStaleRead } from './stale-read.ts';

/**
 * The result is empty only if there is no mismatch, and no row that both requests use up.
 *
 * @param mismatches the rows in which the overlapping requests have left other data than a serial order
 */
export function rankCauses(evidence: Evidence, mismatches: readonly Mismatch[]): Cause[] {
  const { trial, serialRuns } = evidence;
  const checksByRefusal = serialRuns.flatMap(listQueriesOfRefusedRequests);
  const hasBypassedCheck = serialRuns.some((run) => countSuccesses(run) < countSuccesses(trial));
  const race = { ...evidence, hasBypassedCheck, checks: checksByRefusal.flat() };

  const isWorkDoneTwice = hasBypassedCheck || mismatches.some(isExtraRow);
  const areOnlyCallsWrong = mismatches.length > 0 && mismatches.every(({ row }) => row.kind === 'call');
  const contested = isWorkDoneTwice && !areOnlyCallsWrong ? classifyContestedRows(race) : [];
  const candidates = [...contested, ...classifyMismatches(mismatches, race)];
  // A request stops at the check that refuses it, so that check is its last query.
  const refusingChecks = checksByRefusal.flatMap((checks) => checks.slice(-1));
  const ranked = sortByLikelihood(candidates, refusingChecks);
  return dropTouchedTimestamps(ranked, contested, evidence).map((cause) => ({
    ...blameReadBeforeIncrement(cause, evidence),
    isReadBeforeRefusal: race.checks.some((check) => reads(check, cause.row)),
  }));
}

const countSuccesses = ({ outcomes }: Observation): number => outcomes.filter(isOk).length;

/** Returns one list of queries for each request of the run that was refused or has failed. */
function listQueriesOfRefusedRequests(run: Observation): ObservedStatement[][] {
  const isQuery = ({ footprint }: ObservedStatement): boolean => footprint.reads.length > 0;
  return run.outcomes.flatMap((outcome, position) =>
    isOk(outcome) ? [] : [listStatements(run, position).filter(isQuery)],
  );
}

function sortByLikelihood(causes: readonly Cause[], refusingChecks: readonly ObservedStatement[]): Cause[] {
  const isDecisive = ({ kind, row }: Cause): boolean => {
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

/**
 * Both requests may set a timestamp that was null. That can mean that a voucher was used twice (`used_at`), or only
 * that the row was touched (`updated_at`). So such a cause is dropped, unless the requests check that column, or
 * nothing else explains the race. Other columns with *noise*, whose values differ in each run, are treated alike.
 *
 * @param contested the causes in `ranked` that come from rows that both requests write
 */
function dropTouchedTimestamps(
  ranked: readonly Cause[],
  contested: readonly Cause[],
  evidence: Evidence,
): readonly Cause[] {
  const noisy = contested.filter(({ row, column = '' }) => hasMask(row.cells.get(column) ?? ''));
  if (noisy.length === 0) return ranked;
  const queries = evidence.trial.sent.filter(isRead);
  const isColumnChecked = ({ row, column = '' }: Cause): boolean =>
    queries.some((query) => reads(query, row) && query.traits.operands?.includes(column.toLowerCase()));
  const unchecked = noisy.filter((cause) => !isColumnChecked(cause));

  const staleRead = findStaleRead(evidence);
  const strongerCauses = ranked.filter((cause) => !unchecked.includes(cause));
  const hasBetterExplanation = ({ row }: Cause): boolean => {
    if (staleRead !== undefined && !mayRead(staleRead, row)) return true;
    return strongerCauses.some((cause) => isSameTable(cause.row, row) && cause.row.id === row.id);
  };
  const dropped = unchecked.filter(hasBetterExplanation);
  const kept = ranked.filter((cause) => !dropped.includes(cause));
  if (kept.length === 0) return ranked;

  // A known failure may have the name of a dropped cause, so the cause that replaces it inherits that name.
  const findReplacement = (droppedCause: Cause): Cause | undefined =>
    droppedCause === ranked[0] ? kept[0] : kept.find(({ row }) => isSameTable(row, droppedCause.row));
  return kept.map((cause) => {
    const inherited = dropped.filter((droppedCause) => findReplacement(droppedCause) === cause);
    // Nothing tells `used_at` from `updated_at` if a request sets both, so the name then has no column.
    const isAmbiguous =
      unchecked.includes(cause) && unchecked.filter(({ row }) => row === cause.row).length > 1;
    if (!isAmbiguous) return addFormerCauses(cause, inherited);
    return { ...cause, column: undefined, formerCauses: [...listWithFormerCauses(cause), ...inherited] };
  });
}

/**
 * An atomic `SET n = n + 500` cannot lose an update. If its result is wrong, the cause is the outdated read that has
 * allowed the increment. Any other cause is returned unchanged.
 */
function blameReadBeforeIncrement(cause: Cause, evidence: Evidence): Cause {
  if (!isOnlyIncremented(cause, evidence.trial)) return cause;
  const blamed = blameRead(cause, findStaleRead(evidence, cause.row));
  const formerlyBlamed = blameRead(cause, findLastChangedRead(evidence));
  return equal(nameCause(blamed), nameCause(formerlyBlamed))
    ? blamed
    : addFormerCauses(blamed, [formerlyBlamed]);
}

/** Whether the cause has contested columns, and the requests change all of them by atomic increments only. */
function isOnlyIncremented({ row, contestedColumns = [] }: Cause, trial: Observation): boolean {
  const writers = trial.sent.filter((statement) => writes(statement, row));
  const incremented = writers.flatMap(({ traits }) => traits.increments ?? []);
  // A Redis command sets a column without a name. The change log calls that column `value`.
  const overwritten = writers.flatMap(({ reading }) =>
    Object.keys(reading.sets ?? {}).map((column) => column || 'value'),
  );
  const isAtomic = (column: string): boolean => incremented.includes(column) && !overwritten.includes(column);
  return contestedColumns.length > 0 && contestedColumns.every((column) => isAtomic(column.toLowerCase()));
}

/** Renames the cause after the outdated read. `staleRead` is undefined if no such read was found. */
function blameRead(cause: Cause, staleRead: ObservedStatement | undefined): Cause {
  const { row, column } = cause;
  const formerCauses = listWithFormerCauses(cause);
  const readsWrongTable = staleRead !== undefined && reads(staleRead, row);
  const staleTable = staleRead === undefined || readsWrongTable ? undefined : listUsedTables(staleRead).at(0);
  if (staleTable !== undefined) return { kind: 'stale check', row, column, staleTable, formerCauses };
  if (cause.kind === 'limit exceeded') return cause;
  return { kind: readsWrongTable ? 'stale check' : 'inconsistent data', row, column, formerCauses };
}
