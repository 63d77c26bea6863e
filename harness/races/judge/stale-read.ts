/**
 * Finds the statement to blame for a race between two requests, so that the finding can name its line of code. That is
 * usually a *stale read*: a request reads data, the other request changes the data, and the first request then acts on
 * the old value.
 *
 * The proxy cannot see which replies an application uses. So this file compares the *trial*, in which the requests have
 * overlapped, with the *serial orders*, in which they ran one after the other. A read is suspect if it got the reply
 * that it gets when its request comes first, but gets another reply when its request comes second. For example, both
 * requests have read `stock = 1`, although the second request of a serial order reads `stock = 0`.
 */
import { findInSerialRun, listStatements } from '../observation/observation.ts';
import { type TableRef, type Row, type State, isUpdated } from '../observation/state.ts';
import {
  type ObservedStatement,
  hasSameReply,
  isLocking,
  isRead,
  isWrite,
  matchStatements,
  mayRead,
  mayWrite,
  reads,
  writes,
} from '../observation/statement.ts';
import { hasMask, maskGenerated } from '../observation/words.ts';
import { type Evidence, otherPosition } from './evidence.ts';

/** A statement of the trial that occurs in both serial orders, and has got the same reply as `asFirst`. */
interface Suspect {
  readonly statement: ObservedStatement;
  /** The same statement in the serial order in which its request comes first. */
  readonly asFirst: ObservedStatement;
  /** The same statement in the serial order in which its request comes second. */
  readonly asSecond: ObservedStatement;
  /** The writes that its request has sent after the statement in the trial. */
  readonly laterWrites: readonly ObservedStatement[];
  /** Whether the request goes on differently when it comes second: with other writes, a rollback or another outcome. */
  readonly changesPath: boolean;
}

/** Selects the statements that may become suspects. The parameters are those of `Suspect`. */
type SuspectFilter = (statement: ObservedStatement, asSecond: ObservedStatement) => boolean;

/**
 * Returns the stale read, or a write whose own subquery has read outdated data, as in
 * `UPDATE shelf SET books = (SELECT count(*) …)`. Returns undefined if no statement is suspect.
 *
 * @param wrongTable the table whose data is wrong
 * @param preferredTable a read of this table is preferred to other reads
 */
export function findDecidingStatement(
  evidence: Evidence,
  wrongTable: TableRef,
  preferredTable = wrongTable,
): ObservedStatement | undefined {
  const readsChangedData = (statement: ObservedStatement): boolean =>
    listChangesOfOtherRequest(evidence, statement).some((row) => reads(statement, row));
  const writesWithSubquery = listSuspects(evidence, (statement) => {
    const isConditionalWrite = statement.footprint.isConditional && writes(statement, wrongTable);
    return isConditionalWrite && readsChangedData(statement);
  });
  // If a write has the same text in both orders, no earlier reply has gone into its values. Its subquery is to blame.
  const selfContainedWrite = writesWithSubquery.findLast(
    ({ asFirst, asSecond }) => maskGenerated(asFirst.text) === maskGenerated(asSecond.text),
  );
  if (selfContainedWrite !== undefined) return selfContainedWrite.statement;
  return findStaleRead(evidence, wrongTable, preferredTable) ?? writesWithSubquery.at(-1)?.statement;
}

/**
 * Returns the likeliest stale read, or undefined if no read is suspect.
 *
 * @param wrongTable the table whose data is wrong, if that is known
 * @param preferredTable a read of this table is preferred to other reads
 */
export function findStaleRead(
  evidence: Evidence,
  wrongTable?: TableRef,
  preferredTable?: TableRef,
): ObservedStatement | undefined {
  const takesNoLock = ({ statement }: Suspect): boolean => !isLocking(statement);
  const mayCauseWrongData = ({ changesPath, laterWrites }: Suspect): boolean =>
    changesPath || (wrongTable !== undefined && laterWrites.some((write) => mayWrite(write, wrongTable)));
  const readsPreferredTable = ({ statement }: Suspect): boolean =>
    preferredTable !== undefined && reads(statement, preferredTable);
  const seesOtherRequest = (suspect: Suspect): boolean =>
    listChangesOfOtherRequest(evidence, suspect.statement).some((row) => seesChange(suspect, row));

  // A read can only have done harm if something that its request does afterwards may depend on the reply.
  let suspects = listChangedReads(evidence).filter(
    ({ changesPath, laterWrites }) => changesPath || laterWrites.length > 0,
  );
  // Each preference narrows the list, unless no suspect would be left.
  for (const isPreferred of [takesNoLock, mayCauseWrongData, readsPreferredTable, seesOtherRequest])
    if (suspects.some(isPreferred)) suspects = suspects.filter(isPreferred);
  // A request stops at the check that refuses it. So among equally likely reads, that check is the last.
  return suspects.at(-1)?.statement;
}

/**
 * Returns the read that earlier releases blame, whether or not the application has used its reply. Users may list the
 * names that follow from this read as known failures.
 */
export function findLastChangedRead(evidence: Evidence): ObservedStatement | undefined {
  const changedReads = listChangedReads(evidence).map(({ statement }) => statement);
  return changedReads.findLast((statement) => !isLocking(statement)) ?? changedReads.at(-1);
}

/** Returns the rows that the other request, which has not sent the statement, changes when it runs alone. */
function listChangesOfOtherRequest({ aloneStates }: Evidence, statement: ObservedStatement): State {
  return aloneStates[otherPosition(statement.by)];
}

/**
 * Whether the read can see a meaningful change in the row. A change of a masked value, such as a timestamp, does not
 * count. The exception is a value that was null and affects the request's path, as `used_at` does.
 */
function seesChange({ statement, changesPath }: Suspect, row: Row): boolean {
  if (!mayRead(statement, row)) return false;
  if (!isUpdated(row)) return true;
  const wasCheckedForNull = (column: string): boolean => changesPath && row.before?.[column] === null;
  return [...row.cells].some(([column, value]) => !hasMask(value) || wasCheckedForNull(column));
}

/** Lists the reads that would have got another reply if the other request had finished first. */
function listChangedReads(evidence: Evidence): Suspect[] {
  return listSuspects(
    evidence,
    (statement, asSecond) => isRead(statement) && !hasSameReply(statement, asSecond),
  );
}

/**
 * Lists the suspects of both requests. The request that has finished its writes last has probably acted on outdated
 * data, so its suspects come last, where the callers prefer them. After a tie, the request that began first comes last.
 */
function listSuspects(evidence: Evidence, isWanted: SuspectFilter): Suspect[] {
  const { schedule, trial } = evidence;
  const findLastWriteMs = (position: number): number =>
    listStatements(trial, position).findLast((statement) => !isRead(statement))?.endedMs ?? 0;
  const positions = schedule.order.toReversed().sort((a, b) => findLastWriteMs(a) - findLastWriteMs(b));
  return positions.flatMap((position) => listSuspectsOfRequest(evidence, position, isWanted));
}

/** @param position the index of the request in `trial.requests` */
function listSuspectsOfRequest(
  { trial, orders }: Evidence,
  position: number,
  isWanted: SuspectFilter,
): Suspect[] {
  const statements = listStatements(trial, position);
  const runAsFirst = findInSerialRun(orders, position, 0);
  const runAsSecond = findInSerialRun(orders, position, 1);
  const counterpartsAsFirst = matchStatements(statements, runAsFirst.sent);
  const counterpartsAsSecond = matchStatements(statements, runAsSecond.sent);
  return statements.flatMap((statement, index) => {
    const asFirst = counterpartsAsFirst[index];
    const asSecond = counterpartsAsSecond[index];
    if (asFirst === undefined || asSecond === undefined) return [];
    if (!hasSameReply(statement, asFirst) || !isWanted(statement, asSecond)) return [];
    const laterWrites = statements.slice(index + 1).filter(isWrite);
    const changesPath = summarizePath(runAsFirst, asFirst) !== summarizePath(runAsSecond, asSecond);
    return { statement, asFirst, asSecond, laterWrites, changesPath };
  });
}

/** Returns a text that is equal for two runs if, after the statement, they send the same writes and end alike. */
function summarizePath(
  { sent, outcome }: ReturnType<typeof findInSerialRun>,
  after: ObservedStatement,
): string {
  const laterWrites = sent.slice(sent.indexOf(after) + 1).filter((statement) => !isRead(statement));
  return [...laterWrites.map(({ name }) => name), outcome.type].join('\n');
}
