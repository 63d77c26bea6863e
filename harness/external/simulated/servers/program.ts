/** What differs between PostgreSQL and Redis in the simulator: their settings, their user, and their first data. */
import { spawnSync } from 'node:child_process';
import { closeSync, openSync, realpathSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { UsageError } from '../../../base/errors.ts';
import { findLocalUser } from '../../../platform/process/user.ts';
import { initializeOnce } from '../../databases/postgres/initdb-cache.ts';
import type { ServerProgram } from '../../system.ts';
import { DataDirectory, type Snapshot } from '../../../platform/process/data-directory.ts';
import { DATA_PATH, ENVIRONMENT, describeLibrary, writeLibrary } from './library.ts';

/** These only make a start cheaper, so the user's settings replace them. */
const POSTGRES_DEFAULTS = {
  shared_buffers: '16MB',
  max_files_per_process: 200,
  huge_pages: 'off',
  jit: 'off',
};
/** These replace the user's, whose values would leave the simulation or wait outside a turn. */
const POSTGRES_FIXED = {
  listen_addresses: '127.0.0.1',
  port: 5432,
  unix_socket_directories: '',
  dynamic_shared_memory_type: 'mmap',
  logging_collector: 'off',
  log_destination: 'stderr',
  log_hostname: 'off',
};
const REDIS_FIXED = {
  bind: '127.0.0.1',
  port: 6379,
  dir: DATA_PATH,
  daemonize: 'no',
  'io-threads': 1,
  'jemalloc-bg-thread': 'no',
};

export interface Installation {
  readonly args: readonly string[];
  readonly data: DataDirectory;
  /** The data with which each run begins. */
  readonly template: Snapshot;
}

/** Sets up a server in an empty directory. */
export function install(
  { kind, executable, settings, initdb = [], initialData }: ServerProgram,
  home: string,
): Installation {
  if (kind === 'redis') {
    const all = Object.entries({ ...settings, ...REDIS_FIXED });
    const args = all.flatMap(([name, value]) => [`--${name}`, String(value)]);
    const data = new DataDirectory(join(home, 'data'), undefined);
    return { args, data, template: data.read(initialData) };
  }
  const data = new DataDirectory(join(home, 'data'), findLocalUser('postgres') ?? findLocalUser('nobody'));
  const initialize = (): Snapshot => {
    runInitdb(join(dirname(realpathSync(executable)), 'initdb'), initdb, data, home);
    return data.read();
  };
  const template =
    initialData === undefined
      ? initializeOnce(executable, [initdb, describeLibrary()], initialize)
      : // The statistics depend on the timing of the migration, and would decide when autovacuum runs.
        new Map(data.read(join(initialData, 'pg'))).set('pg_stat', new Map());
  const version = Number((template.get('PG_VERSION') as Buffer).toString());
  const all = {
    ...POSTGRES_DEFAULTS,
    ...settings,
    ...POSTGRES_FIXED,
    ...(version >= 18 && { io_method: 'sync' }),
  };
  const args = Object.entries(all).flatMap(([name, value]) => ['-c', `${name}=${value}`]);
  return { args: ['-D', DATA_PATH, ...args], data, template };
}

/** With a fixed clock, process id and randomness, so the cluster has the same identifier on every machine. */
function runInitdb(
  initdb: string,
  attempts: readonly (readonly string[])[],
  data: DataDirectory,
  home: string,
): void {
  const library = join(home, 'machine.so');
  writeLibrary(library, ['machine.c']);
  const problems = new Set<string>();
  for (const flags of attempts) {
    const descriptors = [library, data.path].map((path) => openSync(path, 'r'));
    const { status, stderr, error } = spawnSync(initdb, [...flags, DATA_PATH], {
      ...data.owner,
      cwd: '/',
      env: { ...ENVIRONMENT, PATH: process.env['PATH'] },
      stdio: ['ignore', 'ignore', 'pipe', ...descriptors],
    });
    for (const descriptor of descriptors) closeSync(descriptor);
    if (status === 0) return;
    problems.add(error?.message ?? String(stderr).trim());
  }
  throw new UsageError(`${initdb} failed: ${[...problems].join('\n')}`);
}
