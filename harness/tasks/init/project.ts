/**
 * The user's project, as `init` sees it: where it lies in its repository, and whether a pipeline could install it.
 * splitbrain comes as an archive, and package.json has only its path. So an installation that works on the user's
 * machine often fails on every other one, and `init` prints the commands that fix it.
 */
import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { basename, dirname, join, relative, resolve, sep } from 'node:path';
import { UsageError } from '../../base/errors.ts';
import { quoted } from '../../base/shell.ts';
import { version } from '../../base/version.ts';
import { type PackageManager, readManifest } from './package-manager.ts';

/** A file that `init` writes unless it exists. */
export interface Template {
  /** Relative to the project. */
  readonly path: string;
  readonly text: string;
  /** The advice to print if the file exists with other content. By default, `init` says how to get the new text. */
  readonly ifKept?: (existing: string) => string | undefined;
}

/** A sentence for the user, followed by its commands. */
export type Step = readonly [sentence: string, ...commands: string[]];

export interface Pipeline {
  readonly files: readonly Template[];
  /** What the user does after the commit. */
  readonly steps: readonly Step[];
}

/** The commands that a CI job runs in the project, between the installation and the suite. */
export type Preparation = readonly string[];

export interface ProjectLocation {
  /** The relative path from the project to the top of the repository. */
  readonly top: string;
  /** The relative path from the top to the project: `.` or `services/api`. */
  readonly directory: string;
  /** The name for files and jobs. It includes the directory, so each project in a repository has its own gate. */
  readonly name: string;
}

function findUp(name: string, directory: string): string | undefined {
  if (existsSync(join(directory, name))) return directory;
  return dirname(directory) === directory ? undefined : findUp(name, dirname(directory));
}

export function findModule(project: string, name: string): string | undefined {
  return ['ts', 'mts', 'js', 'mjs']
    .map((end) => `${name}.${end}`)
    .find((file) => existsSync(join(project, file)));
}

export function isInRepository(project: string): boolean {
  return findUp('.git', project) !== undefined;
}

export function isTracked(project: string, path: string): boolean {
  return spawnSync('git', ['ls-files', '--error-unmatch', '--', path], { cwd: project }).status === 0;
}

/** Where the project lies in its repository. A project outside any repository counts as the top of one. */
export function locateProject(project: string): ProjectLocation {
  const top = findUp('.git', project) ?? project;
  const directory = relative(top, project).replaceAll(sep, '/');
  // Pipelines expand variables and patterns in paths, and have no way to escape them all.
  const [special] = /[^\p{L}\p{N} ._@/-]/u.exec(directory) ?? [];
  if (special !== undefined)
    throw new UsageError(
      `--ci: a CI pipeline cannot use the directory ${quoted(directory)}, ` +
        `because its path contains ${JSON.stringify(special)}; ` +
        'rename the directory, or run init in a different one',
    );
  return {
    top: relative(project, top) || '.',
    directory: directory || '.',
    name: ['splitbrain', ...(directory.match(/[\p{L}\p{N}]+/gu) ?? [])].join('-'),
  };
}

/** What the user must do so that a fresh clone can install splitbrain. Nothing, if it can already. */
export function listInstallationSteps(project: string, manager: PackageManager): Step[] {
  const manifest = readManifest(project);
  const source = (manifest?.devDependencies?.splitbrain ?? manifest?.dependencies?.splitbrain)?.trim();
  const archiveToPack = `<checkout of splitbrain>/splitbrain-${version()}.tgz`;
  if (source === undefined) {
    const create = manifest === undefined ? ['npm init --yes', 'npm pkg set type=module'] : [];
    const sentence =
      'Install splitbrain in this folder. To create the archive, run `npm pack` in a checkout of splitbrain:';
    return [[sentence, ...create, ...listVendorCommands(manager, archiveToPack, basename(archiveToPack))]];
  }
  const path = /^(?:file:|link:|portal:|git\+file:|(?=[./~]))(.*)/.exec(source)?.[1];
  if (path === undefined) return [];
  const isArchive = /\.(?:tgz|tar\.gz)$/.test(path);
  const isInside =
    resolve(project, path).startsWith(resolve(project, manager.root) + sep) && !/^[/~]/.test(path);
  if (isArchive && isInside && existsSync(resolve(project, path)))
    return isTracked(project, path)
      ? []
      : [['Add the splitbrain archive to git, so that CI can install it:', formatForceAdd(path)]];
  const sentence =
    `package.json installs splitbrain from ${source}, ` +
    'which CI will not have. Copy the archive into the project:';
  if (isArchive && existsSync(resolve(project, path)))
    return [[sentence, ...listVendorCommands(manager, quoted(path), basename(path))]];
  return [[sentence, ...listVendorCommands(manager, archiveToPack, basename(archiveToPack))]];
}

export function listPackageSteps(project: string, manager: PackageManager, names: readonly string[]): Step[] {
  const { dependencies, devDependencies } = readManifest(project) ?? {};
  const missing = names.filter((name) => (dependencies?.[name] ?? devDependencies?.[name]) === undefined);
  return missing.length === 0
    ? []
    : [['Install the packages that the target needs:', [manager.addByName, ...missing].join(' ')]];
}

function listVendorCommands({ add }: PackageManager, from: string, name: string): string[] {
  const path = `vendor/${name}`;
  return [`mkdir -p vendor && cp ${from} vendor/`, add(`./${path}`), formatForceAdd(path)];
}

/** The command that adds the file even if git ignores it. Many projects ignore `*.tgz` or `vendor/`. */
function formatForceAdd(path: string): string {
  return `git add --force ${quoted(path)}`;
}
