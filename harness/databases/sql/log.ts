/** What the logs of databases share: their start, their patience, what they cannot undo, and their failures. */
import { HarnessError, UsageError, messageOf } from '../../base/errors.ts';
import type { ServiceLog } from '../change.ts';

export const LOCK_TIMEOUT_MS = 10_000;
/** How often an undo begins again because the application has written meanwhile. */
export const UNDO_ATTEMPTS = 10;
/** After DDL. */
const SCHEMA_REMEDY = 'create and alter tables in a migration, or leave out the request that does it';

/** The codes with which PostgreSQL and MySQL refuse a user who lacks a privilege. */
const DENIED = /^42501$|ACCESS_DENIED|NEED_SUPER/;
const DENIED_REMEDY =
  '. splitbrain needs a superuser for that: give testcontainer(…) the `login` of one, or for MySQL its `rootPassword`';

/** The last thing that the application has done and that no read or undo may reach back beyond. */
export class Barrier {
  #last = { position: -1, deed: '', rest: '' };

  /** @param position the last one before the deed */
  raise(position: number, deed: string, remedy = SCHEMA_REMEDY, why = 'which cannot be undone'): void {
    this.#last = { position, deed, rest: `${why}; ${remedy}` };
  }

  find(position: number): string | undefined {
    return this.#last.position >= position ? this.#last.deed : undefined;
  }

  assertReachable(service: string, position: number): void {
    const deed = this.find(position);
    if (deed !== undefined) throw new UsageError(`${service}: the application ${deed}, ${this.#last.rest}`);
  }
}

/** The first mark connects, and installs the triggers or copies the keys. */
export async function startLog<Log extends ServiceLog>(log: Log): Promise<Log> {
  try {
    await log.mark();
  } catch (error) {
    await log.close();
    throw error;
  }
  return log;
}

export function hasSucceeded(work: Promise<unknown>): Promise<boolean> {
  return work.then(
    () => true,
    () => false,
  );
}

/** @param waitedMs present if the error is the end of a wait for a lock */
export function explainFailure(lead: string, error: unknown, waitedMs?: number): Error {
  if (error instanceof UsageError) return error;
  const reason =
    waitedMs === undefined
      ? messageOf(error)
      : `a transaction of the application still holds a lock after ${waitedMs} ms; ` +
        'look for a path on which it neither commits nor rolls back';
  const isDenied = DENIED.test(String((Object(error) as { code?: unknown }).code));
  return new HarnessError(`${lead}: ${reason}${isDenied ? DENIED_REMEDY : ''}`, { cause: error });
}
