/**
 * Finds the statements in which a request has lost a race, to tell its harmless log entries from a partial commit.
 *
 * For example, an edit sends `INSERT INTO access_log`, `SELECT … FROM cart`, and `UPDATE cart … WHERE version = 1`,
 * which finds no row because another edit was faster. The request loses from the SELECT to the UPDATE. What it writes
 * before or after these statements, it would also write if it were refused for any other reason.
 */
import type { TableRef } from '../observation/state.ts';
import {
  type ObservedStatement,
  hasFailed,
  hasSameReply,
  isNoOp,
  listUsedTables,
  matchStatements,
  reads,
  writes,
} from '../observation/statement.ts';

/**
 * Returns the statements from the loser's first read of the contested data to the statement that has stopped the loser.
 * If it is unclear what has stopped the loser, all its statements count.
 */
export function listLosingStatements(
  racedStatements: readonly ObservedStatement[],
  aloneStatements: readonly ObservedStatement[],
  contestedTables: readonly TableRef[],
): readonly ObservedStatement[] {
  const stopper = findStoppingStatement(racedStatements, aloneStatements, contestedTables);
  if (stopper === undefined) return racedStatements;
  const tables = [...contestedTables, ...listUsedTables(stopper)];
  const untilStop = racedStatements.slice(0, racedStatements.indexOf(stopper) + 1);
  const firstReadIndex = untilStop.findIndex((statement) => tables.some((table) => reads(statement, table)));
  return firstReadIndex < 0 ? [stopper] : untilStop.slice(firstReadIndex);
}

/**
 * Returns the statement whose reply has told the request that it has lost. In order of preference, that is a new error,
 * a write to the contested data that has changed nothing, or the last reply that differs from the run alone.
 */
function findStoppingStatement(
  racedStatements: readonly ObservedStatement[],
  aloneStatements: readonly ObservedStatement[],
  contestedTables: readonly TableRef[],
): ObservedStatement | undefined {
  const counterparts = matchStatements(racedStatements, aloneStatements);
  const newError = racedStatements.find(
    (raced, index) => hasFailed(raced) && counterparts[index]?.reply.status !== 'error',
  );
  if (newError !== undefined) return newError;

  const writesContested = (statement: ObservedStatement): boolean =>
    contestedTables.some((table) => writes(statement, table));
  // Each match is one statement as it was sent in the race, and as it was sent in the run alone.
  const matches = racedStatements.flatMap((raced, index) =>
    counterparts[index] ? { raced, alone: counterparts[index] } : [],
  );
  const newNoOps = matches.filter(({ raced, alone }) => isNoOp(raced) && !isNoOp(alone));
  const missedWrite = newNoOps.find(({ raced }) => writesContested(raced));
  if (missedWrite !== undefined) return missedWrite.raced;

  // Suppose that the request alone sends `SELECT cart`, `UPDATE cart` and `SELECT user`, and skips the UPDATE in the
  // race. Only a reply from before the UPDATE can have made it skip that write, so `SELECT user` is not a candidate.
  const sentInBothRuns = new Set(counterparts);
  const skippedIndex = aloneStatements.findLastIndex(
    (statement) => !sentInBothRuns.has(statement) && writesContested(statement),
  );
  const candidates = new Set(skippedIndex < 0 ? aloneStatements : aloneStatements.slice(0, skippedIndex));
  return matches.findLast(({ raced, alone }) => candidates.has(alone) && !hasSameReply(raced, alone))?.raced;
}
