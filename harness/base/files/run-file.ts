/** Writes files into the directory of a run, for the store and the runtimes. */
import { existsSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { HarnessError, messageOf } from '../errors.ts';

/** Writes a file of the run, whole or not at all. Throws a HarnessError with a remedy if the disk is full. */
export function writeRunFile(directory: string, name: string, text: string): void {
  const path = join(directory, name);
  const aside = join(dirname(path), `.${basename(path)}.${process.pid}`);
  try {
    writeFileSync(aside, text);
    renameSync(aside, path);
  } catch (error) {
    if (existsSync(aside)) rmSync(aside);
    throw noRoom('write', path, error);
  }
}

/** The error for a file or directory that cannot be made, with the remedy. */
export function noRoom(action: string, path: string, cause: unknown): HarnessError {
  return new HarnessError(
    `cannot ${action} ${path}: ${messageOf(cause)}. Free some disk space, or choose a different directory with --out`,
    { cause },
  );
}
