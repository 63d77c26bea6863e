/** What the logs of databases share: their start, their limits, their barrier, and their error messages. */
import { HarnessError, UsageError, messageOf } from '../../base/errors.ts';
import type { ServiceLog } from '../change.ts';

export const LOCK_TIMEOUT_MS = 10_000;
/** How often an undo begins again because the application has written meanwhile. */
export const UNDO_ATTEMPTS = 10;
const SCHEMA_REMEDY = 'create and alter tables in a migration, or leave out the request that does it';

/** The codes with which PostgreSQL and MySQL refuse a user who lacks a privilege. */
const DENIED = /^42501$|ACCESS_DENIED|NEED_SUPER/;
const DENIED_REMEDY =
  '. splitbrain needs a superuser for that: give testcontainer(…) the `login` of one, or for MySQL its `rootPassword`';

/** Remembers the application's latest irreversible action, such as DDL. No read or undo can go back beyond it. */
export class Barrier {
  #latest: { position: number; action: string; advice: string } | undefined;

  /** @param position the last position before the action */
  raise(position: number, action: string, remedy = SCHEMA_REMEDY, why = 'which cannot be undone'): void {
    this.#latest = { position, action, advice: `${why}; ${remedy}` };
  }

  /** Returns the action that makes this position unreachable, if there is one. */
  find(position: number): string | undefined {
    return this.#latest !== undefined && this.#latest.position >= position ? this.#latest.action : undefined;
  }

  assertReachable(service: string, position: number): void {
    const action = this.find(position);
    if (action !== undefined)
      throw new UsageError(`${service}: the application ${action}, ${this.#latest?.advice}`);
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
