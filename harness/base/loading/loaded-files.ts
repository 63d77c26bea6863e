/**
 * Lists the files that a command imports or bundles. `suite --base` asks for the list to see whose code has run. That
 * list is a file, so that the command's threads and processes can all add to it.
 */
import { appendFileSync } from 'node:fs';
import { isSplitbrainFile } from './entry-points.ts';

/** The variable that names the list. Each line of the list is a path. */
export const LOADED_FILES = 'SPLITBRAIN_LOADED_FILES';

const userFiles = new Set<string>();

/** The user's own modules that this process has loaded, in that order. */
export function listUserFiles(): ReadonlySet<string> {
  return userFiles;
}

export function recordLoadedFile(path: string): void {
  if (!path.includes('/node_modules/') && !isSplitbrainFile(path)) userFiles.add(path);
  const list = process.env[LOADED_FILES];
  if (list !== undefined) appendFileSync(list, `${path}\n`);
}
