/**
 * Finds a driver that is not one of splitbrain's dependencies, in the user's project. In a monorepo, the driver may be
 * installed only for one package, so the search starts at each file that has described a database.
 */
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { attempt } from '../base/attempt.ts';

const roots = new Set<string>();

export function addDriverRoot(file: string): void {
  roots.add(file);
}

/** Returns the driver's file, or undefined if it is not installed. */
export function resolveDriver(specifier: string): string | undefined {
  return [...roots, join(process.cwd(), 'package.json'), import.meta.url]
    .map((from) => attempt(() => createRequire(from).resolve(specifier)))
    .find((found) => found !== undefined);
}
