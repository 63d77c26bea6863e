/**
 * Lists the directories of a store and their files, and removes a directory. No listing follows a link. So `latest`
 * does not count a run twice, and a path that is on a list lies inside the store.
 */
import { existsSync, readdirSync, rmSync, type Dirent } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { RUN_FILES, isRunDirectory, linkLatest } from './directory.ts';

/** The timestamp at the start of every name that `createRunDirectory` gives. */
const TIMESTAMP = /^(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)(\d\d)Z-/;

/** How deep to look for runs. They lie two levels down, or up to four if stores of several CI jobs were unpacked. */
const DEPTH_MAX = 4;

/** The directories that commands left in the store, relative to it: `raft/20260301T120000Z-1`. */
export function listStore(store: string, depth = DEPTH_MAX): string[] {
  if (depth === 0) return [];
  return readDirectoryEntries(store)
    .filter((entry) => entry.isDirectory() && !entry.name.startsWith('.') && entry.name !== 'node_modules')
    .flatMap(({ name }) => {
      const directory = join(store, name);
      if (isRunName(name) || isRenamedRun(directory)) return [name];
      return listStore(directory, depth - 1).map((path) => `${name}/${path}`);
    });
}

export function isRunName(name: string): boolean {
  return TIMESTAMP.test(name);
}

/** A `test.json` alone is not enough: other projects have one too, and a listed directory can be deleted. */
function isRenamedRun(directory: string): boolean {
  return isRunDirectory(directory) && existsSync(join(directory, RUN_FILES.history));
}

/** The time in a directory's name, in ISO 8601. Empty if the directory was renamed. */
export function timeInName(path: string): string {
  return TIMESTAMP.exec(basename(path))?.[0].replace(TIMESTAMP, '$1-$2-$3T$4:$5:$6.000Z') ?? '';
}

/** The regular files in a directory, and after them the files below it: `test.json`, `nodes/n1/node.log`. */
export function listFiles(directory: string): string[] {
  const entries = readDirectoryEntries(directory);
  const below = entries
    .filter((entry) => entry.isDirectory())
    .flatMap(({ name }) => listFiles(join(directory, name)).map((path) => `${name}/${path}`));
  return [...entries.filter((entry) => entry.isFile()).map(({ name }) => name), ...below];
}

/** Empty if the directory is gone or not readable, because other processes change a store at any time. */
export function readDirectoryEntries(directory: string): Dirent[] {
  try {
    return readdirSync(directory, { withFileTypes: true });
  } catch (error) {
    if (['ENOENT', 'ENOTDIR', 'EACCES'].includes((error as NodeJS.ErrnoException).code ?? '')) return [];
    throw error;
  }
}

/** Removes a listed directory. A `latest` link to it moves to the newest run that is left, or is removed too. */
export function removeFromStore(store: string, path: string): void {
  rmSync(join(store, path), { recursive: true, force: true });
  for (const parent of new Set([dirname(path), dirname(dirname(path))]))
    repairLatestLink(join(store, parent));
}

function repairLatestLink(directory: string): void {
  const link = join(directory, 'latest');
  // `existsSync` follows the link, so it is false both for a dangling link and for none.
  const isDangling =
    !existsSync(link) && readDirectoryEntries(directory).some(({ name }) => name === 'latest');
  if (!isDangling) return;
  rmSync(link);
  const newest = listStore(directory)
    .sort((left, right) => timeInName(left).localeCompare(timeInName(right)))
    .findLast((path) => isRunDirectory(join(directory, path)));
  if (newest !== undefined) linkLatest(directory, join(directory, newest));
}
