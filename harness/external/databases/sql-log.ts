/** What the logs of PostgreSQL and MySQL share: their start, their patience, and their words for a failure. */
import { HarnessError, UsageError, messageOf } from '../../base/errors.ts';
import type { SqlLog } from './change.ts';

export const LOCK_TIMEOUT_MS = 10_000;
/** How often an undo begins again because the application has written meanwhile. */
export const UNDO_ATTEMPTS = 10;
/** Follows what the application has done to a table. */
export const SCHEMA_REMEDY =
  'which cannot be undone; create and alter tables in a migration, or leave out the request that does it';

/** The first mark installs the triggers. */
export async function startLog(log: SqlLog): Promise<SqlLog> {
  try {
    await log.mark();
  } catch (error) {
    await log.close();
    throw error;
  }
  return log;
}

/** @param waitedMs present if the error is the end of a wait for a lock */
export function explainFailure(lead: string, error: unknown, waitedMs: number | undefined): Error {
  if (error instanceof UsageError) return error;
  const reason =
    waitedMs === undefined
      ? messageOf(error)
      : `a transaction of the application still holds a lock after ${waitedMs} ms; ` +
        'look for a path on which it neither commits nor rolls back';
  return new HarnessError(`${lead}: ${reason}`, { cause: error });
}
