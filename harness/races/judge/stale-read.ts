/**
 * Finds the statement to blame for a race, so that the finding can name its line of code. That is usually a stale read.
 *
 * The proxy cannot see which replies an application uses, so the trial is compared with the serial orders. For example,
 * both requests have read `stock = 1`, although the second request of a serial order reads `stock = 0`.
 */
import { type TableRef, type Row, type State, isUpdated } from '../observation/state.ts';
import {
  type ObservedStatement,
  hasSameReply,
  isLocking,
  isRead,
  mayRead,
  mayWrite,
  reads,
  writes,
} from '../observation/statement.ts';
import { hasMask, maskGenerated } from '../observation/words.ts';
import { type Evidence, otherPosition } from './evidence.ts';
import { type Suspect, listSuspects } from './suspects.ts';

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
  const writesWithSubquery = listWritesWithStaleSubquery(evidence, wrongTable);
  // If a write has the same text in both orders, no earlier reply has gone into its values. Its subquery is to blame.
  const selfContainedWrite = writesWithSubquery.findLast(
    ({ asFirst, asSecond }) => maskGenerated(asFirst.text) === maskGenerated(asSecond.text),
  );
  if (selfContainedWrite !== undefined) return selfContainedWrite.statement;
  return findStaleRead(evidence, wrongTable, preferredTable) ?? writesWithSubquery.at(-1)?.statement;
}

/** Lists the suspect writes to the table that themselves read data which the other request changes. */
function listWritesWithStaleSubquery(evidence: Evidence, table: TableRef): Suspect[] {
  return listSuspects(evidence, (statement) => {
    if (!statement.footprint.isConditional || !writes(statement, table)) return false;
    return listChangesOfOtherRequest(evidence, statement).some((row) => reads(statement, row));
  });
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
  // A read with a lock, such as `SELECT … FOR UPDATE`, is rarely outdated.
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

function listChangesOfOtherRequest({ aloneStates }: Evidence, statement: ObservedStatement): State {
  return aloneStates[otherPosition(statement.by)];
}

/**
 * Whether the read can see a meaningful change in the row. A masked value, such as a timestamp, differs in every run,
 * so its change does not count. The exception is a column like `used_at`, which was null, and may stop the request.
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
