/** Finds the package manager of a project, and the commands with which users and pipelines call it. */
import { existsSync } from 'node:fs';
import { dirname, join, matchesGlob, relative } from 'node:path';
import { z } from 'zod';
import { tryReadFile } from '../../base/attempt.ts';
import { UsageError, messageOf } from '../../base/errors.ts';
import { readJson } from '../../base/files/json-file.ts';
import { quoted } from '../../base/shell.ts';
import { PNPM_WORKSPACE, WORKSPACES, readWorkspaces } from '../../project/folders.ts';

export interface PackageManager {
  readonly name: 'npm' | 'pnpm' | 'yarn';
  /** The relative path from the project to the root of its workspace, or `.`. */
  readonly root: string;
  /** The files in the root that an installation reads. The first is the lock file, which may not exist yet. */
  readonly files: readonly string[];
  /** Installs the package manager itself on a machine that has only Node.js. */
  readonly setup: readonly string[];
  /** Installs what the lock file lists, with the development dependencies even if NODE_ENV is `production`. */
  readonly install: string;
  /** Replaces `install` in a repository that has no lock file. */
  readonly installUnlocked: string;
  /** The environment variable that names the directory in which downloads are kept. */
  readonly cacheVariable: string;
  /** Runs the installed program whose name follows. It never downloads a package of that name. */
  readonly exec: string;
  readonly add: (archive: string) => string;
  /** Installs the packages whose names follow, as development dependencies. */
  readonly addByName: string;
  readonly isPlugAndPlay?: boolean;
}

const Dependencies = z.looseObject({ splitbrain: z.string().optional() }).optional();
/** Some projects keep comments among their scripts, also as lists, so other values than strings are tolerated. */
const Scripts = z.record(z.string(), z.string().catch(''));
const Manifest = z.object({
  name: z.string().optional().catch(undefined),
  type: z.string().optional(),
  scripts: Scripts.optional().catch(undefined),
  packageManager: z.string().optional(),
  workspaces: WORKSPACES.optional(),
  dependencies: Dependencies,
  devDependencies: Dependencies,
});

/** npm comes last, because an accidental `npm install` leaves its lock file in any project. */
const MARKERS = [
  ['pnpm-lock.yaml', 'pnpm'],
  [PNPM_WORKSPACE, 'pnpm'],
  ['yarn.lock', 'yarn'],
  ['.yarnrc.yml', 'yarn'],
  ['npm-shrinkwrap.json', 'npm'],
  ['package-lock.json', 'npm'],
];
/** Dependencies with install scripts. None is needed, but pnpm 11 and later fail until each is allowed or denied. */
const INSTALL_SCRIPTS = ['cpu-features', 'esbuild', 'protobufjs', 'ssh2'];
const COREPACK = 'corepack enable';

/** Undefined if the directory has no package.json. */
export function readManifest(directory: string): z.infer<typeof Manifest> | undefined {
  const file = join(directory, 'package.json');
  try {
    return existsSync(file) ? Manifest.parse(readJson(file)) : undefined;
  } catch (error) {
    const why = error instanceof z.ZodError ? z.prettifyError(error) : messageOf(error);
    throw new UsageError(`${relative('.', file)} cannot be read; fix the file, and run init again: ${why}`);
  }
}

interface WorkspaceRoot {
  readonly root: string;
  readonly isProjectTheRoot: boolean;
  /** The major version in the field `packageManager` of package.json, if there is such a field. */
  readonly pinnedMajor: string | undefined;
  readonly has: (file: string) => boolean;
  readonly read: (file: string) => string;
}

export function findPackageManager(project: string): PackageManager {
  const directory = findWorkspaceRoot(project, project) ?? project;
  const root = relative(project, directory) || '.';
  const pinned = /^(npm|pnpm|yarn)@(\d*)/.exec(readManifest(directory)?.packageManager ?? '');
  const workspace: WorkspaceRoot = {
    root,
    isProjectTheRoot: root === '.' && readWorkspaces(directory) !== undefined,
    pinnedMajor: pinned?.[2],
    has: (file) => existsSync(join(directory, file)),
    read: (file) => tryReadFile(join(directory, file)),
  };
  const name = pinned?.[1] ?? MARKERS.find(([file]) => workspace.has(file))?.[1];
  if (name === 'pnpm') return describePnpm(workspace);
  return name === 'yarn' ? describeYarn(workspace) : describeNpm(workspace);
}

function describeNpm({ root, has }: WorkspaceRoot): PackageManager {
  return {
    name: 'npm',
    root,
    files: [has('npm-shrinkwrap.json') ? 'npm-shrinkwrap.json' : 'package-lock.json'],
    setup: [],
    install: 'npm ci --include=dev',
    installUnlocked: 'npm install --include=dev --no-package-lock',
    cacheVariable: 'npm_config_cache',
    exec: 'npx --no-install',
    add: (archive) => `npm install --save-dev ${quoted(archive)}`,
    addByName: 'npm install --save-dev',
  };
}

function describePnpm({ root, isProjectTheRoot, pinnedMajor, has, read }: WorkspaceRoot): PackageManager {
  const major = pinnedMajor ?? findPnpmVersion(read);
  const scriptsToDeny =
    Number(major) < 11 ? [] : INSTALL_SCRIPTS.filter((name) => !read(PNPM_WORKSPACE).includes(name));
  const flags = scriptsToDeny.map((name) => `--allow-build=!${name}`);
  if (isProjectTheRoot) flags.unshift('--workspace-root');
  const addByName = ['pnpm add --save-dev', ...flags.map(quoted)].join(' ');
  return {
    name: 'pnpm',
    root,
    files: ['pnpm-lock.yaml', ...[PNPM_WORKSPACE].filter(has)],
    setup: [pinnedMajor !== undefined ? COREPACK : `npm install --global pnpm@${major}`],
    install: 'pnpm install --frozen-lockfile --prod=false',
    installUnlocked: 'pnpm install --no-lockfile --prod=false',
    cacheVariable: 'PNPM_HOME',
    exec: 'pnpm exec',
    add: (archive) => `${addByName} ${quoted(archive)}`,
    addByName,
  };
}

function describeYarn({ root, isProjectTheRoot, pinnedMajor, has, read }: WorkspaceRoot): PackageManager {
  const hasModernFiles = has('.yarnrc.yml') || read('yarn.lock').includes('__metadata:');
  const isClassic = pinnedMajor === undefined ? !hasModernFiles : pinnedMajor === '1';
  const flags = isClassic && isProjectTheRoot ? '--dev --ignore-workspace-root-check' : '--dev';
  return {
    name: 'yarn',
    root,
    files: isClassic ? ['yarn.lock'] : ['yarn.lock', '.yarnrc.yml'],
    setup: [COREPACK],
    install: isClassic ? 'yarn install --frozen-lockfile --production=false' : 'yarn install --immutable',
    installUnlocked: `yarn install ${isClassic ? '--no-lockfile --production=false' : '--no-immutable'}`,
    cacheVariable: isClassic ? 'YARN_CACHE_FOLDER' : 'YARN_GLOBAL_FOLDER',
    exec: 'yarn run',
    add: (archive) => `yarn add ${flags} ${quoted(`splitbrain@file:${archive}`)}`,
    addByName: `yarn add ${flags}`,
    isPlugAndPlay: !isClassic && !/^\s*nodeLinker:\s*["']?(node-modules|pnpm)/m.test(read('.yarnrc.yml')),
  };
}

/** The shell command that installs in the root. It looks for the lock file, which `init` may not see yet. */
export function formatInstallation({ files: [lock], install, installUnlocked }: PackageManager): string {
  return `if [ -f ${lock} ]; then ${install}; else ${installUnlocked}; fi`;
}

function findWorkspaceRoot(project: string, directory: string): string | undefined {
  const patterns = readWorkspaces(directory);
  const matches = (pattern: string): boolean =>
    matchesGlob(relative(directory, project), pattern.replaceAll(/^!?(\.\/)?|\/$/g, ''));
  if (patterns !== undefined && directory === project) return directory;
  // The last pattern that matches decides, and one that begins with ! excludes the project.
  if (patterns?.findLast(matches)?.startsWith('!') === false) return directory;
  if (existsSync(join(directory, '.git')) || dirname(directory) === directory) return undefined;
  return findWorkspaceRoot(project, dirname(directory));
}

/** The major version that installed the project, or else one that can read its lock file. */
function findPnpmVersion(read: (file: string) => string): string {
  const installed = /packageManager\W+pnpm@(\d+)/.exec(read('node_modules/.modules.yaml'))?.[1];
  const format = /lockfileVersion\W+(\d+)/.exec(read('pnpm-lock.yaml'))?.[1];
  const majorByLockFormat: Partial<Record<string, string>> = { 5: '7', 6: '8' };
  return installed ?? majorByLockFormat[format ?? ''] ?? '10';
}
