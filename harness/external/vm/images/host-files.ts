/** Finds the files of this machine that go into an image: a program with its libraries, or a whole directory. */
import { spawnSync } from 'node:child_process';
import { existsSync, lstatSync, readdirSync, readlinkSync, realpathSync, statSync } from 'node:fs';
import { basename, dirname, join, posix } from 'node:path';
import { UsageError } from '../../../base/errors.ts';
import { LIMITS, withinLimit } from '../../../base/limits.ts';
import type { Members } from './squash.ts';

export interface TreeOptions {
  /** Whether links stay links, as on a mounted volume. Otherwise they are followed. */
  readonly keepsLinks?: boolean;
  readonly keepsTimes?: boolean;
  readonly isLeftOut?: (source: string) => boolean;
}

/** Adds a file, or a directory with all that it has. Sockets, devices and broken links are left out. */
export function addTree(members: Members, source: string, path: string, options: TreeOptions = {}): void {
  const add = (from: string, to: string, ancestors: readonly string[]): void => {
    if (ancestors.length > 0 && (changesByItself(from) || options.isLeftOut?.(from) === true)) return;
    withinLimit(LIMITS.guestFiles, `--runtime vm: ${source}`, members.size, 'more');
    const isLink = ancestors.length > 0 && options.keepsLinks === true && lstatSync(from).isSymbolicLink();
    if (isLink) return void members.set(to, { type: 'link', to: readlinkSync(from) });
    const real = existsSync(from) ? realpathSync(from) : undefined;
    if (real === undefined || ancestors.includes(real)) return;
    const found = statSync(real);
    if (found.isFile())
      members.set(to, { type: 'file', source: real, keepsTime: options.keepsTimes === true });
    if (!found.isDirectory()) return;
    members.set(to, { type: 'directory' });
    for (const name of readdirSync(real).sort())
      add(join(from, name), posix.join(to, name), [...ancestors, real]);
  };
  add(source, path, []);
}

/**
 * Whether the path is a Git repository or a store of runs, which change although the program stays the same. A store
 * without runs is recognized by its name and its private mode.
 */
export function changesByItself(path: string): boolean {
  const isNewStore = basename(path) === 'store' && (lstatSync(path).mode & 0o777) === 0o700;
  return basename(path) === '.git' || isNewStore || existsSync(join(path, 'latest', 'test.json'));
}

/** The shared libraries of these programs and libraries, with the dynamic linker. A static program has none. */
export function listLibraries(files: readonly string[]): { found: string[]; missing: string[] } {
  if (files.length === 0) return { found: [], missing: [] };
  const env = { PATH: process.env['PATH'], LC_ALL: 'C' };
  const { stdout, error } = spawnSync('ldd', files, { encoding: 'utf8', env, maxBuffer: Infinity });
  if (error !== undefined)
    throw new UsageError(`--runtime vm: cannot run ldd: ${error.message}; install libc-bin`);
  const list = (pattern: RegExp): string[] => [
    ...new Set([...stdout.matchAll(pattern)].map(([, name]) => name)),
  ];
  return {
    found: list(/^\t(?:\S+ => )?(\/.+) \(0x/gm).map((path) => posix.normalize(path)),
    missing: list(/^\t(\S+) => not found/gm),
  };
}

/** Prefixes that many programs share. */
const SHARED_PREFIXES = ['/', '/usr', '/usr/local'];

/**
 * The directories in which an interpreter or a runtime has its own files. A JDK or a Python of pyenv has a prefix to
 * itself. Debian's Python has the directories of /usr/lib whose names begin with `python`.
 */
export function listInstallation(program: string): string[] {
  const prefix = dirname(dirname(program));
  if (basename(dirname(program)) !== 'bin') return [];
  if (!SHARED_PREFIXES.includes(prefix))
    return existsSync(join(prefix, 'lib'))
      ? ['lib', 'conf', 'pyvenv.cfg'].map((name) => join(prefix, name))
      : [];
  const [stem] = basename(program).split(/[\d.]/);
  const belongsToProgram = (name: string): boolean => name.split(/[\d.]/)[0] === stem;
  return ['/usr/lib', '/usr/lib/x86_64-linux-gnu', '/usr/local/lib', '/usr/share']
    .filter((directory) => existsSync(directory))
    .flatMap((directory) =>
      readdirSync(directory)
        .filter(belongsToProgram)
        .map((name) => join(directory, name)),
    );
}
