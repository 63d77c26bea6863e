/** What a suite needs from git: the commit and its tree, and the files of the base. It changes no repository. */
import { join } from 'node:path';
import { HarnessError, UsageError } from '../base/errors.ts';
import { git } from '../base/files/git.ts';
import type { Header } from './journal.ts';

export interface Revision extends Pick<Header, 'checkout'> {
  readonly tree?: string;
}

/** Without git, as in an image, the variable SPLITBRAIN_COMMIT names the commit. */
export function readRevision(directory: string): Revision {
  const found = git(directory, ['rev-parse', 'HEAD', 'HEAD^{tree}']);
  if (found === undefined) {
    const commit = process.env['SPLITBRAIN_COMMIT'] ?? '';
    return commit === '' ? {} : { checkout: { commit, dirty: false } };
  }
  const [commit, tree] = found.split('\n');
  // Untracked files do not count, because the store may be one.
  const dirty = git(directory, ['status', '--porcelain', '--untracked-files=no']) !== '';
  return { checkout: { commit, dirty }, tree };
}

/** The commit of a branch, a tag or an abbreviation; undefined if the clone lacks it. */
export function resolveCommit(directory: string, ref: string): string | undefined {
  return git(directory, ['rev-parse', '--verify', '--quiet', '--end-of-options', `${ref}^{commit}`]);
}

export interface Base {
  readonly root: string;
  readonly commit: string;
}

/** Throws a UsageError if there is no repository, or if the clone lacks the ref. */
export function findBase(directory: string, ref: string): Base {
  const root = git(directory, ['rev-parse', '--show-toplevel']);
  if (root === undefined)
    throw new UsageError(`--base: git finds no repository at ${directory}; remove the option`);
  const commit = resolveCommit(root, ref);
  if (commit === undefined)
    throw new UsageError(
      `--base: this clone has no commit "${ref}"; fetch it first, as CI often clones only one commit`,
    );
  return { root, commit };
}

/** Whether the working tree has exactly the files of the base commit. */
export function isUnchanged({ root, commit }: Base): boolean {
  return resolveCommit(root, 'HEAD') === commit && git(root, ['diff', '--quiet', commit]) !== undefined;
}

export function checkOut({ root, commit }: Base, scratch: string): string {
  const path = join(scratch, 'base');
  // A separate index leaves the repository's own index untouched.
  const env = { ...process.env, GIT_INDEX_FILE: join(scratch, 'index') };
  const commands = [
    ['read-tree', commit],
    ['checkout-index', '--all', `--prefix=${path}/`],
  ];
  if (commands.every((args) => git(root, args, { env }) !== undefined)) return path;
  throw new HarnessError(`git cannot check out ${commit.slice(0, 10)}`);
}

export function listChangedFiles({ root, commit }: Base, names: readonly string[]): string[] {
  const patterns = names.map((name) => `:(glob)**/${name}`);
  const changed = git(root, ['diff', '--name-only', commit, '--', ...patterns]);
  if (changed === undefined)
    throw new HarnessError(`git cannot compare the files with ${commit.slice(0, 10)}`);
  return changed.split('\n').filter((line) => line !== '');
}

export function findFiles({ root }: Base, name: string): string[] {
  const pattern = `:(glob)**/${name}`;
  const found = git(root, ['ls-files', '-z', '--cached', '--others', '--exclude-standard', pattern]);
  if (found === undefined) throw new HarnessError(`git cannot list the files of ${root}`);
  return found.split('\0').flatMap((path) => (path === '' ? [] : join(root, path)));
}
