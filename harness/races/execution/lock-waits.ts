/**
 * Detects that a request waits for a lock, inside the database or by retrying in a loop. If the held request has that
 * lock, the hold must end, or neither request would finish.
 */
import type { ChangeLog } from '../../external/change-log.ts';
import type { Observation } from '../observation/observation.ts';
import { type SentStatement, now } from '../observation/statement.ts';

/** Asking the database about locks costs a query, and most statements finish within this time anyway. */
const BLOCKED_AGE_MIN_MS = 3;
/** This many extra repetitions of a statement count as a retry loop. Fewer may be retries that end by themselves. */
const EXTRA_REPETITIONS_MIN = 3;

/**
 * Whether the request keeps repeating its latest statement, as with `SET lock NX` in a loop.
 *
 * @param statements what the request has sent so far
 * @param serialRuns runs of the same requests one after the other, which show how often the statement normally comes
 */
export function isSpinning(
  statements: readonly SentStatement[],
  serialRuns: readonly Observation[],
): boolean {
  const latestTemplate = statements.at(-1)?.template;
  const countRepetitions = (sent: readonly SentStatement[]): number =>
    sent.filter(({ template }) => template === latestTemplate).length;
  const normalCount = Math.max(0, ...serialRuns.map(({ sent }) => countRepetitions(sent)));
  return countRepetitions(statements) >= normalCount + EXTRA_REPETITIONS_MIN;
}

export async function findBlocked(
  statements: readonly SentStatement[],
  log: ChangeLog,
): Promise<SentStatement | undefined> {
  // A gated statement waits in the proxy (gate.ts), and has not reached the database.
  const inDatabase = statements.filter(({ isOpen, isGated }) => isOpen && !isGated);
  for (const statement of inDatabase) {
    const { service, backend, atMs } = statement;
    if (backend === undefined || now() - atMs <= BLOCKED_AGE_MIN_MS) continue;
    if ((await log.sql.get(service)?.isBlocked([backend])) === true) return statement;
  }
  return undefined;
}
