/**
 * What the statements of a test's request tell about it: which column each of its ids names, which tables it decides
 * by, and which rows it counts. The derived pairs are made from these facts.
 */
import type { Columns } from '../../../../history/external/statement.ts';
import { hasUnendedBegin } from '../../../execution/leak-watch.ts';
import { type InTable, hasTable, nameTable } from '../../../observation/state.ts';
import {
  type SentStatement,
  hasWritten,
  isRead,
  listUsedTables,
  writes,
} from '../../../observation/statement.ts';
import type { RecordedRequest } from '../../record/requests.ts';
import { type Slot, listSlots } from './slots.ts';

/** A statement's use of one table. */
export interface Access extends InTable {
  /** All that the statement has picked its rows by. */
  readonly picks: Columns;
}

/** A value by which a statement has found rows, or with which a new row refers to another row. */
export interface Lookup extends Access {
  readonly column: string;
  readonly value: string;
  /** False if the application has the value from elsewhere, as it has the user's id from the session. */
  readonly isSent: boolean;
}

export interface Sample {
  readonly recorded: RecordedRequest;
  readonly file: string;
  /** The number of its statements. */
  readonly size: number;
  /** From its first statement to its last. */
  readonly tookMs: number;
  readonly hasUnendedBegin: boolean;
  /** By service: the database of its connection. */
  readonly databases: ReadonlyMap<string, string | undefined>;
  /** The surest come first: the columns of a join may belong to any of its tables. */
  readonly lookups: readonly Lookup[];
  /** The slots whose values it has looked up. */
  readonly ids: readonly Slot[];
  /** The statements that have counted rows or listed several, the latest first. */
  readonly counts: readonly Access[];
  /** These four have the results of `nameTable`. It has used the `inputs` before its last write. */
  readonly inputs: ReadonlySet<string>;
  readonly outputs: ReadonlySet<string>;
  readonly inserts: ReadonlySet<string>;
  readonly deletes: ReadonlySet<string>;
}

const isInsert = ({ traits }: SentStatement): boolean => traits.verb === 'insert';

export function takeSample(recorded: RecordedRequest, file: string, sent: readonly SentStatement[]): Sample {
  const slots = listSlots(recorded.request);
  const values = new Set(slots.map(({ value }) => value));
  const ofRows = sent.filter(({ dataKind }) => dataKind === 'row');
  // A request that reads its new row back has not looked for an id.
  const readsBack = (statement: SentStatement, at: number): boolean =>
    ofRows
      .slice(0, at)
      .filter(isInsert)
      .some((insert) => listUsedTables(statement).some((table) => writes(insert, table)));
  const lookups = ofRows
    .filter((statement, at) => isInsert(statement) || !readsBack(statement, at))
    .toSorted((a, b) => listUsedTables(a).length - listUsedTables(b).length)
    .flatMap((statement) => listLookups(statement, values));
  const looked = new Set(lookups.map(({ value }) => value));
  // A touch of the session is not among the request's tables.
  const isOutput = (table: InTable): boolean => hasTable(recorded.tables, table);
  const listWritten = ({ service, footprint }: SentStatement): InTable[] =>
    footprint.writes.map((table) => ({ service, table })).filter(isOutput);
  const listByVerb = (verb: string): Set<string> =>
    toNames(sent.filter(({ traits }) => traits.verb === verb).flatMap(listWritten));
  const last = sent.findLastIndex((statement) => hasWritten(statement) && listWritten(statement).length > 0);
  const deciding = last < 0 ? sent : sent.slice(0, last + Number(sent[last].footprint.isConditional));
  return {
    recorded,
    file,
    size: sent.length,
    tookMs: sent.length === 0 ? 0 : sent[sent.length - 1].atMs - sent[0].atMs,
    hasUnendedBegin: hasUnendedBegin(sent),
    databases: new Map(ofRows.map(({ service, database }) => [service, database])),
    lookups,
    ids: slots.filter(({ value }) => looked.has(value)),
    counts: deciding.filter(isCount).toReversed().flatMap(listAccesses),
    inputs: toNames(deciding.flatMap(listInputs)),
    outputs: toNames(recorded.tables),
    inserts: listByVerb('insert'),
    deletes: listByVerb('delete'),
  };
}

const toNames = (tables: readonly InTable[]): Set<string> => new Set(tables.map(nameTable));

function listInputs(statement: SentStatement): InTable[] {
  const { service, footprint } = statement;
  return isInsert(statement)
    ? footprint.reads.map((table) => ({ service, table }))
    : listUsedTables(statement);
}

function isCount(statement: SentStatement): boolean {
  const { traits, reply } = statement;
  return traits.aggregates === true || Number(isRead(statement) && reply.rows) > 1;
}

function listAccesses(statement: SentStatement): Access[] {
  return listUsedTables(statement).map((table) => ({ ...table, picks: statement.reading.picks ?? {} }));
}

/** A value that has found no row, such as a new address, must not be replaced by a value that exists. */
function listLookups(statement: SentStatement, sent: ReadonlySet<string>): Lookup[] {
  const { traits, reply } = statement;
  const hasFound = traits.aggregates === true ? reply.values?.at(0) !== '0' : reply.rows !== 0;
  return listAccesses(statement).flatMap((access) =>
    Object.entries(access.picks).flatMap(([column, values]) => {
      const isReference = /.id$/.test(column);
      const isId = isReference || (hasFound && !isInsert(statement));
      if (!isId) return [];
      return values.map((value) => ({ ...access, column, value, isSent: sent.has(value) }));
    }),
  );
}

export const nameColumn = (lookup: Lookup): string => `${nameTable(lookup)}\n${lookup.column}`;

export function findLookups({ lookups }: Sample, slot: Slot): Lookup[] {
  return lookups.filter(({ value }) => value === slot.value);
}

/** Whether the request decides by a table that the other request changes. */
export const dependsOn = (sample: Sample, other: Sample): boolean =>
  !sample.inputs.isDisjointFrom(other.outputs);

/** Whether the request has looked up a row that the earlier request has changed. */
export function sharesRow(sample: Sample, earlier: Sample): boolean {
  const identify = (lookup: Lookup): string => `${nameColumn(lookup)}\n${lookup.value}`;
  const changed = new Set(
    earlier.lookups.filter((lookup) => earlier.outputs.has(nameTable(lookup))).map(identify),
  );
  return sample.lookups.some((lookup) => changed.has(identify(lookup)));
}
