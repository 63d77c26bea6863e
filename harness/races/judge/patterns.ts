/**
 * Recognises the patterns of races, such as a lost update or a duplicate row, for ranking.ts. These heuristics only
 * choose the name and the remedy of a finding. comparison.ts has already decided that the data is wrong.
 *
 * They compare three kinds of runs from the same data: the *trial*, in which two requests have overlapped, the *serial
 * orders*, in which the requests ran one after the other, and each request *alone*. A *mismatch* is a row that the
 * trial has left differently than a serial order.
 */
import {
  type Mismatch,
  type Row,
  type State,
  filterByTable,
  findRow,
  hasTable,
  isDeleted,
  isExtraRow,
  isInserted,
  isSameTable,
} from '../observation/state.ts';
import { type ObservedStatement, reads, writes } from '../observation/statement.ts';
import { type Cause, type CauseKind, addFormerCauses, listWithFormerCauses } from './cause.ts';
import type { Evidence } from './evidence.ts';
import { sampleRows } from './sample-rows.ts';

/**
 * Matches a cell, in its quotes, that holds a serial number such as `7` or `INV-0007`. If two new rows share a longer
 * text, they have probably just copied the same old value.
 */
const SERIAL_NUMBER = /^"[\w/-]{0,20}\d"$/;
/** Matches a value that looks like a status, such as `open` or `in progress`. */
const STATUS_VALUE = /^[a-z][\w -]*$/i;
/** Matches `post_id` and `postId`. */
const ID_COLUMN = /id$/i;

/** The evidence, and what the serial orders show about the application's checks. */
export interface RaceEvidence extends Evidence {
  /** Whether more requests have succeeded in the trial than in some serial order. */
  readonly hasBypassedCheck: boolean;
  /** The queries of each request that is refused or fails in a serial order. */
  readonly checks: readonly ObservedStatement[];
}

/**
 * Returns a cause for each existing row that both requests use up or move to another status. Such a row need not be a
 * mismatch: a voucher that was redeemed twice looks just like a voucher that was redeemed once.
 */
export function classifyContestedRows(race: RaceEvidence): Cause[] {
  const [firstAlone, secondAlone] = race.aloneStates;
  return sampleRows(firstAlone).flatMap((row): Cause[] => {
    const counterpart = isInserted(row) ? undefined : findRow(secondAlone, row);
    if (counterpart === undefined) return [];
    if (isDeleted(row) && isDeleted(counterpart)) return [{ kind: 'used twice', row }];
    if (isDeleted(row) || isDeleted(counterpart)) return [{ kind: 'stale check', row }];
    const sharedColumns = [...row.cells.keys()].filter((column) => counterpart.cells.has(column));
    return sharedColumns.flatMap((column) => {
      const kind = classifyContestedColumn(row, counterpart, column, race);
      return kind === undefined ? [] : { kind, row, column };
    });
  });
}

/** `row` and `counterpart` are the same row, as each request alone leaves it. Both requests write the column. */
function classifyContestedColumn(
  row: Row,
  counterpart: Row,
  column: string,
  { trialState, hasBypassedCheck }: RaceEvidence,
): CauseKind | undefined {
  const oldValue = row.before?.[column];
  if (oldValue === null || typeof oldValue === 'boolean') return 'used twice';
  if (typeof oldValue === 'string' && STATUS_VALUE.test(oldValue)) return 'stale check';
  // For example, both requests have taken the last item, and each has set the stock to 0.
  const trialValue = findRow(trialState, row)?.cells.get(column);
  const isOverwritten = [row, counterpart].some(({ cells }) => cells.get(column) === trialValue);
  return hasBypassedCheck && isOverwritten ? 'lost update' : undefined;
}

/** Returns the causes that a sample of the mismatches suggests. */
export function classifyMismatches(mismatches: readonly Mismatch[], race: RaceEvidence): Cause[] {
  return absorbRenumberedRows(sampleRows(mismatches).map((mismatch) => classifyMismatch(mismatch, race)));
}

/**
 * If a row is inserted twice into a ranked list, the other rows of the list are also renumbered twice. That looks like
 * an exceeded limit, but only follows from the duplicate.
 */
function absorbRenumberedRows(causes: readonly Cause[]): Cause[] {
  const listRenumbered = ({ kind, row }: Cause): Cause[] =>
    kind === 'duplicate row'
      ? causes.filter((cause) => cause.kind === 'limit exceeded' && isSameTable(cause.row, row))
      : [];
  const renumbered = causes.flatMap(listRenumbered);
  return causes
    .filter((cause) => !renumbered.includes(cause))
    .map((cause) => addFormerCauses(cause, listRenumbered(cause)));
}

function classifyMismatch(mismatch: Mismatch, race: RaceEvidence): Cause {
  const { row, found } = mismatch;
  if (row.kind === 'call') return { kind: isExtraRow(mismatch) ? 'repeated call' : 'inconsistent data', row };
  const cause = isExtraRow(mismatch) ? classifyExtraRow(row, race) : classifyWrongValues(mismatch, race);
  const links = found === undefined ? [] : listLinksToDeletedRows(found, race);
  return links.length === 0 ? cause : classifyPossibleOrphan(mismatch, links, cause, race);
}

/** Classifies a row that the trial has inserted, and the serial order has not. */
function classifyExtraRow(row: Row, race: RaceEvidence): Cause {
  const cause = { kind: findKindOfExtraRow(row, race), row };
  if (cause.kind !== 'duplicate row') return cause;
  // An application may check a limit by listing the rows, without count(*). If the new rows also differ from each
  // other, they are not duplicates, and a unique constraint would not help.
  const hasListedRows = race.checks.some((check) => Number(check.reply.rows) > 1 && reads(check, row));
  const insertedRows = filterByTable(sampleRows(race.trialState), row).filter(isInserted);
  const haveDifferentValues = new Set(insertedRows.map(({ text }) => text)).size > 1;
  const areDifferentRequests = new Set(race.trial.requests).size > 1;
  const isOverLimit = hasListedRows && haveDifferentValues && areDifferentRequests;
  return isOverLimit ? { kind: 'limit exceeded', row, formerCauses: [cause] } : cause;
}

function findKindOfExtraRow(row: Row, race: RaceEvidence): CauseKind {
  const { trialState, aloneStates, hasBypassedCheck, checks } = race;
  const hasCountedRows = checks.some((check) => check.traits.aggregates && reads(check, row));
  if (hasBypassedCheck && hasCountedRows) return 'limit exceeded';
  // Two rows mirror each other if they have the same values in different columns, such as "A depends on B" and
  // "B depends on A". No unique constraint forbids that.
  const joinSortedValues = ({ cells }: Row): string => [...cells.values()].sort().join();
  const mirrorsRow = (candidate: Row): boolean =>
    candidate.text !== row.text && joinSortedValues(candidate) === joinSortedValues(row);
  if (filterByTable(sampleRows(trialState), row).some(mirrorsRow)) return 'write skew';
  const deletesFromTable = aloneStates.some((state) => hasTable(state.filter(isDeleted), row));
  return deletesFromTable ? 'phantom row' : 'duplicate row';
}

/** Classifies any mismatch other than an extra row. */
function classifyWrongValues(mismatch: Mismatch, race: RaceEvidence): Cause {
  const { row, found, columns } = mismatch;
  const { aloneStates, hasBypassedCheck } = race;
  const hasGeneratedKey = row.id === undefined;
  if (hasGeneratedKey)
    return { kind: repeatsSerialNumber(mismatch, race) ? 'duplicate row' : 'inconsistent data', row };
  const aloneRows = aloneStates.flatMap((state) => findRow(state, row) ?? []);
  const isWrittenByBoth = aloneRows.length >= 2;
  // An update and a deletion can break the same rule, so the name of write skew has no column.
  if (!isWrittenByBoth) return { kind: hasBypassedCheck ? 'write skew' : 'inconsistent data', row };
  if (columns.length === 0) return { kind: 'inconsistent data', row };
  const contestedColumns = columns.filter((column) => aloneRows.every(({ cells }) => cells.has(column)));
  // Each request has written different columns, although the write of either request should have stopped the other.
  if (contestedColumns.length === 0 && columns.every((column) => found?.cells.has(column)))
    return { kind: 'stale check', row, formerCauses: [{ kind: 'lost update', row }] };
  // A value that neither request leaves alone has the effects of both requests, so no update was lost.
  const hasBothEffects = contestedColumns.some((column) =>
    aloneRows.every(({ cells }) => cells.get(column) !== found?.cells.get(column)),
  );
  const kind = hasBypassedCheck && hasBothEffects ? 'limit exceeded' : 'lost update';
  // If several columns are saved together, the lost columns vary between trials. One race must still have one name.
  const column = columns.length === 1 ? contestedColumns.at(0) : undefined;
  return { kind, row, column, contestedColumns };
}

/** Whether another new row has the same number in a wrong column, as when two invoices both get `INV-0007`. */
function repeatsSerialNumber({ row, found, columns }: Mismatch, { trialState }: Evidence): boolean {
  const numberColumns = columns.filter((column) => SERIAL_NUMBER.test(row.cells.get(column) ?? ''));
  const otherNewRows = filterByTable(trialState, row).filter(
    (sibling) => sibling !== found && isInserted(sibling),
  );
  return otherNewRows.some(({ cells }) =>
    numberColumns.some((column) => cells.get(column) === row.cells.get(column)),
  );
}

/** A column whose value equals the key of a deleted row. Small ids are often equal by chance. */
interface Link {
  readonly column: string;
  readonly parent: Row;
}

/** Lists the columns in which one request has written the key of a row that only the other request deletes. */
function listLinksToDeletedRows(row: Row, { trialState, aloneStates }: Evidence): Link[] {
  const deletedRows = sampleRows(trialState).filter((parent) => isDeleted(parent) && parent.key.length === 1);
  const writerStates = aloneStates.filter((state) => !filterByTable(state, row).every(isDeleted));
  const parents = deletedRows.filter((parent) => writerStates.some((state) => !hasEqualRow(state, parent)));
  return parents.flatMap((parent) => {
    const parentKey = parent.before?.[parent.key[0]];
    const columns = [...row.cells.keys()].filter((column) => row.after?.[column] === parentKey);
    return columns.map((column) => ({ column, parent }));
  });
}

/**
 * Decides whether a row with links to deleted rows is an orphan, or the links are a coincidence.
 *
 * @param fallback the cause of the mismatch if the row is not an orphan
 */
function classifyPossibleOrphan(
  { row, columns }: Mismatch,
  links: readonly Link[],
  fallback: Cause,
  { trial, trialState, serialStates }: Evidence,
): Cause {
  const references = links.filter((link) => schemaAllowsLink(row, link)).map(({ column }) => column);
  const referenceColumn = references.find((column) => ID_COLUMN.test(column)) ?? references.at(0);
  const orphan: Cause = { kind: 'orphaned row', row, referenceColumn };
  // An old number that has gone up or down is a count and not a reference. And no serial order leaves an orphan.
  const isCount = columns.some((column) => typeof row.before?.[column] === 'number');
  const isInSerialOrder = serialStates.some((state) => hasEqualRow(state, row));
  if (isInSerialOrder || isCount) return { ...fallback, formerCauses: [orphan] };
  if (referenceColumn !== undefined) return { ...orphan, formerCauses: listWithFormerCauses(fallback) };

  // The schema rules out an orphan. But a row cannot be a duplicate either if the trial has written no second row.
  const isFalseDuplicate = fallback.kind === 'duplicate row' && filterByTable(trialState, row).length === 1;
  if (!isFalseDuplicate) return { ...fallback, formerCauses: [orphan] };
  const isMissedByDelete = trial.sent.some(
    (statement) => statement.traits.verb === 'delete' && writes(statement, row),
  );
  const kind = isMissedByDelete ? 'phantom row' : 'inconsistent data';
  return { kind, row, formerCauses: [orphan, ...listWithFormerCauses(fallback)] };
}

function schemaAllowsLink({ roles, constraints }: Row, { column, parent }: Link): boolean {
  const foreignKeys = constraints?.parents ?? {};
  // A foreign key names its table without the schema, so `payment` matches `billing.payment`.
  const isParentTable = (table: string): boolean => `.${parent.table}`.endsWith(`.${table}`);
  if (foreignKeys[column] !== undefined) return isParentTable(foreignKeys[column]);
  if (roles?.[column] === 'generated') return false;
  // If another column has a foreign key to that parent, this column is a reference only if it is named like an id.
  const hasForeignKeyToParent = Object.values(foreignKeys).some((table = '') => isParentTable(table));
  return !hasForeignKeyToParent || ID_COLUMN.test(column);
}

function hasEqualRow(state: State, row: Row): boolean {
  return state.some(({ text }) => text === row.text);
}
