/**
 * Lists the files that a command imports or bundles, if its caller asks for that. `suite --base` reads the list to see
 * whose code has run. The list is a file, so that the command's threads and processes can all add to it.
 */
import { appendFileSync } from 'node:fs';

/** The variable that names the list. Each line of the list is a path. */
export const LOADED_FILES = 'SPLITBRAIN_LOADED_FILES';

export function recordLoadedFile(path: string): void {
  const list = process.env[LOADED_FILES];
  if (list !== undefined) appendFileSync(list, `${path}\n`);
}
