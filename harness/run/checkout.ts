/**
 * Records where a run was made (the working directory and the git commit), and finds the run's target file again later.
 * A run that failed in CI is usually repeated in another checkout, where absolute paths mean nothing. So commands and
 * repros name the target by a relative path, and a lookup tries several directories.
 */
import { existsSync, realpathSync } from 'node:fs';
import { basename, dirname, join, relative, resolve, sep } from 'node:path';
import { UsageError } from '../base/errors.ts';
import { git } from '../base/files/git.ts';
import { isPath } from './target/reference.ts';
import type { TestPlan } from '../store/results.ts';

/** The commit is only a label in reports, so a slow repository may not delay a run for longer than this. */
const GIT_TIMEOUT_MS = 2000;

/** Returns the fields of a plan that say where this command runs. `checkout` is absent outside a git repository. */
export function readOrigin(target: string, cwd = process.cwd()): Pick<TestPlan, 'cwd' | 'checkout'> {
  const runGit = (...args: string[]): string | undefined => git(cwd, args, { timeout: GIT_TIMEOUT_MS });
  const commit = runGit('rev-parse', '--verify', 'HEAD');
  if (commit === undefined) return { cwd };
  // Untracked files, such as the results of earlier runs, do not make the checkout dirty. An untracked target does.
  const isTargetUntracked =
    isPath(target) && runGit('ls-files', '--error-unmatch', '--', target) === undefined;
  const dirty = isTargetUntracked || runGit('status', '--porcelain', '--untracked-files=no') !== '';
  return { cwd, checkout: { commit, dirty } };
}

/** Returns the target's path relative to `directory`, such as `./test/shop.ts`. A registered name stays as it is. */
export function relativeTargetPath(directory: string, target: string): string {
  if (!isPath(target)) return target;
  const path = relative(directory, resolve(directory, target)).split(sep).join('/');
  return path.startsWith('../') ? path : `./${path}`;
}

/** A file below the working directory gets a relative path, which is valid in every checkout. */
export function formatTargetForCommand(target: string): string {
  const path = relativeTargetPath(process.cwd(), target);
  return path.startsWith('../') ? target : path;
}

/**
 * Finds the target file of a `repro.json`, which names the file relative to `reproDirectory`. That path breaks when a
 * CI artifact is unpacked at another depth. For a broken `../../app/test/shop.ts`, the function tries:
 *
 * 1. `app/test/shop.ts` in the working directory;
 * 2. `app/test/shop.ts` in the repro's directory and in each directory above it;
 * 3. `test/shop.ts` and `shop.ts` in the working directory, in case the results were stored outside the project.
 *
 * Returns the recorded path if no file is found.
 */
export function locateReproTarget(target: string, reproDirectory: string): string {
  const recordedPath = resolve(reproDirectory, target);
  if (existsSync(recordedPath)) return recordedPath;
  const segments = target.split(/[/\\]/).filter((segment) => !['', '.', '..'].includes(segment));
  const [longestSuffix, ...shorterSuffixes] = segments.map((_, start) => join(...segments.slice(start)));
  const candidates = [
    resolve(longestSuffix),
    ...listDirectoryAndAncestors(resolve(reproDirectory)).map((directory) => join(directory, longestSuffix)),
    ...shorterSuffixes.map((suffix) => resolve(suffix)),
  ];
  return candidates.find(existsSync) ?? recordedPath;
}

function listDirectoryAndAncestors(directory: string): string[] {
  const parent = dirname(directory);
  return parent === directory ? [directory] : [directory, ...listDirectoryAndAncestors(parent)];
}

/** Finds the target of a stored run, even from another directory or checkout. Throws a UsageError if it is gone. */
export function locateTarget({ target, cwd: originalCwd }: TestPlan, runDirectory: string): string {
  if (!isPath(target)) return target;
  const parentDirectory = dirname(realpathSync(runDirectory));
  const candidates = [
    target,
    // The same relative path in this checkout, and then the file in the original checkout.
    ...(originalCwd === undefined
      ? []
      : [relativeTargetPath(originalCwd, target), resolve(originalCwd, target)]),
    // `maelstrom test` writes its targets beside its run directories, so those targets move with the results.
    join(parentDirectory, basename(target)),
  ];
  const found = candidates.find(existsSync);
  if (found !== undefined) return found;
  throw new UsageError(
    `the run's target file ${resolve(originalCwd ?? '', target)} does not exist; ` +
      `restore it, or copy it into ${parentDirectory}`,
  );
}
