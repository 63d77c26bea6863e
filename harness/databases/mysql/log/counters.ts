/**
 * The counters of AUTO_INCREMENT, which are MySQL's sequences. An insertion that fails or is rolled back moves one
 * without a trace in the queue, so all are read each time.
 */
import { SYSTEM_SCHEMAS, quoteName } from '../client.ts';
import type { Session } from './session.ts';

const COUNTERS = `
  SELECT table_schema AS db, table_name AS name, auto_increment AS next FROM information_schema.tables
  WHERE table_schema NOT IN ${SYSTEM_SCHEMAS} AND auto_increment IS NOT NULL`;

/** The next value, by `Table.sqlName`. */
export type Counters = ReadonlyMap<string, bigint>;

export async function readCounters(session: Session): Promise<Counters> {
  const rows = await session.query<{ db: string; name: string; next: number | string }>(COUNTERS);
  return new Map(rows.map(({ db, name, next }) => [quoteName(db, name), BigInt(next)]));
}

/** The server never sets a counter below an id in use. A table that an open transaction uses is skipped this time. */
export async function setCounters(session: Session, present: Counters, goals: Counters): Promise<void> {
  for (const [table, next] of present) {
    const goal = goals.get(table) ?? next;
    if (goal !== next) await session.alterUnlessUsed(`ALTER TABLE ${table} AUTO_INCREMENT = ${goal}`);
  }
}
