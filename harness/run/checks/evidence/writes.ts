/**
 * The committed writes to an invariant's tables, and the races among them. Two writes have raced if one of them rests
 * on a read that the other has made stale. No serial order of their requests has that.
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
import { type AttributedStatement, groupTransactions } from './attribute.ts';

/** A request, or else the other work on one connection. */
interface Sender {
  readonly call: Call | undefined;
  readonly statements: readonly AttributedStatement[];
  /** Its reads of the invariant's tables, and its writes to them that were committed. */
  readonly accesses: Access[];
}

/** What a statement does to one table. A call to a mock inserts a row. */
export interface Access extends Required<Pick<Reading, 'picks' | 'sets'>> {
  readonly table: string;
  readonly kind: Exclude<Action, 'request'>;
  readonly reply: Reply;
  readonly statement: AttributedStatement;
  readonly transaction: readonly AttributedStatement[];
  readonly sender: Sender;
  /** When its transaction's last statement reached the database. */
  readonly commitNs: number;
  /** When the sender went on after that. A real server commits at some moment between the two. */
  readonly doneNs: number;
}

export interface Race {
  /** The write that rests on a stale read. */
  readonly late: Access;
  /** The write that this read has missed. */
  readonly missed: Access;
  /** False if the two were so close that the read may have seen that write. */
  readonly isSure: boolean;
}

const UNDONE: readonly Reply['status'][] = ['error', 'rolled back', 'skipped', 'unsent'];
const isRead = ({ kind }: Pick<Access, 'kind'>): boolean => kind === 'read' || kind === 'lock';

export const isWrite = (access: Access): boolean => !isRead(access) && access.reply.isNoOp !== true;
export const listAll = (columns: Columns): string[] => Object.values(columns).flat();
export const countColumns = (columns: Columns): number => Object.keys(columns).length;

/** Whether the two may mean the same row: they do not give different values to one column. */
export function mayOverlap(a: Access, b: Access): boolean {
  const agrees = ([column, values]: [string, readonly string[]]): boolean => {
    const hasNoNames = countColumns(a.picks) === 1 && countColumns(b.picks) === 1;
    const others = ownField(b.picks, column) ?? (hasNoNames ? ownField(b.picks, '') : undefined) ?? [];
    return others.length === 0 || values.length === 0 || values.some((value) => others.includes(value));
  };
  return a.table === b.table && Object.entries(a.picks).every(agrees);
}

/** Without `tables`, all tables count. */
function listTableUses(
  statement: AttributedStatement,
  { wire, tables }: Partial<InvariantReads[string]> = {},
): Pick<Access, 'table' | 'kind' | 'picks' | 'sets' | 'reply'>[] {
  const { kind, tables: uses = [], picks = {}, sets = {} } = findReading(statement, wire);
  const reply = findReply(statement, wire);
  if (UNDONE.includes(reply.status)) return [];
  if (wire === 'bytes')
    return [{ table: statement.text.split(' ', 2).join(' '), kind: 'insert', picks, sets, reply }];
  // LOCK TABLE reads nothing.
  if (kind === 'other') return [];
  const { isSql } = findProtocol(statement.text, wire);
  // What RETURNING gave, such as a new id.
  const returned = isSql && uses.at(0)?.[0] === 'insert' ? reply.values : undefined;
  const values = {
    picks: returned ? { ...picks, '': [...(ownField(picks, '') ?? []), ...returned] } : picks,
    sets,
    reply,
  };
  return uses.flatMap(([action, name]) => {
    if (action === 'request') return { table: name, kind: 'insert', ...values };
    const table = isSql ? name.toLowerCase() : name;
    return tables?.includes(table) === false ? [] : { table, kind: action, ...values };
  });
}

/** In the order of their commits. Without `reads`, all tables count. */
export function listAccesses(
  statements: readonly AttributedStatement[],
  history: History,
  reads?: InvariantReads,
): Access[] {
  const calls = new Map(pairCalls(history).map((call) => [call.invoke.index, call]));
  const bySender = Map.groupBy(statements, (one) => one.operation ?? `${one.to} ${one.connection}`);
  const all = [...bySender].flatMap(([id, own]) => {
    const sender: Sender = { call: calls.get(Number(id)), statements: own, accesses: [] };
    const followers = new Map(own.map((statement, at) => [statement, own.at(at + 1)]));
    for (const transaction of groupTransactions(own)) {
      const last = transaction[transaction.length - 1];
      const service = roleOf(last.to);
      if (reads !== undefined && !Object.hasOwn(reads, service)) continue;
      const [begun, ended] = [transaction[0], last].map((one) => findReading(one, reads?.[service].wire));
      const isOpen = (begun.control ?? begun.kind) === 'begin' && (ended.control ?? ended.kind) !== 'commit';
      const isUndone = isOpen || UNDONE.includes(findReply(last, reads?.[service].wire).status);
      const doneNs = Math.max(last.time, followers.get(last)?.time ?? sender.call?.completion?.time ?? 0);
      const about = { transaction, sender, commitNs: last.time, doneNs };
      for (const statement of transaction)
        for (const use of listTableUses(statement, reads?.[service]))
          if (isRead(use) || !isUndone) sender.accesses.push({ ...use, ...about, statement });
    }
    return sender.accesses;
  });
  return all.sort((a, b) => a.commitNs - b.commitNs);
}

/** The races that these writes have lost against any of `all`. */
export function findRaces(writes: readonly Access[], all: readonly Access[]): Race[] {
  return writes.flatMap((late) =>
    listPremises(late).flatMap((read) => {
      const { time } = read.statement;
      const rivals = all.filter(
        (one) =>
          one.sender !== late.sender &&
          one.doneNs > time &&
          one.commitNs <= late.commitNs &&
          mayOverlap(read, one),
      );
      // A read that has returned the value of a write has come after it, whatever the times say.
      const returned = read.reply.values?.filter((value) => /^-?\d/.test(value)) ?? [];
      const seen = rivals.findLastIndex(
        ({ sets, commitNs }) =>
          commitNs <= read.doneNs && listAll(sets).some((value) => returned.includes(value)),
      );
      return rivals.slice(seen + 1).map((missed) => {
        const hasOtherValue = returned.length > 0 && countColumns(missed.sets) > 0;
        return { late, missed, isSure: hasOtherValue || missed.commitNs >= time };
      });
    }),
  );
}

/** The reads on which the write rests. A DELETE counts as one, because it misses the rows that come after it. */
function listPremises(write: Access): Access[] {
  const { accesses } = write.sender;
  const position = accesses.indexOf(write);
  // Other work on a connection has no beginning, so only its latest reads count.
  const start = write.sender.call === undefined ? Math.max(0, position - 3) : 0;
  return accesses.slice(start, position).filter((read, at) => {
    if (read.kind !== 'read' && read.kind !== 'delete') return false;
    const later = accesses.slice(start + at + 1).filter(({ statement }) => statement !== read.statement);
    const next = later.find((one) => mayOverlap(read, one) && (isWrite(one) || isSameRead(read, one)));
    return (next ?? later.find(isWrite)) === write;
  });
}

const isSameRead = (a: Access, b: Access): boolean =>
  b.kind === 'lock' || a.statement.text === b.statement.text;

/** Whether the write has replaced a value that its request never saw. */
export function isLostUpdate({ late, missed }: Race): boolean {
  return countColumns(late.sets) > 0 && missed.kind === 'update' && mayOverlap(late, missed);
}

/** Whether its sender was disturbed, had not made all its writes by that time, or has repeated this one. */
export function isInterrupted(write: Access, timeNs: number): boolean {
  const { sender, transaction, statement } = write;
  const isCopy = (one: Access): boolean =>
    one.statement !== statement && one.statement.text === statement.text;
  if (sender.call === undefined) return transaction.some(wasBroken);
  return (
    sender.call.completion?.type !== 'ok' ||
    sender.statements.some(wasBroken) ||
    sender.accesses.some((one) => isWrite(one) && (one.commitNs > timeNs || isCopy(one)))
  );
}
