/**
 * Reads the catalogue. The search is developed with the first half. So only the second half tells how it does with
 * mistakes that it has not seen.
 */
import { existsSync, readdirSync } from 'node:fs';
import { requireNames } from '../row.ts';
import type { Mistake } from './mistake.ts';

export const HALVES = ['first', 'second'] as const;

export interface Half {
  readonly half: (typeof HALVES)[number];
}

export type Planted = Mistake & Half;

export function readCatalogue(): Promise<Planted[]> {
  return readHalves<Mistake>(new URL('./', import.meta.url));
}

/** The `mistakes` of all files in the folders of the halves within `parent`. */
export async function readHalves<T>(parent: URL): Promise<(T & Half)[]> {
  const all: (T & Half)[] = [];
  for (const half of HALVES) {
    const folder = new URL(`./${half}/`, parent);
    const files = existsSync(folder) ? readdirSync(folder).filter((file) => file.endsWith('.ts')) : [];
    for (const file of files.toSorted()) {
      const { mistakes } = (await import(new URL(file, folder).href)) as { mistakes: readonly T[] };
      all.push(...mistakes.map((mistake) => ({ ...mistake, half })));
    }
  }
  return all;
}

/** `names` are of mistakes or targets; none selects all. Throws a UsageError for an unknown name or half. */
export function chooseMistakes<T extends Pick<Planted, 'name' | 'target' | 'half'>>(
  all: readonly T[],
  names: readonly string[],
  half?: string,
  option = '--catalogue',
): T[] {
  const known = new Set([...all.map(({ target }) => target), ...all.map(({ name }) => name)]);
  requireNames(option, 'mistake or target', names, [...known]);
  requireNames('--half', 'half', half === undefined ? [] : [half], HALVES);
  return all
    .filter(({ name, target }) => names.length === 0 || names.includes(name) || names.includes(target))
    .filter((mistake) => half === undefined || mistake.half === half);
}
