/**
 * Tells which queue a poll belongs to. No queue library is known here, so the answers come from the tables that the
 * poll names.
 */
import { ANY } from '../../databases/footprint.ts';
import type { TableRef } from '../observation/state.ts';
import { type Poll, type SentStatement, type TableUser, tookEffect } from '../observation/statement.ts';

/** `bull:mail:` in the Redis key `bull:mail:wait`. */
const KEY_PREFIX = /^.*:/;
/** `pgboss.` in the table `pgboss.job`. */
const SCHEMA_PREFIX = /^[^:]*\./;

/** Returns the tables that a poll takes jobs from: those it writes, or else the first it reads, without joins. */
export function listPolledTableNames({ footprint: { reads, writes } }: TableUser): readonly string[] {
  const tables = writes.length > 0 ? writes : reads.slice(0, 1);
  // A Redis key without any plain word has the pattern `*`, which would be mistaken for "every table".
  return tables.filter((table) => table !== ANY);
}

export function listPolledTables(poll: TableUser): TableRef[] {
  return listPolledTableNames(poll).map((table) => ({ service: poll.service, table }));
}

/**
 * Returns what the names of all the poll's tables begin with: an SQL schema such as `pgboss.`, or the prefix of a
 * script's keys such as `bull:mail:`. Returns undefined if there is no such prefix.
 */
export function findQueuePrefix(poll: Poll): string | undefined {
  const tables = listPolledTableNames(poll);
  const isScriptWithSeveralKeys = poll.traits.verb === 'script' && tables.length > 1;
  const pattern = isScriptWithSeveralKeys ? KEY_PREFIX : SCHEMA_PREFIX;
  const prefix = pattern.exec(tables.at(0) ?? '')?.[0];
  if (prefix === undefined) return undefined;
  return tables.every((table) => table.startsWith(prefix)) ? prefix : undefined;
}

/** Whether the two polls are the same, or are the blocking command and the script of one queue, as in BullMQ. */
export function sharesQueue(poll: Poll | undefined, otherPoll: Poll): boolean {
  if (poll?.service !== otherPoll.service) return false;
  if (poll.isBlocking === otherPoll.isBlocking) return poll === otherPoll;
  const blockingCommand = poll.isBlocking ? poll : otherPoll;
  const script = poll.isBlocking ? otherPoll : poll;
  const prefix = findQueuePrefix(script);
  return prefix !== undefined && listPolledTableNames(blockingCommand).some((key) => key.startsWith(prefix));
}

/** Whether the statement may have written a job that the poll can find. */
export function mayCreateJobFor(statement: SentStatement, poll: TableUser): boolean {
  if (statement.service !== poll.service || !tookEffect(statement)) return false;
  const { writes, mayWrite } = statement.footprint;
  // A call of a function or a script names no table, so the tables that it may write take their place.
  const writtenTables = writes.length > 0 ? writes : mayWrite;
  const polledTables = listPolledTableNames(poll);
  const mayPollAnyTable = polledTables.length === 0 && poll.footprint.mayRead.includes(ANY);
  if (mayPollAnyTable) return writtenTables.length > 0;
  return writtenTables.some((table) => table === ANY || polledTables.includes(table));
}
