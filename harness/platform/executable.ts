/** Finds programs on this machine. */
import { accessSync, constants, statSync } from 'node:fs';
import { delimiter, resolve } from 'node:path';

export function findOnPath(name: string, path = process.env['PATH'] ?? ''): string | undefined {
  const directories = path.split(delimiter).filter((directory) => directory !== '');
  return directories
    .map((directory) => resolve(directory, name))
    .find((file) => canAccess(file, constants.X_OK));
}

/** False for anything but a file. */
export function canAccess(file: string, mode: number): boolean {
  try {
    accessSync(file, mode);
    return statSync(file).isFile();
  } catch {
    return false;
  }
}
