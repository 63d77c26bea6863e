/**
 * `postgres` and `redis`: services that need no further description. Both acknowledge a write only when it is on disk,
 * so a lost write is the application's fault. Neither asks for a password: a process listens only on loopback, and a
 * container only in the run's own network.
 */
import { spawnSync } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { delimiter, dirname, join } from 'node:path';
import { z } from 'zod';
import { attempt } from '../../base/attempt.ts';
import { UsageError, messageOf } from '../../base/errors.ts';
import { hostAndPort } from '../../cluster/access.ts';
import { findOnPath } from '../../platform/executable.ts';
import { findLocalUser } from '../../platform/process/user.ts';
import { IMAGE, only } from '../shape.ts';
import type { Image, Placement, System } from '../system.ts';
import { withPostgres, withRedis } from './queries.ts';

/** Options of `redis`. */
export interface DatabaseOptions {
  /**
   * The version to run, such as `16` or `'7.2'`. A local server must have it, and a container gets the official image
   * with this tag. Default: the local server's, or else that of Debian's package.
   */
  readonly version?: string | number;
  /** The image to run. The server then always runs in a container. */
  readonly image?: Image;
  /** Settings of the server by their own names, such as `{ max_connections: 20 }`. They replace the defaults. */
  readonly settings?: Readonly<Record<string, string | number>>;
}

/** Options of `postgres`. */
export interface PostgresOptions extends DatabaseOptions {
  /** SQL that runs once on the empty database, before the application starts. */
  readonly setup?: string;
}

const NO_VERSION = "expected a version, such as 16 or '7.2'";
const OPTIONS = {
  version: z.union([z.string().regex(/^\d+(\.\d+)*$/, NO_VERSION), z.number()], NO_VERSION),
  image: IMAGE,
  settings: z.record(z.string(), z.union([z.string(), z.number()], 'expected a string or a number')),
};

/** Where packages keep the versions of PostgreSQL, outside PATH: Debian, Red Hat and Homebrew. */
const POSTGRES_HOMES = [
  ['/usr/lib/postgresql', /^\d/],
  ['/usr', /^pgsql-/],
  ['/opt/homebrew/opt', /^postgresql/],
  ['/usr/local/opt', /^postgresql/],
] as const;
const POSTGRES_SETTINGS = {
  fsync: 'on',
  synchronous_commit: 'on',
  unix_socket_directories: '',
  // The default leaves files in /dev/shm after each kill.
  dynamic_shared_memory_type: 'mmap',
};
export const INITDB_FLAGS = [
  '--no-sync',
  '--wal-segsize=1',
  '--auth=trust',
  '--username=postgres',
  '--encoding=UTF8',
  '--no-locale',
];
/** Its arguments are the directory of the programs, if known, and then those of the server. */
const START_POSTGRES = `
  PATH=$1:$PATH:$(echo /usr/lib/postgresql/*/bin); shift; cd "\${PGDATA%/*}"
  if [ ! -f "$PGDATA/ready" ]; then
    rm -rf "$PGDATA"
    initdb ${INITDB_FLAGS.join(' ')} > /dev/null
    echo 'host all all all trust' >> "$PGDATA/pg_hba.conf"; touch "$PGDATA/ready"
  fi
  rm -f "$PGDATA/postmaster.pid"; exec postgres "$@"`;
const REDIS_SETTINGS = { appendonly: 'yes', appendfsync: 'always', save: '', 'protected-mode': 'no' };

/** Defines a real PostgreSQL server: a local process if this machine has the program, and otherwise a container. */
export function postgres(options: PostgresOptions = {}): System<'db'> {
  assertOptions('postgres', { ...OPTIONS, setup: z.string('expected SQL as one text') }, options);
  const { version, image, settings, setup } = options;
  const find = (): string => findExecutable('postgres', 'postgresql', listPostgresDirectories(), options);
  const createArgs = (directory: string) => (node: Placement<'db'>) => {
    const { host, port } = hostAndPort(node.listen.db);
    const all = Object.entries({ ...POSTGRES_SETTINGS, ...settings, listen_addresses: host, port });
    return [
      '-ec',
      START_POSTGRES,
      'sh',
      directory,
      ...all.flatMap(([name, value]) => ['-c', `${name}=${value}`]),
    ];
  };
  return {
    kind: 'service',
    image: image ?? (version === undefined ? { debian: ['postgresql'] } : `postgres:${version}`),
    command: 'sh',
    args: createArgs('/usr/local/bin'),
    env: ({ data }) => ({ PGDATA: `${data}/pg`, LC_ALL: 'C' }),
    ports: { db: 5432 },
    user: 'postgres',
    stopSignal: 'SIGINT',
    count: 1,
    protocol: 'postgres',
    locate: () => ({
      args: createArgs(dirname(find())),
      user: findLocalUser('postgres') === undefined ? 'nobody' : 'postgres',
    }),
    findServer: () => ({
      kind: 'postgres',
      executable: find(),
      settings: { ...POSTGRES_SETTINGS, ...settings },
    }),
    ready: ({ reach, timeoutMs }) => withPostgres(reach.db, timeoutMs, (client) => client.query('SELECT 1')),
    async setup({ reach, timeoutMs }) {
      if (setup === undefined) return;
      await withPostgres(reach.db, timeoutMs, (client) =>
        client.query(setup).catch((error: unknown) => {
          throw new UsageError(`postgres: setup: ${messageOf(error)}`, { cause: error });
        }),
      );
    },
  };
}

/** Defines a real Redis server: a local process if this machine has the program, and otherwise a container. */
export function redis(options: DatabaseOptions = {}): System<'db'> {
  assertOptions('redis', OPTIONS, options);
  const { version, image, settings } = options;
  const find = (): string => findExecutable('redis-server', 'redis-server', [], options);
  return {
    kind: 'service',
    image: image ?? (version === undefined ? { debian: ['redis-server'] } : `redis:${version}`),
    command: 'redis-server',
    args({ listen, data }) {
      const { host, port } = hostAndPort(listen.db);
      const all = Object.entries({ ...REDIS_SETTINGS, ...settings, bind: host, port, dir: data });
      return all.flatMap(([name, value]) => [`--${name}`, value]);
    },
    ports: { db: 6379 },
    count: 1,
    protocol: 'redis',
    locate: () => ({ command: find() }),
    findServer: () => ({ kind: 'redis', executable: find(), settings: { ...REDIS_SETTINGS, ...settings } }),
    ready: ({ reach, timeoutMs }) => withRedis(reach.db, timeoutMs, (client) => client.ping()),
  };
}

function assertOptions(name: string, fields: z.ZodRawShape, options: unknown): void {
  const issue = only(fields).partial().safeParse(options).error?.issues[0];
  if (issue !== undefined)
    throw new UsageError([name, issue.path.join('.'), issue.message].filter(Boolean).join(': '));
}

/** The newest version first. */
function listPostgresDirectories(): string[] {
  return POSTGRES_HOMES.flatMap(([home, pattern]) =>
    (attempt(() => readdirSync(home)) ?? [])
      .filter((name) => pattern.test(name))
      .sort((a, b) => b.localeCompare(a, 'en', { numeric: true }))
      .map((name) => join(home, name, 'bin')),
  );
}

/** The first program on PATH, or in the further directories, that has the version. Throws a UsageError if none has. */
function findExecutable(
  program: string,
  debianPackage: string,
  further: readonly string[],
  options: DatabaseOptions,
): string {
  const { version, image } = options;
  if (image !== undefined) throw new UsageError(`${program} has an image, so it runs only in a container`);
  const directories = [...(process.env['PATH'] ?? '').split(delimiter), ...further];
  const files = [...new Set(directories.flatMap((directory) => findOnPath(program, directory) ?? []))];
  const readVersion = (file: string): string =>
    /\d+\.[\d.]*\d/.exec(String(spawnSync(file, ['--version']).stdout))?.[0] ?? '?';
  const found = files.find(
    (file) => version === undefined || `${readVersion(file)}.`.startsWith(`${version}.`),
  );
  if (found !== undefined) return found;
  if (files.length === 0)
    throw new UsageError(
      `this machine has no ${program}; install it (on Debian: apt-get install ${debianPackage})`,
    );
  const versions = [...new Set(files.map(readVersion))].join(', ');
  throw new UsageError(
    `this machine has ${program} ${versions}, but not ${version}; put that version on PATH`,
  );
}
