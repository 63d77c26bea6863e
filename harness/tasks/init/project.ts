/**
 * The user's project, as `init` sees it: where it lies in its repository, and whether a pipeline could install it.
 * splitbrain comes as an archive, and npm records only the archive's path. So an installation that works on the user's
 * machine often fails on every other one, and `init` prints the commands that fix it.
 */
import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { basename, dirname, join, relative, resolve, sep } from 'node:path';
import { z } from 'zod';
import { UsageError, messageOf } from '../../base/errors.ts';
import { readJson } from '../../base/files/json-file.ts';
import { quoted } from '../../base/shell.ts';
import { version } from '../../base/version.ts';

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

/** Where a pipeline finds the project. */
export interface ProjectLocation {
  /** The relative path from the project to the top of the repository. */
  readonly top: string;
  /** The relative path from the top to the project: `.` or `services/api`. */
  readonly directory: string;
  /** The name for files and jobs. It includes the directory, so each project in a repository has its own gate. */
  readonly name: string;
}

/** Without `--no-install`, npx would run whatever the registry has under this name. */
export const SPLITBRAIN = 'npx --no-install splitbrain';

/** Also installs splitbrain where NODE_ENV is `production`. */
export const INSTALL = 'npm ci --include=dev';

const Dependencies = z.object({ splitbrain: z.string().optional() }).optional();
const Manifest = z.object({ dependencies: Dependencies, devDependencies: Dependencies });

/** The nearest directory, from this one upwards, that has an entry of this name. */
function findUp(name: string, directory: string): string | undefined {
  if (existsSync(join(directory, name))) return directory;
  return dirname(directory) === directory ? undefined : findUp(name, dirname(directory));
}

export function isInRepository(project: string): boolean {
  return findUp('.git', project) !== undefined;
}

/** Whether git tracks this file, or a file in this directory. */
export function isTracked(project: string, path: string): boolean {
  return spawnSync('git', ['ls-files', '--error-unmatch', '--', path], { cwd: project }).status === 0;
}

/** The path of the lock file, which may not exist yet. A workspace uses the lock file of a parent directory. */
export function findLockFile(project: string): string {
  const isInstalled = readDependencySource(project) !== undefined;
  const directory = (isInstalled ? findUp('package-lock.json', project) : undefined) ?? project;
  return relative(project, join(directory, 'package-lock.json'));
}

/** Where the project lies in its repository. A project outside any repository counts as the top of one. */
export function locateProject(project: string): ProjectLocation {
  const top = findUp('.git', project) ?? project;
  const directory = relative(top, project).replaceAll(sep, '/');
  // Pipelines expand variables and patterns in paths, and have no way to escape them all.
  const [special] = /[^\p{L}\p{N} ._@/-]/u.exec(directory) ?? [];
  if (special !== undefined)
    throw new UsageError(
      `--ci: a pipeline cannot name the directory ${quoted(directory)}, because of ${JSON.stringify(special)}; ` +
        'rename it, or run init in another one',
    );
  return {
    top: relative(project, top) || '.',
    directory: directory || '.',
    name: ['splitbrain', ...(directory.match(/[\p{L}\p{N}]+/gu) ?? [])].join('-'),
  };
}

/** The source of splitbrain in the project's package.json, such as `file:../splitbrain-0.1.0.tgz`. */
function readDependencySource(project: string): string | undefined {
  const file = join(project, 'package.json');
  if (!existsSync(file)) return undefined;
  try {
    const { dependencies, devDependencies } = Manifest.parse(readJson(file));
    return (devDependencies?.splitbrain ?? dependencies?.splitbrain)?.trim();
  } catch (error) {
    const why = error instanceof z.ZodError ? z.prettifyError(error) : messageOf(error);
    throw new UsageError(`package.json cannot be read; mend it, and run init again: ${why}`);
  }
}

/** What the user must do until `npm ci` installs splitbrain in a fresh clone. Nothing, if it does so already. */
export function installationSteps(project: string): Step[] {
  const source = readDependencySource(project);
  const packed = `<checkout of splitbrain>/splitbrain-${version()}.tgz`;
  if (source === undefined) {
    const manifest = existsSync(join(project, 'package.json')) ? [] : ['npm init --yes'];
    const sentence = 'Install splitbrain in this folder. `npm pack` in its checkout makes the archive:';
    return [[sentence, ...manifest, ...vendorCommands(packed, basename(packed))]];
  }
  const path = /^(?:file:|git\+file:|(?=[./~]))(.*)/.exec(source)?.[1];
  if (path === undefined) return [];
  const isArchive = /\.(?:tgz|tar\.gz)$/.test(path);
  const isInside = resolve(project, path).startsWith(project + sep) && !/^[/~]/.test(path);
  if (isArchive && isInside && existsSync(resolve(project, path)))
    return isTracked(project, path) ? [] : [['Add the archive, which `npm ci` needs:', forceAdd(path)]];
  const sentence = `package.json takes splitbrain from ${source}, which other machines lack. Bring the archive here:`;
  if (isArchive && existsSync(resolve(project, path)))
    return [[sentence, ...vendorCommands(quoted(path), basename(path))]];
  return [[sentence, ...vendorCommands(packed, basename(packed))]];
}

function vendorCommands(from: string, name: string): string[] {
  const path = `vendor/${name}`;
  return [
    `mkdir -p vendor && cp ${from} vendor/`,
    `npm install --save-dev ${quoted(`./${path}`)}`,
    forceAdd(path),
  ];
}

/** The command that adds the file even if git ignores it. Many projects ignore `*.tgz` or `vendor/`. */
function forceAdd(path: string): string {
  return `git add --force ${quoted(path)}`;
}
