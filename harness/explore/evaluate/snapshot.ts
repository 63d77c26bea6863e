/**
 * Takes a running application back to its state after `setup`, so that kept-cluster.ts can use it for another run
 * without a new start. A snapshot restores the data in the application's databases, its test users, and the `state`
 * object that its clients share. It cannot restore what the application's instances keep in memory.
 */
import { HarnessError, UsageError, ignoreErrors } from '../../base/errors.ts';
import type { SystemAccess } from '../../cluster/access.ts';
import { ChangeLog } from '../../external/change-log.ts';

export interface Snapshot {
  /**
   * Undoes all changes since the snapshot. Returns a label for each changed row, sorted, so that the caller can compare
   * the effects of two runs. The label names the row's service and table. Undefined if the data could not be restored.
   */
  restore(): Promise<string[] | undefined>;
  close(): Promise<void>;
}

/** Undefined unless every service of the application is a database whose changes can be logged and undone. */
export async function takeSnapshot(system: SystemAccess): Promise<Snapshot | undefined> {
  const ignoreExpectedErrors = ignoreErrors(HarnessError, UsageError);
  const databases = system.databases?.() ?? [];
  const log = await ChangeLog.open(databases).catch(ignoreExpectedErrors);
  if (log === undefined) return undefined;
  const startMark = await log.mark().catch(ignoreExpectedErrors);
  const logsEveryService =
    log.unlogged.length === 0 && databases.length === system.application?.services.length;
  if (startMark === undefined || !logsEveryService) {
    await log.close();
    return undefined;
  }
  const restoreUsers = system.users.mark();
  // All clients share one `state`, so the access of client 0 at any node leads to it.
  const restoreState = snapshotDeeply(system.access(system.entries[0], 0).state);
  const restore = async (): Promise<string[]> => {
    const changes = await log.read(startMark);
    await log.undo(startMark);
    restoreUsers();
    restoreState();
    return changes.map(({ service, table }) => `${service} ${table}`).sort();
  };
  return { restore: () => restore().catch(ignoreExpectedErrors), close: () => log.close() };
}

/**
 * Returns a function that restores all plain objects, arrays, maps and sets that can be reached from `root`. It
 * restores them in place, because the target may hold references to them. Instances of other classes, such as users
 * and database drivers, stay as they are.
 */
function snapshotDeeply(root: object): () => void {
  const restorers: (() => void)[] = [];
  // The loop also visits the values that it adds to the set. Each is visited once, so cycles do no harm.
  const reachable = new Set<unknown>([root]);
  for (const value of reachable) {
    if (value instanceof Map || value instanceof Set) {
      const entries: [unknown, unknown][] = [...value.entries()];
      for (const [, child] of entries) reachable.add(child);
      restorers.push(() => {
        value.clear();
        for (const [key, child] of entries)
          if (value instanceof Map) value.set(key, child);
          else value.add(child);
      });
    } else if (Array.isArray(value) || isPlainObject(value)) {
      const fields = { ...value };
      for (const child of Object.values(fields)) reachable.add(child);
      restorers.push(() => {
        if (Array.isArray(value)) value.length = 0;
        for (const name of Object.keys(value)) Reflect.deleteProperty(value, name);
        Object.assign(value, fields);
      });
    }
  }
  return () => {
    for (const restore of restorers) restore();
  };
}

function isPlainObject(value: unknown): value is object {
  return typeof value === 'object' && value !== null && Object.getPrototypeOf(value) === Object.prototype;
}
