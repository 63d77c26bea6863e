/** Finds programs on this machine. */
import { devNull } from 'node:os';
import { delimiter, resolve } from 'node:path';
import which from 'which';

/** Returns an absolute path. */
export function findOnPath(name: string, path = process.env['PATH'] ?? ''): string | undefined {
  // `which` takes an empty entry for the working directory, where a project may have a file of that name.
  const directories = path.split(delimiter).filter(Boolean).join(delimiter) || devNull;
  const file = which.sync(name, { path: directories, nothrow: true });
  return file === null ? undefined : resolve(file);
}
