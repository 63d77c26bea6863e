/** Runs splitbrain on one of the project's own regressions, while its bug is back in the sources. */
import { globSync, mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { isOwnFailure } from '../../../harness/repro/tasks/regression.ts';
import { readStoredRun } from '../../../harness/repro/run/stored-run.ts';
import { BUGS } from '../../fixtures/regressions/bugs.ts';
import { plant } from '../mutants/catalogue/patch.ts';
import { PROJECT, splitbrain } from '../mutants/command.ts';

const FOLDER = join(PROJECT, 'test/fixtures/regressions');

export const REGRESSIONS = globSync('*.json', { cwd: FOLDER })
  .map((file) => basename(file, '.json'))
  .toSorted();

export const fileOf = (name: string): string => join(FOLDER, `${name}.json`);

const createScratch = () => mkdtempDisposableSync(join(tmpdir(), 'regressions-'));

/** Returns what the command has printed. */
export async function runWithBug(
  name: string,
  args: readonly string[],
  signal: AbortSignal,
): Promise<string> {
  using scratch = createScratch();
  return (await splitbrain(args, signal, plant(BUGS[name], scratch.path).nodeArgs)).stdout;
}

/** Whether the stored run itself fails as it was stored. An outdated file does not, since a neighbour may stand in. */
export async function catchesBug(name: string, signal: AbortSignal): Promise<boolean> {
  const stored = await readStoredRun(fileOf(name));
  if (stored.isOutdated) return false;
  using store = createScratch();
  await runWithBug(name, ['replay', fileOf(name), '--out', store.path], signal);
  return isOwnFailure(stored, await readStoredRun(join(store.path, 'latest')));
}
