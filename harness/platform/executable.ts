/** Finds programs on this machine. */
import { resolve } from 'node:path';
import which from 'which';

/** Returns an absolute path. */
export function findOnPath(name: string, path = process.env['PATH'] ?? ''): string | undefined {
  const file = which.sync(name, { path, nothrow: true });
  return file === null ? undefined : resolve(file);
}
