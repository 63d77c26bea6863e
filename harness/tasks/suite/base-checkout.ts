/**
 * A checkout of the base commit in which runs can be made. It must not run any code of the change, or a new bug would
 * look like an old one. So it links to the project's installed packages only if the dependencies are unchanged, and
 * otherwise needs `baseSetup`. Absolute paths and NODE_PATH can still lead into the working tree, so each run lists the
 * files that it loads, and does not count if one belongs to the change.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, realpathSync, symlinkSync } from 'node:fs';
import { dirname, join, relative, sep } from 'node:path';
import { HarnessError } from '../../base/errors.ts';
import { LOADED_FILES } from '../../base/loading/loaded-files.ts';
import { readDirectoryEntries } from '../../store/list.ts';
import { type Base, listChangedFiles, checkOut, findFiles } from '../../suite/git.ts';
import { type Launched, type LaunchOptions, launch } from './launch.ts';
import { tryParseJson, tryReadFile } from '../../base/attempt.ts';

export interface BaseSettings extends Base {
  /** The directory of the configuration, in which `setup` runs. */
  readonly home: string;
  readonly setup?: string | undefined;
}

/** Maps a path to the base's checkout. Undefined if the base lacks the file, or if it lies outside the repository. */
export type InBase = (path: string) => string | undefined;

/** The command that installs from each lock file. Yarn 1 ignores `--immutable`. */
const LOCK_FILES = {
  'pnpm-lock.yaml': 'pnpm install --frozen-lockfile',
  'yarn.lock': 'yarn install --immutable',
  'bun.lock*': 'bun install --frozen-lockfile',
  'package-lock.json': 'npm ci',
  'npm-shrinkwrap.json': 'npm ci',
};
/** patch-package changes installed packages, and leaves the lock file as it is. */
const PATCHES = 'patches/**/*.patch';
const MODULES = 'node_modules';
/** The directory and the name of the innermost installed package in a path. */
const INSTALLED_PACKAGE = /^(?:.*\/)?node_modules\/((?:@[^/]+\/)?[^/]+)/;
const ERROR_OUTPUT_MAX = 300;

/** Rejects with a HarnessError that says why there is no usable copy. */
export async function prepareBase(base: BaseSettings, scratch: string, signal: AbortSignal): Promise<InBase> {
  const copy = checkOut(base, scratch);
  const inBase: InBase = (path) => {
    if (!existsSync(path)) return undefined;
    const realPath = realpathSync(path);
    const inCopy = join(copy, relative(base.root, realPath));
    return isInside(base.root, realPath) && existsSync(inCopy) ? inCopy : undefined;
  };
  if (base.setup === undefined) linkInstalledPackages(base, copy);
  else await runSetupCommand(base.setup, inBase(base.home) ?? copy, signal);
  return inBase;
}

function suggestSetup(base: BaseSettings): string {
  const isOfProject = (file: string): boolean => isInside(dirname(file), base.home);
  const found = Object.entries(LOCK_FILES).find(([name]) => findFiles(base, name).some(isOfProject));
  const install = found?.[1] ?? 'npm ci';
  const example = `${install} && ${install.split(' ')[0]} run build`;
  return `give the configuration a baseSetup command that installs and builds the base commit, such as '${example}'`;
}

function linkInstalledPackages(base: BaseSettings, copy: string): void {
  const changed = listChangedFiles(base, [...Object.keys(LOCK_FILES), PATCHES]).at(0);
  if (changed !== undefined) throw new HarnessError(`${changed} has changed; ${suggestSetup(base)}`);
  const visit = (directory: string): void => {
    for (const entry of readDirectoryEntries(join(copy, directory)))
      if (entry.isDirectory() && entry.name !== MODULES) visit(join(directory, entry.name));
    linkPackages(join(directory, MODULES), base.root, copy);
  };
  visit('.');
}

/** Gives the copy a link for each package in this directory of the working tree, unless the directory is committed. */
function linkPackages(directory: string, root: string, copy: string): void {
  if (!existsSync(join(root, directory)) || existsSync(join(copy, directory))) return;
  mkdirSync(join(copy, directory));
  for (const { name } of readDirectoryEntries(join(root, directory))) {
    const path = join(directory, name);
    if (name.startsWith('@')) linkPackages(path, root, copy);
    else if (existsSync(join(root, path))) {
      const real = realpathSync(join(root, path));
      const isWorkspace = isInside(root, real) && !INSTALLED_PACKAGE.test(relative(root, real));
      // A package of the workspace is part of the change, so its link must lead to the base's version.
      symlinkSync(isWorkspace ? join(copy, relative(root, real)) : real, join(copy, path));
    }
  }
}

function isInside(directory: string, path: string): boolean {
  return relative(directory, path).split(sep)[0] !== '..';
}

/** Like `launch`, but rejects with a HarnessError if the run has loaded code that may belong to the change. */
export async function launchOnBase(
  words: readonly string[],
  launching: LaunchOptions,
  { base, scratch }: { readonly base: BaseSettings; readonly scratch: string },
): Promise<Launched> {
  const list = join(mkdtempSync(join(scratch, 'loaded-')), 'files');
  const launched = await launch(words, { ...launching, env: { [LOADED_FILES]: list } });
  const loaded = [...new Set(existsSync(list) ? readFileSync(list, 'utf8').trimEnd().split('\n') : [])];
  const fromWorkingTree = loaded.filter((path) => isInside(base.root, path) && !isInside(scratch, path));
  const relativePaths = fromWorkingTree.map((path) => relative(base.root, path));
  const projectFile = findProjectCode(relativePaths, base);
  if (projectFile !== undefined) {
    const remedy = base.setup === undefined ? suggestSetup(base) : 'let baseSetup install or build that file';
    throw new HarnessError(
      `the base commit loads ${projectFile} from the working tree, so it may run code from your change; ` +
        `use relative paths, or ${remedy}`,
    );
  }
  const lacksBuild = base.setup === undefined && /Cannot find|Could not resolve/.test(launched.error);
  return lacksBuild ? { ...launched, error: `${launched.error}; ${suggestSetup(base)}` } : launched;
}

/**
 * The first of these files of the working tree that is not from a third party. `node_modules` can hold the project's
 * code too: copies of its packages (`file:`, pnpm's `injected`), and generated code such as `.prisma`.
 */
function findProjectCode(paths: readonly string[], base: Base): string | undefined {
  const manifests = findFiles(base, 'package.json').filter(
    (file) => !INSTALLED_PACKAGE.test(relative(base.root, file)),
  );
  const projectPackageIds = new Set(manifests.map(readPackageId));
  return paths.find((path) => {
    const installed = INSTALLED_PACKAGE.exec(path);
    if (installed === null) return true;
    const [directory, name] = installed;
    if (name.startsWith('.')) return true;
    const id = readPackageId(join(base.root, directory, 'package.json'));
    return id !== undefined && projectPackageIds.has(id);
  });
}

/** `name@version`. Undefined for a manifest that cannot be read, such as one in an archive of Yarn. */
function readPackageId(manifest: string): string | undefined {
  const fields = tryParseJson(tryReadFile(manifest).trim()) as Partial<Record<string, string>> | undefined;
  return fields ? `${fields['name'] ?? ''}@${fields['version'] ?? ''}` : undefined;
}

async function runSetupCommand(command: string, cwd: string, signal: AbortSignal): Promise<void> {
  const child = spawn(command, { cwd, shell: true, signal, stdio: ['ignore', 'ignore', 'pipe'] });
  let errors = '';
  child.stderr
    .setEncoding('utf8')
    .on('data', (text: string) => (errors = (errors + text).slice(-ERROR_OUTPUT_MAX)));
  const [code] = (await once(child, 'close')) as [number | null];
  if (code !== 0)
    throw new HarnessError(
      `the baseSetup command, which prepares the base commit, failed with exit code ${String(code)} ${errors}`.trim(),
    );
}
