/**
 * Recognises an orphaned row: one request has written a row that refers to a parent, while the other has deleted that
 * parent. Many schemas declare no foreign keys, so a reference is first recognised by its value. Small ids are often
 * equal by chance, so the schema and the serial orders then rule out the coincidences.
 */
import { type Mismatch, type Row, type State, filterByTable, isDeleted } from '../observation/state.ts';
import { writes } from '../observation/statement.ts';
import type { Cause } from './cause.ts';
import type { Evidence } from './evidence.ts';
import { sampleRows } from './sample-rows.ts';

/** Matches `post_id` and `postId`. */
const ID_COLUMN = /id$/i;

/** A column whose value equals the key of a deleted row. */
interface Link {
  readonly column: string;
  readonly parent: Row;
}

/** Returns the cause `orphaned row` if the wrong row is an orphan, and otherwise `fallback` or a correction of it. */
export function considerOrphan(mismatch: Mismatch, fallback: Cause, evidence: Evidence): Cause {
  const { row, found, columns } = mismatch;
  const links = found === undefined ? [] : listLinksToDeletedRows(found, evidence);
  if (links.length === 0) return fallback;
  const references = links.filter((link) => schemaAllowsLink(row, link)).map(({ column }) => column);
  const referenceColumn = references.find((column) => ID_COLUMN.test(column)) ?? references.at(0);

  // An old number that has gone up or down is a count and not a reference. And no serial order leaves an orphan.
  const isCount = columns.some((column) => typeof row.before?.[column] === 'number');
  const isInSerialOrder = evidence.serialStates.some((state) => hasEqualRow(state, row));
  if (isInSerialOrder || isCount) return fallback;
  if (referenceColumn !== undefined) return { kind: 'orphaned row', row, referenceColumn };
  return classifyNonOrphan(fallback, evidence);
}

/** Names a row whose links the schema rules out. */
function classifyNonOrphan(fallback: Cause, { trial, trialState }: Evidence): Cause {
  const { row } = fallback;
  // Any extra row looks like a duplicate at first. But it is not one if the trial has written no second row there.
  const isFalseDuplicate = fallback.kind === 'duplicate row' && filterByTable(trialState, row).length === 1;
  if (!isFalseDuplicate) return fallback;
  const isMissedByDelete = trial.sent.some(
    (statement) => statement.traits.verb === 'delete' && writes(statement, row),
  );
  return { kind: isMissedByDelete ? 'phantom row' : 'inconsistent data', row };
}

/** Lists the columns in which one request has written the key of a row that only the other request deletes. */
function listLinksToDeletedRows(row: Row, { trialState, aloneStates }: Evidence): Link[] {
  // One column cannot refer to a composite key.
  const deletedRows = sampleRows(trialState).filter((parent) => isDeleted(parent) && parent.key.length === 1);
  const writesTableOfRow = (state: State): boolean =>
    filterByTable(state, row).some((written) => !isDeleted(written));
  const statesOfWriters = aloneStates.filter(writesTableOfRow);
  // If the writer of the row also deletes the parent when it runs alone, the link does not come from the race.
  const parents = deletedRows.filter((parent) =>
    statesOfWriters.some((state) => !hasEqualRow(state, parent)),
  );
  return parents.flatMap((parent) => {
    const parentKey = parent.before?.[parent.key[0]];
    const columns = [...row.cells.keys()].filter((column) => row.after?.[column] === parentKey);
    return columns.map((column) => ({ column, parent }));
  });
}

function schemaAllowsLink({ roles, constraints }: Row, { column, parent }: Link): boolean {
  const foreignKeys = constraints?.parents ?? {};
  // A foreign key names its table without the schema, so `payment` matches `billing.payment`.
  const isParentTable = (table: string): boolean => `.${parent.table}`.endsWith(`.${table}`);
  if (foreignKeys[column] !== undefined) return isParentTable(foreignKeys[column]);
  // The row's own generated id refers to nothing.
  if (roles?.[column] === 'generated') return false;
  // If another column has a foreign key to that parent, this column is a reference only if it is named like an id.
  const hasForeignKeyToParent = Object.values(foreignKeys).some(
    (table) => table !== undefined && isParentTable(table),
  );
  return !hasForeignKeyToParent || ID_COLUMN.test(column);
}

function hasEqualRow(state: State, row: Row): boolean {
  return state.some(({ text }) => text === row.text);
}
