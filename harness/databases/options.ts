/**
 * What the databases share: their options, and the search for their programs. All of them acknowledge a write only when
 * it is on disk, so a lost write is the application's fault. None asks for a password: a process listens only on
 * loopback, and a container only in the run's own network.
 */
import { spawnSync } from 'node:child_process';
import { delimiter } from 'node:path';
import { z } from 'zod';
import { UsageError } from '../base/errors.ts';
import { only } from '../base/strict-object.ts';
import { MissingPackage } from '../platform/apt.ts';
import { findOnPath } from '../platform/executable.ts';
import { IMAGE } from '../platform/image/shape.ts';
import type { Image } from '../external/system.ts';

/** Options of `redis`. */
export interface DatabaseOptions {
  /**
   * The version to run, such as `16` or `'7.2'`. A local server must have this version. A container uses the official
   * image with this tag. Default: the version of the local server, or else of Debian's package.
   */
  readonly version?: string | number;
  /** The image to run. The server then always runs in a container. */
  readonly image?: Image;
  /** The server's configuration, such as `{ max_connections: 20 }`. These values replace splitbrain's defaults. */
  readonly settings?: Readonly<Record<string, string | number>>;
}

const UNKNOWN_VERSION = '?';
const INVALID_VERSION = "expected a version, such as 16 or '7.2'";
export const OPTIONS = {
  version: z.union([z.string().regex(/^\d+(\.\d+)*$/, INVALID_VERSION), z.number()], INVALID_VERSION),
  image: IMAGE,
  settings: z.record(z.string(), z.union([z.string(), z.number()], 'expected a string or a number')),
};

export function assertOptions(name: string, fields: z.ZodRawShape, options: unknown): void {
  const issue = only(fields).partial().safeParse(options).error?.issues[0];
  if (issue !== undefined)
    throw new UsageError([name, issue.path.join('.'), issue.message].filter(Boolean).join(': '));
}

/** An image that splitbrain builds from Debian's packages has no entrypoint for the server. */
export function mayHaveEntrypoint({ version, image }: DatabaseOptions): boolean {
  return image === undefined ? version !== undefined : typeof image === 'string' || 'build' in image;
}

/**
 * The first program on PATH, or in the extra directories, that has the version. Throws a UsageError if none has.
 *
 * @param debianPackage undefined if no package can have the version
 */
export function findExecutable(
  program: string,
  debianPackage: string | undefined,
  extraDirectories: readonly string[],
  options: DatabaseOptions,
): string {
  const { version, image } = options;
  if (image !== undefined) throw new UsageError(`${program} has an image, so it runs only in a container`);
  const files = listFiles(program, extraDirectories);
  const readVersion = (file: string): string => inspectServer(file, program).version;
  const found = files.find(
    (file) => version === undefined || `${readVersion(file)}.`.startsWith(`${version}.`),
  );
  if (found !== undefined) return found;
  const message = explainMissing(program, debianPackage, version, [...new Set(files.map(readVersion))]);
  if (debianPackage === undefined) throw new UsageError(message);
  throw new MissingPackage(message, { name: debianPackage, version: version?.toString() });
}

export interface InstalledServer {
  readonly product: string;
  readonly version: string;
}

/**
 * In the order in which `findExecutable` tries them. Programs that do not tell their version are left out.
 *
 * @param product what the program is, unless it says that it is a fork
 */
export function listServers(
  product: string,
  program: string,
  extraDirectories: readonly string[],
): InstalledServer[] {
  return listFiles(program, extraDirectories)
    .map((file) => inspectServer(file, product))
    .filter(({ version }) => version !== UNKNOWN_VERSION);
}

function listFiles(program: string, extraDirectories: readonly string[]): string[] {
  const directories = [...(process.env['PATH'] ?? '').split(delimiter), ...extraDirectories];
  return [...new Set(directories.flatMap((directory) => findOnPath(program, directory) ?? []))];
}

function inspectServer(file: string, product: string): InstalledServer {
  // MySQL begins with its path, which may have a version too.
  const output = String(spawnSync(file, ['--version']).stdout).replace(/^\/.*?(?= {2}Ver )/, '');
  return {
    product: /MariaDB|Valkey/.exec(output)?.[0] ?? product,
    version: /\d+\.[\d.]*\d/.exec(output)?.[0] ?? UNKNOWN_VERSION,
  };
}

function explainMissing(
  program: string,
  debianPackage: string | undefined,
  version: DatabaseOptions['version'],
  installed: readonly string[],
): string {
  if (installed.length > 0)
    return `this machine has ${program} ${installed.join(', ')}, but not ${version}; put that version on PATH`;
  if (version !== undefined) return `this machine has no ${program}; put version ${version} on PATH`;
  return `this machine has no ${program}; install it (on Debian: apt-get install ${debianPackage})`;
}
