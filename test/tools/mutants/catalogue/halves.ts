/**
 * Reads the catalogue. The search is developed with the first half. So only the second half tells how it does with
 * mistakes that it has not seen.
 */
import { existsSync, readdirSync } from 'node:fs';
import { requireNames } from '../row.ts';
import type { Mistake } from './mistake.ts';

export const HALVES = ['first', 'second'] as const;

export interface Planted extends Mistake {
  readonly half: (typeof HALVES)[number];
}

/** The `mistakes` of all files in the folders of the halves. */
export async function readCatalogue(): Promise<Planted[]> {
  const all: Planted[] = [];
  for (const half of HALVES) {
    const folder = new URL(`./${half}/`, import.meta.url);
    const files = existsSync(folder) ? readdirSync(folder).filter((file) => file.endsWith('.ts')) : [];
    for (const file of files.toSorted()) {
      const { mistakes } = (await import(new URL(file, folder).href)) as { mistakes: readonly Mistake[] };
      all.push(...mistakes.map((mistake) => ({ ...mistake, half })));
    }
  }
  return all;
}

/** `names` are of mistakes or targets; none selects all. Throws a UsageError for an unknown name or half. */
export function chooseMistakes(all: readonly Planted[], names: readonly string[], half?: string): Planted[] {
  const known = new Set([...all.map(({ target }) => target), ...all.map(({ name }) => name)]);
  requireNames('--catalogue', 'mistake or target', names, [...known]);
  requireNames('--half', 'half', half === undefined ? [] : [half], HALVES);
  return all
    .filter(({ name, target }) => names.length === 0 || names.includes(name) || names.includes(target))
    .filter((mistake) => half === undefined || mistake.half === half);
}
