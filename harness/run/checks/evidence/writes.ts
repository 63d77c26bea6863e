/**
 * Finds what has gone wrong with an application's writes: races, lost updates and interrupted work.
 *
 * Two writes have raced if one of them rests on a read that the other has made stale. For example, requests A and B
 * both read a stock of 1, A sets it to 0, and then B sets it to 0. B's write is *late*, and B's read has *missed* A's
 * write. That cannot happen if the requests run one after the other.
 */
import { wasBroken } from '../../../history/external/statement.ts';
import { type Access, isWrite, listColumnValues, countColumns, mayOverlap } from './accesses.ts';

export interface Race {
  readonly late: Access;
  readonly missed: Access;
  /** False if the read and `missed` were so close in time that the read may have seen `missed`. */
  readonly isSure: boolean;
}

/**
 * A worker's connection serves one job after another, and the log does not show where a job begins. So a background
 * write rests only on this many accesses before it. A larger number would blame the reads of earlier jobs.
 */
const BACKGROUND_LOOKBACK = 3;
const STARTS_WITH_NUMBER = /^-?\d/;

/** Returns the races in which one of `writes` was late, and one of `rivals` was missed. Both are in commit order. */
export function findRaces(writes: readonly Access[], rivals: readonly Access[]): Race[] {
  return writes.flatMap((late) =>
    listReadsBehind(late).flatMap((read) => findRacesOfRead(read, late, rivals)),
  );
}

/** Returns a race for each rival that has written the read's row between the read and `late`, unseen by the read. */
function findRacesOfRead(read: Access, late: Access, rivals: readonly Access[]): Race[] {
  const readNs = read.statement.time;
  const mayCommitBetween = (rival: Access): boolean =>
    rival.doneNs > readNs && rival.commitNs <= late.commitNs;
  const concurrent = rivals.filter(
    (rival) => rival.sender !== late.sender && mayCommitBetween(rival) && mayOverlap(read, rival),
  );

  // The exact time of a commit is unknown, so the read's result helps. If a rival has set the stock to 4 and the read
  // has returned 4, the read has seen that rival, and so all rivals that committed earlier.
  const returnedNumbers = read.reply.values?.filter((value) => STARTS_WITH_NUMBER.test(value)) ?? [];
  const wasSeen = ({ sets, commitNs }: Access): boolean =>
    commitNs <= read.doneNs && listColumnValues(sets).some((value) => returnedNumbers.includes(value));
  const unseen = concurrent.slice(concurrent.findLastIndex(wasSeen) + 1);

  return unseen.map((missed) => {
    const hasCommittedAfterRead = missed.commitNs >= readNs;
    const hasReadOtherValue = returnedNumbers.length > 0 && countColumns(missed.sets) > 0;
    return { late, missed, isSure: hasReadOtherValue || hasCommittedAfterRead };
  });
}

/**
 * Returns the reads on which the write rests: the sender's earlier reads whose next use is this write. A DELETE counts
 * as a read: in "delete the user's rows, then insert one", the DELETE can miss a row that a rival inserts.
 */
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
