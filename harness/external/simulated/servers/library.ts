/**
 * Compiles the library that makes a server take turns (turns/). That happens on first use, so installing splitbrain
 * needs no compiler, and the library fits this machine's glibc.
 */
import { spawnSync } from 'node:child_process';
import { chmodSync, readFileSync, readSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { tryReadFile } from '../../../base/attempt.ts';
import { UsageError } from '../../../base/errors.ts';
import { buildOnce } from '../../../base/loading/cache.ts';
import { findOnPath } from '../../../platform/executable.ts';
import { withFile } from '../../../platform/process/with-file.ts';

const SOURCES = fileURLToPath(new URL('turns/', import.meta.url));
const FLAGS = ['-std=gnu11', '-O1', '-shared', '-fPIC', '-pthread', '-U_FORTIFY_SOURCE', '-Wl,-z,now'];
const NEEDS = 'simulated PostgreSQL and Redis need';
const INSTALL = 'on Debian: apt-get install gcc libc6-dev';

/**
 * A program gets the library and its data directory as descriptors 3 and 4. So their names are the same in every run,
 * and it does not matter whether the program's user may enter the directories above them.
 */
export const ENVIRONMENT = { LD_PRELOAD: '/proc/self/fd/3', LC_ALL: 'C', TZ: 'UTC' };
export const DATA_PATH = '/proc/self/fd/4';

/** Why this machine cannot simulate PostgreSQL and Redis, with the remedy. */
export function findTurnsObstacle(): string | undefined {
  const noCompiler = `${NEEDS} a C compiler; install one (${INSTALL})`;
  return findPlatformObstacle() ?? (findCompiler() === undefined ? noCompiler : undefined);
}

/** An obstacle that no package removes. */
export function findPlatformObstacle(): string | undefined {
  if (process.platform !== 'linux' || !process.arch.endsWith('64'))
    return `${NEEDS} 64-bit Linux; use a Linux container or virtual machine`;
  if (tryReadFile('/proc/self/maps').includes('/ld-musl-'))
    return `${NEEDS} glibc, but this machine has musl; use a system such as Debian`;
  return undefined;
}

function findCompiler(): string | undefined {
  return findOnPath('cc') ?? findOnPath('gcc') ?? findOnPath('clang');
}

/** For the key of anything cached that depends on the library. */
export function describeLibrary(): unknown {
  return [FLAGS, readdirSync(SOURCES).map((name) => readFileSync(join(SOURCES, name), 'utf8'))];
}

/** Writes the library, or that of some of its source files. */
export function writeLibrary(
  file: string,
  sources = readdirSync(SOURCES).filter((name) => name.endsWith('.c')),
): void {
  const bytes = buildOnce([sources, describeLibrary()], () => {
    const args = [...FLAGS, '-o', file, ...sources, '-ldl'];
    const { status, stderr, error } = spawnSync(findCompiler() ?? 'cc', args, { cwd: SOURCES });
    if (status === 0) return readFileSync(file);
    throw new UsageError(
      `cannot compile the library for simulated servers; install a C compiler with glibc's headers (${INSTALL}), ` +
        `or use --runtime process\n${error?.message ?? String(stderr).trim()}`,
    );
  });
  writeFileSync(file, bytes);
  chmodSync(file, 0o755);
}

/** Throws unless the program will load the library. Without it, the program would start as a real server. */
export function assertPreloadable(executable: string, library: number): void {
  const head = Buffer.alloc(2);
  withFile(executable, 'r', (descriptor) => readSync(descriptor, head));
  // With this variable, the dynamic linker lists what it has loaded, and runs nothing.
  const { stdout, stderr } = spawnSync(executable, ['--version'], {
    env: { ...ENVIRONMENT, LD_TRACE_LOADED_OBJECTS: '1' },
    stdio: ['ignore', 'pipe', 'pipe', library],
  });
  if (String(head) !== '#!' && String(stdout).includes(ENVIRONMENT.LD_PRELOAD)) return;
  const problem = String(stderr).includes('LD_PRELOAD')
    ? 'it cannot load a library from the temporary directory; set TMPDIR to one that is not mounted noexec'
    : "it is a script, or is linked statically; put the directory of the server's own program first on PATH";
  throw new UsageError(`${executable} cannot be simulated: ${problem}, or use --runtime process`);
}
