/**
 * Turns an application's database statements into *accesses*. An access is one statement's read or write of one table.
 *
 * The log has only statements, and not the rows that they touched. So an access has two sets of values by column, which
 * come from the statement's text (databases/statements/decode.ts). For `UPDATE stock SET n = 0 WHERE id = 7`:
 *
 * - `picks` identify the rows: `{ id: ['7'] }`. An INSERT picks its row by all values that it inserts.
 * - `sets` are the new values: `{ n: ['0'] }`.
 */
import { ownField } from '../../../base/json.ts';
import { findProtocol, findReading, findReply } from '../../../databases/statements/decode.ts';
import { type InvariantReads, roleOf } from '../../../history/external/background.ts';
import type { Action, Columns, Reading, Reply } from '../../../history/external/statement.ts';
import { type Call, type History, pairCalls } from '../../../history/operation.ts';
import { type AttributedStatement, connectionKey, groupTransactions } from './attribute.ts';

/** Who has sent a statement: one client operation, or all background work on one connection. */
interface Sender {
  /** Undefined for background work. */
  readonly call: Call | undefined;
  readonly statements: readonly AttributedStatement[];
  /** The sender's reads, and its writes that were committed. */
  readonly accesses: Access[];
}

/** What a statement does to one table. A Redis key counts as a table, and a call to a mock service as an insert. */
export interface Access extends Required<Pick<Reading, 'picks' | 'sets'>> {
  readonly table: string;
  readonly kind: Exclude<Action, 'request'>;
  readonly reply: Reply;
  readonly statement: AttributedStatement;
  readonly transaction: readonly AttributedStatement[];
  readonly sender: Sender;
  /** When the transaction's last statement reached the database. This is the earliest possible time of the commit. */
  readonly commitNs: number;
  /** When the sender went on after the transaction. This is the latest possible time of the commit. */
  readonly doneNs: number;
}

/** The key in `Columns` of values whose column is unknown, as in `INSERT INTO t VALUES (1)`. */
const UNNAMED_COLUMN = '';
const NO_EFFECT_STATUSES: readonly Reply['status'][] = ['error', 'rolled back', 'skipped', 'unsent'];

const isRead = ({ kind }: Pick<Access, 'kind'>): boolean => kind === 'read' || kind === 'lock';

/** Whether the access has changed data. An UPDATE that matched no row has not. */
export const isWrite = (access: Access): boolean => !isRead(access) && access.reply.isNoOp !== true;
export const listColumnValues = (columns: Columns): string[] => Object.values(columns).flat();
export const countColumns = (columns: Columns): number => Object.keys(columns).length;

/**
 * Whether two accesses may touch the same row. They may if they use the same table, and no column has only different
 * values in the two. `WHERE id = 1` overlaps `WHERE name = 'a'`, but not `WHERE id = 2`. The order of the arguments
 * does not matter.
 */
export function mayOverlap(a: Pick<Access, 'table' | 'picks'>, b: Pick<Access, 'table' | 'picks'>): boolean {
  if (a.table !== b.table) return false;
  // If each side has one column and either lacks its name, the two are taken to be the same column. That compares
  // `WHERE id = 1` with `INSERT INTO t VALUES (2)`.
  const haveOneColumnEach = countColumns(a.picks) === 1 && countColumns(b.picks) === 1;
  const hasUnnamedColumn = [a, b].some(({ picks }) => Object.hasOwn(picks, UNNAMED_COLUMN));
  if (haveOneColumnEach && hasUnnamedColumn)
    return mayShareValue(listColumnValues(a.picks), listColumnValues(b.picks));
  const columns = Object.entries(a.picks);
  return columns.every(([column, values]) => mayShareValue(values, ownField(b.picks, column) ?? []));
}

/** An empty list means that the column's value is unknown, so it may equal any value. */
function mayShareValue(a: readonly string[], b: readonly string[]): boolean {
  return a.length === 0 || b.length === 0 || a.some((value) => b.includes(value));
}

/** All reads and committed writes, in the order of their commits. With `invariantReads`, only those tables count. */
export function listAccesses(
  statements: readonly AttributedStatement[],
  history: History,
  invariantReads?: InvariantReads,
): Access[] {
  const callsByIndex = new Map(pairCalls(history).map((call) => [call.invoke.index, call]));
  const groups = Map.groupBy(statements, (statement) => statement.operation ?? connectionKey(statement));
  const accesses = [...groups.values()].flatMap((senderStatements) => {
    const [{ operation }] = senderStatements;
    const call = operation === undefined ? undefined : callsByIndex.get(operation);
    return createSender(call, senderStatements, invariantReads).accesses;
  });
  return accesses.sort((a, b) => a.commitNs - b.commitNs);
}

/** Each access points back to its sender, so the list of accesses is filled afterwards. */
function createSender(
  call: Call | undefined,
  statements: readonly AttributedStatement[],
  invariantReads: InvariantReads | undefined,
): Sender {
  const sender: Sender = { call, statements, accesses: [] };
  const nextStatements = new Map(statements.map((statement, index) => [statement, statements.at(index + 1)]));
  for (const transaction of groupTransactions(statements)) {
    const last = transaction[transaction.length - 1];
    const service = roleOf(last.to);
    if (invariantReads !== undefined && !Object.hasOwn(invariantReads, service)) continue;
    const serviceReads = invariantReads?.[service];
    const hasCommitted = isCommitted(transaction, serviceReads?.wire);
    // The sender has gone on with its next statement, or else with its response to the client. Without either,
    // `doneNs` is the time of the commit, or the start of the test for a commit during the setup.
    const wentOnNs = nextStatements.get(last)?.time ?? call?.completion?.time ?? 0;
    const shared = { transaction, sender, commitNs: last.time, doneNs: Math.max(last.time, wentOnNs) };
    for (const statement of transaction)
      for (const use of listTableUses(statement, serviceReads))
        if (isRead(use) || hasCommitted) sender.accesses.push({ ...use, ...shared, statement });
  }
  return sender;
}

/** Whether the transaction, or the single statement, may have taken effect. A commit whose reply was lost counts. */
function isCommitted(transaction: readonly AttributedStatement[], wire: string | undefined): boolean {
  // `control` is set for a text with several statements, such as `UPDATE …; COMMIT`.
  const findControl = (statement: AttributedStatement): Reading['kind'] => {
    const { control, kind } = findReading(statement, wire);
    return control ?? kind;
  };
  const last = transaction[transaction.length - 1];
  const lacksCommit = findControl(transaction[0]) === 'begin' && findControl(last) !== 'commit';
  return !lacksCommit && !NO_EFFECT_STATUSES.includes(findReply(last, wire).status);
}

/** Returns what the statement does to each of its tables. If `tables` is given, other tables are left out. */
function listTableUses(
  statement: AttributedStatement,
  { wire, tables }: Partial<InvariantReads[string]> = {},
): Pick<Access, 'table' | 'kind' | 'picks' | 'sets' | 'reply'>[] {
  const { kind, tables: uses = [], picks = {}, sets = {} } = findReading(statement, wire);
  const reply = findReply(statement, wire);
  if (NO_EFFECT_STATUSES.includes(reply.status)) return [];
  // A service with the protocol `bytes` is not a database. The text's first two words, such as `POST /charges`, stand
  // for a table.
  if (wire === 'bytes')
    return [{ table: statement.text.split(' ', 2).join(' '), kind: 'insert', picks, sets, reply }];
  // A statement such as LOCK TABLE names a table, but neither reads nor writes it.
  if (kind === 'other') return [];

  const { isSql } = findProtocol(statement.text, wire);
  const [firstAction] = uses.at(0) ?? [];
  // The values that an INSERT has returned, such as a new id, also identify its row.
  const returned = isSql && firstAction === 'insert' ? reply.values : undefined;
  const unnamedValues = ownField(picks, UNNAMED_COLUMN) ?? [];
  const rowPicks = returned ? { ...picks, [UNNAMED_COLUMN]: [...unnamedValues, ...returned] } : picks;
  const shared = { picks: rowPicks, sets, reply };
  return uses.flatMap(([action, name]) => {
    // A `request` is a call to an HTTP service.
    if (action === 'request') return { table: name, kind: 'insert', ...shared };
    const table = isSql ? name.toLowerCase() : name;
    const isLeftOut = tables !== undefined && !tables.includes(table);
    return isLeftOut ? [] : { table, kind: action, ...shared };
  });
}
