/**
 * Where a run came from: the directory of its command, and the commit. A run that failed in CI is repeated in another
 * checkout, so commands and repros name a user's target relative to that directory.
 */
import { existsSync, realpathSync } from 'node:fs';
import { basename, dirname, join, relative, resolve, sep } from 'node:path';
import { UsageError } from '../base/errors.ts';
import { git } from '../base/files/git.ts';
import { followMove, isPath } from './target/load-target.ts';
import type { TestPlan } from '../store/results.ts';

const GIT_LIMIT_MS = 2000;

/** The fields of a plan that tell where this command runs. */
export function readOrigin(target: string, cwd = process.cwd()): Pick<TestPlan, 'cwd' | 'checkout'> {
  const ask = (...words: string[]): string | undefined => git(cwd, words, { timeout: GIT_LIMIT_MS });
  const commit = ask('rev-parse', '--verify', 'HEAD');
  if (commit === undefined) return { cwd };
  // Untracked files, such as the store, do not make the checkout dirty. An untracked target does.
  const lacksTarget = isPath(target) && ask('ls-files', '--error-unmatch', '--', target) === undefined;
  const dirty = lacksTarget || ask('status', '--porcelain', '--untracked-files=no') !== '';
  return { cwd, checkout: { commit, dirty } };
}

/** A target's path relative to a directory. A registered name stays as it is. */
export function targetFrom(directory: string, target: string): string {
  if (!isPath(target)) return target;
  const path = relative(directory, resolve(directory, target)).split(sep).join('/');
  return path.startsWith('../') ? path : `./${path}`;
}

/** The target for a command line. A file below the working directory gets a relative path, valid in every checkout. */
export function targetInCommand(target: string): string {
  const path = targetFrom(process.cwd(), target);
  return path.startsWith('../') ? target : path;
}

/**
 * Finds the target of a repro, which names it relative to its own directory. A pipeline's artifact is unpacked at any
 * depth, and its store may have lain outside the project. So the end of that path is then looked for in the working
 * directory, and in the directories above the repro. Returns the recorded path if nothing is found.
 */
export function locateReproTarget(target: string, directory: string): string {
  const recorded = resolve(directory, target);
  if (existsSync(followMove(recorded))) return recorded;
  const names = target.split(/[/\\]/).filter((name) => !['', '.', '..'].includes(name));
  const endings = names.map((_, dropped) => join(...names.slice(dropped)));
  const above = [resolve(directory)];
  while (dirname(above[0]) !== above[0]) above.unshift(dirname(above[0]));
  const candidates = [
    resolve(endings[0]),
    ...above.toReversed().map((parent) => join(parent, endings[0])),
    ...endings.slice(1).map((ending) => resolve(ending)),
  ];
  return candidates.find((path) => existsSync(followMove(path))) ?? recorded;
}

/**
 * Finds the target of a stored run, also from another directory or in another checkout. Throws a UsageError if its file
 * is gone. `maelstrom test` writes its targets beside its runs, so they move with the store.
 */
export function locateTarget({ target, cwd }: TestPlan, directory: string): string {
  if (!isPath(target)) return target;
  const beside = dirname(realpathSync(directory));
  const elsewhere = cwd === undefined ? [] : [targetFrom(cwd, target), resolve(cwd, target)];
  const found = [target, ...elsewhere, join(beside, basename(target))].map(followMove).find(existsSync);
  if (found !== undefined) return found;
  throw new UsageError(
    `the run's target file ${resolve(cwd ?? '', target)} does not exist; restore it, or copy it into ${beside}`,
  );
}
