/**
 * A running application as it was after `setup`, and the way back there: the data of its services, its users, and the
 * `state` of its clients. The memory of its instances cannot be taken back.
 */
import { HarnessError, UsageError, ignoreErrors } from '../../base/errors.ts';
import type { SystemAccess } from '../../cluster/access.ts';
import { ChangeLog } from '../../databases/change-log.ts';

export interface Snapshot {
  /** Returns the table of each row that had changed, in order. Undefined if the data could not be restored. */
  restore(): Promise<string[] | undefined>;
  close(): Promise<void>;
}

/** Undefined if a service has no log of changes, or if that cannot be opened. */
export async function takeSnapshot(system: SystemAccess): Promise<Snapshot | undefined> {
  const ignoreRefusal = ignoreErrors(HarnessError, UsageError);
  const services = system.databases?.() ?? [];
  const log = await ChangeLog.open(services).catch(ignoreRefusal);
  const start = await log?.mark().catch(ignoreRefusal);
  const isWhole = log?.unlogged.length === 0 && services.length === system.application?.services.length;
  if (log === undefined || start === undefined || !isWhole) return log?.close().then(() => undefined);
  const restoreUsers = system.users.mark();
  const restoreState = markDeeply(system.access(system.entries[0], 0).state);
  const restore = async (): Promise<string[]> => {
    const changes = await log.read(start);
    await log.undo(start);
    restoreUsers();
    restoreState();
    return changes.map(({ service, table }) => `${service} ${table}`).sort();
  };
  return { restore: () => restore().catch(ignoreRefusal), close: () => log.close() };
}

/**
 * Returns a function that restores plain objects, arrays, maps and sets in place, because the target may refer
 * to them. Other objects, such as users and drivers, stay as they are.
 */
export function markDeeply(root: object): () => void {
  const restores: (() => void)[] = [];
  const found = new Set<unknown>([root]);
  for (const value of found) {
    let parts: unknown[] = [];
    if (value instanceof Map || value instanceof Set) {
      const entries = [...(value as Map<unknown, unknown>).entries()];
      parts = entries.map(([, part]) => part);
      restores.push(() => {
        value.clear();
        for (const [key, part] of entries)
          if (value instanceof Map) value.set(key, part);
          else value.add(part);
      });
    } else if (Array.isArray(value) || isPlain(value)) {
      const fields = { ...value };
      parts = Object.values(fields);
      restores.push(() => {
        if (Array.isArray(value)) value.length = 0;
        for (const name of Object.keys(value)) Reflect.deleteProperty(value, name);
        Object.assign(value, fields);
      });
    }
    for (const part of parts) found.add(part);
  }
  return () => {
    for (const restore of restores) restore();
  };
}

function isPlain(value: unknown): value is object {
  return typeof value === 'object' && value !== null && Object.getPrototypeOf(value) === Object.prototype;
}
