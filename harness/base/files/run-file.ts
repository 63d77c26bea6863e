/** Writes files into the directory of a run, for the store and the runtimes. */
import { existsSync, openSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { HarnessError, messageOf } from '../errors.ts';
import { hideInFile } from '../secrets/hide.ts';

/** Like `writeWholeFile`, with the secrets hidden. For every file that stays in the store or goes to a repository. */
export function writeRunFile(directory: string, name: string, text: string): void {
  writeWholeFile(directory, name, hideInFile(name, text));
}

/** Writes a file whole or not at all. Throws a HarnessError with a remedy if the disk is full. */
export function writeWholeFile(directory: string, name: string, text: string): void {
  const path = join(directory, name);
  const temporary = join(dirname(path), `.${basename(path)}.${process.pid}`);
  try {
    writeFileSync(temporary, text);
    renameSync(temporary, path);
  } catch (error) {
    if (existsSync(temporary)) rmSync(temporary);
    throw explainWriteFailure('write', path, error);
  }
}

/** The error for a file or directory that cannot be made, with the remedy. */
export function explainWriteFailure(action: string, path: string, cause: unknown): HarnessError {
  return new HarnessError(
    `cannot ${action} ${path}: ${messageOf(cause)}. Free some disk space, or choose a different directory with --out`,
    { cause },
  );
}

/** Opens a file for text that still has its secrets. It has no name on the disk, so a killed run leaves none behind. */
export function openNameless(path: string): number {
  const file = openSync(path, 'w+', 0o600);
  rmSync(path);
  return file;
}
