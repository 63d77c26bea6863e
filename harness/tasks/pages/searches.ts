/** Finds the pages that searches with `--keep-going` have left in a store. No link is followed. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { ListedSearch } from '../../../reports/suite/suite.ts';
import { attempt } from '../../base/attempt.ts';
import { readDirectoryEntries, isRunName, timeInName } from '../../store/list.ts';

/** The stores of several CI jobs may have been unpacked into one. */
const DEPTH_MAX = 3;
const ENTITIES: Readonly<Record<string, string>> = { amp: '&', lt: '<', gt: '>', quot: '"', '#39': "'" };

/** The newest first. */
export function listSearches(store: string): ListedSearch[] {
  return findPages(store, DEPTH_MAX)
    .map((path) => ({ path, title: readTitle(join(store, path)), started: timeInName(path) }))
    .sort((left, right) => right.started.localeCompare(left.started));
}

function findPages(directory: string, depth: number): string[] {
  return readDirectoryEntries(directory).flatMap((entry) => {
    const { name } = entry;
    if (depth === 0 || !entry.isDirectory() || /^\.|^node_modules$/.test(name) || isRunName(name)) return [];
    const files =
      name === 'findings' ? readDirectoryEntries(join(directory, name)).filter((file) => file.isFile()) : [];
    const pages = files.map((file) => file.name).filter((file) => isRunName(file) && file.endsWith('.html'));
    return [...pages, ...findPages(join(directory, name), depth - 1)].map((path) => `${name}/${path}`);
  });
}

/** The page's title is the only place where a search stores its verdict and its number of findings. */
function readTitle(file: string): string {
  const title = /<title>([^<]*)</.exec(attempt(() => readFileSync(file, 'utf8')) ?? '')?.[1] ?? '';
  return title.replaceAll(/&(amp|lt|gt|quot|#39);/g, (_entity, name: string) => ENTITIES[name]);
}
