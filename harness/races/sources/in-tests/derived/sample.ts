/**
 * Finds out what a request's statements reveal about it: which column each of its ids refers to, which tables its
 * decisions depend on, and which rows it counts. For example, if `DELETE /teams/2/members/22` runs `DELETE FROM member
 * WHERE team_id = 2 AND user_id = 22`, another value of `member.user_id` can replace the `22`.
 */
import type { ChangeLog } from '../../../../external/change-log.ts';
import type { Columns } from '../../../../history/external/statement.ts';
import { hasUnendedBegin } from '../../../execution/transactions.ts';
import { type TableRef, hasTable, toTableKey } from '../../../observation/state.ts';
import {
  type SentStatement,
  hasWritten,
  isRead,
  listUsedTables,
  writes,
} from '../../../observation/statement.ts';
import type { RecordedRequest } from '../../record/requests.ts';
import { type Slot, listSlots } from './slots.ts';

/** The name of a column that refers to another row, such as `team_id` or `teamid`, but not `id` itself. */
const REFERENCE_COLUMN = /.id$/;

/** One statement's use of one table. */
export interface TableAccess extends TableRef {
  /** For each column, the values that the statement's conditions require, or that it inserts. */
  readonly picks: Columns;
}

/** A value by which a statement has found rows, or with which a row refers to another row. */
export interface Lookup extends TableAccess {
  readonly column: string;
  readonly value: string;
  /** Whether the request contains the value. It does not contain the id of the user, if that comes from a session. */
  readonly isInRequest: boolean;
}

/** In each set of tables, a table is given by its `toTableKey`. */
export interface Sample {
  readonly recorded: RecordedRequest;
  readonly file: string;
  readonly statementCount: number;
  /** The time from the request's first statement to its last statement. */
  readonly durationMs: number;
  readonly hasUnendedBegin: boolean;
  /** For each SQL service: the database to which the request's connection belongs. */
  readonly databasesByService: ReadonlyMap<string, string | undefined>;
  /** Statements with fewer tables come first, because a join's columns may belong to any of its tables. */
  readonly lookups: readonly Lookup[];
  /** The values in the request that a statement has looked up. They are taken for ids. */
  readonly idSlots: readonly Slot[];
  /** The accesses that have counted or listed rows before the last write, as a limit check does. Latest first. */
  readonly countingAccesses: readonly TableAccess[];
  /** The tables that the request has used before its last write, and on which that write may therefore depend. */
  readonly inputTables: ReadonlySet<string>;
  /** The tables that the request has changed. */
  readonly outputTables: ReadonlySet<string>;
  readonly insertTables: ReadonlySet<string>;
  readonly deleteTables: ReadonlySet<string>;
}

/** @param statements the request's statements, in the order in which they were sent */
export function takeSample(
  recorded: RecordedRequest,
  file: string,
  statements: readonly SentStatement[],
): Sample {
  const slots = listSlots(recorded.request);
  const sqlStatements = statements.filter(({ dataKind }) => dataKind === 'row');
  const lookups = listRequestLookups(sqlStatements, new Set(slots.map(({ value }) => value)));
  const lookedUpValues = new Set(lookups.map(({ value }) => value));
  const decidingStatements = listDecidingStatements(statements, recorded);
  const collectTablesWrittenBy = (verb: string): Set<string> => {
    const withVerb = statements.filter(({ traits }) => traits.verb === verb);
    return toTableKeys(withVerb.flatMap((statement) => listOutputTables(statement, recorded)));
  };
  return {
    recorded,
    file,
    statementCount: statements.length,
    durationMs: statements.length === 0 ? 0 : statements[statements.length - 1].atMs - statements[0].atMs,
    hasUnendedBegin: hasUnendedBegin(statements),
    databasesByService: new Map(sqlStatements.map(({ service, database }) => [service, database])),
    lookups,
    idSlots: slots.filter(({ value }) => lookedUpValues.has(value)),
    countingAccesses: decidingStatements.filter(countsRows).toReversed().flatMap(listAccesses),
    inputTables: toTableKeys(decidingStatements.flatMap(listInputTables)),
    outputTables: toTableKeys(recorded.tables),
    insertTables: collectTablesWrittenBy('insert'),
    deleteTables: collectTablesWrittenBy('delete'),
  };
}

const isInsert = ({ traits }: SentStatement): boolean => traits.verb === 'insert';
const toTableKeys = (tables: readonly TableRef[]): Set<string> => new Set(tables.map(toTableKey));

/** Leaves out the writes that the recording does not count as the request's effect, such as the touch of a session. */
function listOutputTables({ service, footprint }: SentStatement, recorded: RecordedRequest): TableRef[] {
  return footprint.writes
    .map((table) => ({ service, table }))
    .filter((table) => hasTable(recorded.tables, table));
}

/** An insert does not depend on the rows of its own table, unless it also reads that table. */
function listInputTables(statement: SentStatement): TableRef[] {
  if (!isInsert(statement)) return listUsedTables(statement);
  const { service, footprint } = statement;
  return footprint.reads.map((table) => ({ service, table }));
}

/** Returns the statements whose replies can have influenced what the request writes. Without a write, all can. */
function listDecidingStatements(
  statements: readonly SentStatement[],
  recorded: RecordedRequest,
): readonly SentStatement[] {
  const lastWriteIndex = statements.findLastIndex(
    (statement) => hasWritten(statement) && listOutputTables(statement, recorded).length > 0,
  );
  if (lastWriteIndex < 0) return statements;
  // A write such as `INSERT … SELECT` makes a decision of its own.
  const { isConditional } = statements[lastWriteIndex].footprint;
  return statements.slice(0, isConditional ? lastWriteIndex + 1 : lastWriteIndex);
}

/** An application can count rows with `count(*)`, or by reading several rows. */
function countsRows(statement: SentStatement): boolean {
  const { traits, reply } = statement;
  const hasListedRows = isRead(statement) && (reply.rows ?? 0) > 1;
  return traits.aggregates === true || hasListedRows;
}

function listAccesses(statement: SentStatement): TableAccess[] {
  return listUsedTables(statement).map((table) => ({ ...table, picks: statement.reading.picks ?? {} }));
}

function listRequestLookups(
  statements: readonly SentStatement[],
  requestValues: ReadonlySet<string>,
): Lookup[] {
  // A request that reads its new row back finds it by a new value, and has not looked up an existing id.
  const followsInsertIntoItsTable = (statement: SentStatement, index: number): boolean => {
    const earlierInserts = statements.slice(0, index).filter(isInsert);
    return earlierInserts.some((insert) => listUsedTables(statement).some((table) => writes(insert, table)));
  };
  return statements
    .filter((statement, index) => isInsert(statement) || !followsInsertIntoItsTable(statement, index))
    .toSorted((a, b) => listUsedTables(a).length - listUsedTables(b).length)
    .flatMap((statement) => listStatementLookups(statement, requestValues));
}

/**
 * A value counts if its column is a reference, or if the statement has found a row by it. A value that has found no
 * row, such as a new email address, is not an id, and must not be replaced by a value that exists.
 */
function listStatementLookups(statement: SentStatement, requestValues: ReadonlySet<string>): Lookup[] {
  const { traits, reply } = statement;
  // A `count(*)` always returns one row, whose value tells whether anything was found.
  const isEmpty = traits.aggregates === true ? reply.values?.at(0) === '0' : reply.rows === 0;
  const hasFoundRows = !isEmpty && !isInsert(statement);
  return listAccesses(statement).flatMap((access) =>
    Object.entries(access.picks).flatMap(([column, values]) => {
      if (!hasFoundRows && !REFERENCE_COLUMN.test(column)) return [];
      return values.map((value) => ({ ...access, column, value, isInRequest: requestValues.has(value) }));
    }),
  );
}

export const toColumnKey = (lookup: Lookup): string => `${toTableKey(lookup)}\n${lookup.column}`;

/** Returns the lookups of the slot's value, which tell the columns that the slot refers to. */
export function findLookups({ lookups }: Sample, slot: Slot): Lookup[] {
  return lookups.filter(({ value }) => value === slot.value);
}

/**
 * Returns the lookups of other values in the columns that the slot refers to. In a transfer between two accounts, the
 * target account is a peer of the source account. When an owner removes a member, the owner is a peer of the member.
 */
export function findPeers(sample: Sample, slot: Slot): Lookup[] {
  const columns = new Set(findLookups(sample, slot).map(toColumnKey));
  return sample.lookups.filter((lookup) => lookup.value !== slot.value && columns.has(toColumnKey(lookup)));
}

export const dependsOn = (reader: Sample, writer: Sample): boolean =>
  !reader.inputTables.isDisjointFrom(writer.outputTables);

/** Whether both requests have looked up the same value in the same column, in a table that the earlier one changed. */
export function sharesRow(later: Sample, earlier: Sample): boolean {
  const toRowKey = (lookup: Lookup): string => `${toColumnKey(lookup)}\n${lookup.value}`;
  const changedLookups = earlier.lookups.filter((lookup) => earlier.outputTables.has(toTableKey(lookup)));
  const changedRows = new Set(changedLookups.map(toRowKey));
  return later.lookups.some((lookup) => changedRows.has(toRowKey(lookup)));
}

/** Whether an undo can restore the data from before the request. It cannot get past an action such as DROP TABLE. */
export function canUndoTo({ recorded: { start } }: Sample, log: ChangeLog): boolean {
  const hasLogPosition = start.length > 0;
  return hasLogPosition && log.findBarrier(start) === undefined;
}
