/**
 * Searches the project for the traces of a request. Without the barrier, only this notices native code that opens a
 * file briefly, as an image library does.
 */
import { lstatSync, readdirSync } from 'node:fs';
import { basename, join } from 'node:path';
import { attempt } from '../../base/attempt.ts';
import { type FileRules, isProtected, judgeChange, toDatabasePath } from './rules.ts';

/** Keeps a search to about 100 ms. The folders nearest to the top come first. */
const ENTRIES_MAX = 20_000;

interface Search {
  readonly rules: FileRules;
  /** A time of the file system, whose clock may lag behind `Date.now()`. */
  readonly sinceMs: number;
  /** The files whose changes the preloaded script has judged already. */
  readonly guarded: ReadonlySet<string>;
}

/** Returns a protected file that has changed, or a folder that has lost an entry. */
export function findChangedPath({ rules, sinceMs, guarded }: Search): string | undefined {
  const hasChanged = (path: string): boolean => (attempt(() => lstatSync(path).ctimeMs) ?? 0) > sinceMs;
  const isGuarded = (path: string): boolean => guarded.has(toDatabasePath(path));
  const isSearched = (folder: string): boolean =>
    basename(folder) !== '.git' && folder !== rules.store && isProtected(folder, rules);
  const folders = [rules.project].filter((folder) => isProtected(folder, rules));
  let entryCount = 0;
  // The loop also visits the subfolders that it appends.
  for (const folder of folders) {
    const entries = attempt(() => readdirSync(folder, { withFileTypes: true })) ?? [];
    const paths = entries.map(({ name }) => join(folder, name));
    const changed = paths.filter(hasChanged);
    const isForbidden = (path: string): boolean =>
      judgeChange({ action: 'append', path }, rules) === 'forbid';
    const file = changed.find((path) => !isGuarded(path) && isForbidden(path));
    if (file !== undefined) return toDatabasePath(file);
    // A reader of SQLite creates and removes files beside its database.
    if (changed.length === 0 && hasChanged(folder) && !paths.some(isGuarded)) return folder;
    entryCount += entries.length;
    if (entryCount > ENTRIES_MAX) return undefined;
    folders.push(...paths.filter((path, index) => entries[index].isDirectory() && isSearched(path)));
  }
  return undefined;
}
