/** Tells whether a request waits for a lock, in the database or by trying again and again. */
import type { ChangeLog } from '../../databases/change-log.ts';
import type { Observation } from '../observation/observation.ts';
import { type SentStatement, now } from '../observation/statement.ts';

/** A statement that is younger is not worth asking the database about. */
const BLOCKED_MS = 3;
/** A request that has sent one statement this much more often than in a serial run is retrying for a lock. */
const SPINS = 3;

/** @param statements those of one request so far, without idle traffic */
export function isSpinning(
  statements: readonly SentStatement[],
  serialRuns: readonly Observation[],
): boolean {
  const last = statements.at(-1);
  const count = (sent: readonly SentStatement[]): number =>
    sent.filter(({ template }) => template === last?.template).length;
  const spare = count(statements) - SPINS;
  return spare >= 0 && serialRuns.every(({ sent }) => count(sent) <= spare);
}

export async function findBlocked(
  statements: readonly SentStatement[],
  log: ChangeLog,
): Promise<SentStatement | undefined> {
  for (const statement of statements.filter(({ isOpen, isGated }) => isOpen && !isGated)) {
    const { service, backend, atMs } = statement;
    if (backend === undefined || now() - atMs <= BLOCKED_MS) continue;
    if ((await log.sql.get(service)?.isBlocked([backend])) === true) return statement;
  }
  return undefined;
}
