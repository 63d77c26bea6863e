/**
 * Reads the mistakes, which are in sets. The search is developed with the earlier sets. So only the last set tells how
 * it does with mistakes that it has not seen.
 */
import { existsSync, readdirSync } from 'node:fs';
import { requireNames } from '../row.ts';
import type { Mistake } from './mistake.ts';

export const SETS = ['first', 'second', 'third', 'fourth'] as const;

export interface InSet {
  readonly set: (typeof SETS)[number];
}

export type Planted = Mistake & InSet;

export function readCatalogue(): Promise<Planted[]> {
  return readSets<Mistake>(new URL('./', import.meta.url));
}

/** The `mistakes` of all files in the folders of the sets within `parent`. */
export async function readSets<T>(parent: URL): Promise<(T & InSet)[]> {
  const all: (T & InSet)[] = [];
  for (const set of SETS) {
    const folder = new URL(`./${set}/`, parent);
    const files = existsSync(folder) ? readdirSync(folder).filter((file) => file.endsWith('.ts')) : [];
    for (const file of files.toSorted()) {
      const { mistakes } = (await import(new URL(file, folder).href)) as { mistakes: readonly T[] };
      all.push(...mistakes.map((mistake) => ({ ...mistake, set })));
    }
  }
  return all;
}

/** `names` are of mistakes or targets; none selects all. Throws a UsageError for an unknown name or set. */
export function chooseMistakes<T extends Pick<Planted, 'name' | 'target' | 'set'>>(
  all: readonly T[],
  names: readonly string[],
  set?: string,
  option = '--catalogue',
): T[] {
  const known = new Set([...all.map(({ target }) => target), ...all.map(({ name }) => name)]);
  requireNames(option, 'mistake or target', names, [...known]);
  requireNames('--set', 'set', set === undefined ? [] : [set], SETS);
  return all
    .filter(({ name, target }) => names.length === 0 || names.includes(name) || names.includes(target))
    .filter((mistake) => set === undefined || mistake.set === set);
}
