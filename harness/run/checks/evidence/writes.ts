/**
 * Turns an application's database statements into *accesses* (one statement's read or write of one table), and finds
 * the races among them. culprits.ts uses the races to explain a violated invariant, and sources.ts uses the accesses
 * for shrinking.
 *
 * Two writes have raced if one of them rests on a read that the other has made stale. For example, requests A and B
 * both read a stock of 1, A sets it to 0, and then B sets it to 0. B's write is *late*, and B's read has *missed* A's
 * write. That cannot happen if the requests run one after the other.
 *
 * The log has only statements, and not the rows that they touched. So a row is identified by the statement's `picks`:
 * the values in its WHERE clause, or the values that it inserts.
 */
import { ownField } from '../../../base/json.ts';
import { findProtocol, findReading, findReply } from '../../../databases/statements/decode.ts';
import { type InvariantReads, roleOf } from '../../../history/external/background.ts';
import {
  type Action,
  type Columns,
  type Reading,
  type Reply,
  wasBroken,
} from '../../../history/external/statement.ts';
import { type Call, type History, pairCalls } from '../../../history/operation.ts';
import { type AttributedStatement, connectionKey, groupTransactions } from './attribute.ts';

/** Who has sent a statement: one client operation, or all background work on one connection. */
interface Sender {
  /** Undefined for background work. */
  readonly call: Call | undefined;
  /** All statements of the sender, in order of time. */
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
  /** All statements of the transaction that `statement` is part of. */
  readonly transaction: readonly AttributedStatement[];
  readonly sender: Sender;
  /** When the transaction's last statement reached the database. This is the earliest possible time of the commit. */
  readonly commitNs: number;
  /** When the sender went on after the transaction. This is the latest possible time of the commit. */
  readonly doneNs: number;
}

export interface Race {
  /** The write that rests on a stale read. */
  readonly late: Access;
  /** The write that the stale read has missed. */
  readonly missed: Access;
  /** False if the read and `missed` were so close in time that the read may have seen `missed`. */
  readonly isSure: boolean;
}

/** The key in `Columns` of values whose column is unknown, as in `INSERT INTO t VALUES (1)`. */
const UNNAMED_COLUMN = '';
/** The replies after which a statement has had no effect. */
const NO_EFFECT_STATUSES: readonly Reply['status'][] = ['error', 'rolled back', 'skipped', 'unsent'];
/**
 * A worker's connection serves one job after another, and the log does not show where a job begins. So a background
 * write rests only on this many accesses before it. A larger number would blame the reads of earlier jobs.
 */
const BACKGROUND_LOOKBACK = 3;
const STARTS_WITH_NUMBER = /^-?\d/;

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
  return Object.entries(a.picks).every(([column, values]) =>
    mayShareValue(values, ownField(b.picks, column) ?? []),
  );
}

/** An empty list means that the column's value is unknown, so it may equal any value. */
function mayShareValue(a: readonly string[], b: readonly string[]): boolean {
  return a.length === 0 || b.length === 0 || a.some((value) => b.includes(value));
}

/**
 * Returns all reads, and the writes that were committed, in the order of their commits.
 *
 * @param invariantReads the services and tables that an invariant reads. If it is given, only those tables count.
 */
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
    const wentOnNs = nextStatements.get(last)?.time ?? call?.completion?.time ?? 0;
    const shared = { transaction, sender, commitNs: last.time, doneNs: Math.max(last.time, wentOnNs) };
    for (const statement of transaction)
      for (const use of listTableUses(statement, serviceReads))
        if (isRead(use) || hasCommitted) sender.accesses.push({ ...use, ...shared, statement });
  }
  return sender;
}

/**
 * Whether the transaction, or the single statement, may have taken effect. A commit whose reply was lost counts.
 *
 * @param wire the name of the database's protocol, if it is known
 */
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
  // The service is not a database. The text's first two words, such as `POST /charges`, stand for a table.
  if (wire === 'bytes')
    return [{ table: statement.text.split(' ', 2).join(' '), kind: 'insert', picks, sets, reply }];
  // A statement such as LOCK TABLE names a table, but neither reads nor writes it.
  if (kind === 'other') return [];

  const { isSql } = findProtocol(statement.text, wire);
  const [firstAction] = uses.at(0) ?? [];
  // The values that an INSERT has returned, such as a new id, also identify its row.
  const returned = isSql && firstAction === 'insert' ? reply.values : undefined;
  const rowPicks = returned
    ? { ...picks, [UNNAMED_COLUMN]: [...(ownField(picks, UNNAMED_COLUMN) ?? []), ...returned] }
    : picks;
  const shared = { picks: rowPicks, sets, reply };
  return uses.flatMap(([action, name]) => {
    if (action === 'request') return { table: name, kind: 'insert', ...shared };
    const table = isSql ? name.toLowerCase() : name;
    return tables?.includes(table) === false ? [] : { table, kind: action, ...shared };
  });
}

/** Returns the races in which one of `writes` was late, and one of `rivals` was missed. Both are in commit order. */
export function findRaces(writes: readonly Access[], rivals: readonly Access[]): Race[] {
  return writes.flatMap((late) =>
    listReadsBehind(late).flatMap((read) => findRacesOfRead(read, late, rivals)),
  );
}

function findRacesOfRead(read: Access, late: Access, rivals: readonly Access[]): Race[] {
  const readNs = read.statement.time;
  const mayCommitBetween = (rival: Access): boolean =>
    rival.doneNs > readNs && rival.commitNs <= late.commitNs;
  const concurrent = rivals.filter(
    (rival) => rival.sender !== late.sender && mayCommitBetween(rival) && mayOverlap(read, rival),
  );
  // A read that has returned the number that a rival set has seen that rival, and all rivals before it.
  const returnedNumbers = read.reply.values?.filter((value) => STARTS_WITH_NUMBER.test(value)) ?? [];
  const lastSeenIndex = concurrent.findLastIndex(
    ({ sets, commitNs }) =>
      commitNs <= read.doneNs && listColumnValues(sets).some((value) => returnedNumbers.includes(value)),
  );
  return concurrent.slice(lastSeenIndex + 1).map((missed) => {
    const hasReadOtherValue = returnedNumbers.length > 0 && countColumns(missed.sets) > 0;
    return { late, missed, isSure: hasReadOtherValue || missed.commitNs >= readNs };
  });
}

/** Returns the reads on which the write rests. A DELETE counts as a read, because it misses rows that come later. */
function listReadsBehind(write: Access): Access[] {
  const { accesses, call } = write.sender;
  const writeIndex = accesses.indexOf(write);
  const firstIndex = call === undefined ? Math.max(0, writeIndex - BACKGROUND_LOOKBACK) : 0;
  return accesses.slice(firstIndex, writeIndex).filter((read, offset) => {
    if (read.kind !== 'read' && read.kind !== 'delete') return false;
    return findNextUse(read, accesses.slice(firstIndex + offset + 1)) === write;
  });
}

/**
 * Returns the later access of the same sender that acts on the read, or supersedes it. That is the next write, lock or
 * repeated read of the same row. Without any of those, it is the next write to any row.
 */
function findNextUse(read: Access, laterAccesses: readonly Access[]): Access | undefined {
  const ofOtherStatements = laterAccesses.filter(({ statement }) => statement !== read.statement);
  const readsAgain = ({ kind, statement }: Access): boolean =>
    kind === 'lock' || statement.text === read.statement.text;
  const ofSameRow = ofOtherStatements.find(
    (access) => mayOverlap(read, access) && (isWrite(access) || readsAgain(access)),
  );
  return ofSameRow ?? ofOtherStatements.find(isWrite);
}

/** Whether the late write has overwritten an update that its request never saw. */
export function isLostUpdate({ late, missed }: Race): boolean {
  // `sets` lacks relative changes such as `n = n + 1`, which lose nothing.
  const overwrites = countColumns(late.sets) > 0;
  return overwrites && missed.kind === 'update' && mayOverlap(late, missed);
}

/**
 * Whether the work that the write belongs to went wrong: its request did not succeed, a fault broke one of its
 * statements, some of its writes were still missing at `violationNs`, or it has sent this write twice.
 */
export function isInterrupted(write: Access, violationNs: number): boolean {
  const { sender, transaction, statement } = write;
  // For background work, only the write's own transaction is known to belong to the same job.
  if (sender.call === undefined) return transaction.some(wasBroken);
  if (sender.call.completion?.type !== 'ok' || sender.statements.some(wasBroken)) return true;
  const isRepetition = (access: Access): boolean =>
    access.statement !== statement && access.statement.text === statement.text;
  return sender.accesses
    .filter(isWrite)
    .some((access) => access.commitNs > violationNs || isRepetition(access));
}
