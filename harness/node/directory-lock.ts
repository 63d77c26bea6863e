/**
 * Keeps a second node out of a data directory. The lock is the kernel's, so it ends with its process however that ends,
 * and holds between containers that share a volume. A file with a process id does neither.
 *
 * Node has no call for file locks, but its SQLite takes one for a transaction, and also enforces it between the
 * connections of one process. The file stays empty. It is never removed, or two nodes could lock two different files.
 */
import { mkdir } from 'node:fs/promises';
import { resolve } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { messageOf, UsageError } from '../base/errors.ts';

/** Programs cannot use a hidden name (disk.ts). */
const FILE = '.lock';
const SQLITE_BUSY = 5;

/** The garbage collector would close the connection of a node whose `stop` the caller has dropped. */
const held = new Set<DatabaseSync>();

/** Creates the directory if necessary. Returns the function that unlocks it, or rejects with a UsageError. */
export async function lockDirectory(directory: string): Promise<() => void> {
  const path = resolve(directory);
  let connection: DatabaseSync | undefined;
  const unlock = (): void => {
    if (connection !== undefined && held.delete(connection)) connection.close();
  };
  try {
    await mkdir(path, { recursive: true });
    connection = new DatabaseSync(resolve(path, FILE));
    held.add(connection);
    // On a file that it may only read, SQLite takes no lock. The write fails then, and is never committed otherwise.
    connection.exec('PRAGMA journal_mode = MEMORY; BEGIN IMMEDIATE; PRAGMA user_version = 1');
    return unlock;
  } catch (cause) {
    unlock();
    throw new UsageError(
      (cause as { errcode?: number }).errcode === SQLITE_BUSY
        ? `directory: another node is using ${path}; stop that node, or give each node its own directory`
        : `directory: cannot lock ${resolve(path, FILE)} (${messageOf(cause)}); choose a writable directory`,
      { cause },
    );
  }
}
