/** `postgres`: a service that needs no further description. options.ts says what holds for all databases. */
import { readdirSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { z } from 'zod';
import { attempt } from '../../../base/attempt.ts';
import { UsageError, messageOf } from '../../../base/errors.ts';
import { hostAndPort } from '../../../cluster/access.ts';
import { findLocalUser } from '../../../platform/process/user.ts';
import type { Placement, System } from '../../system.ts';
import { withPostgres } from '../queries.ts';
import { type DatabaseOptions, OPTIONS, assertOptions, findExecutable } from './options.ts';

/** Options of `postgres`. */
export interface PostgresOptions extends DatabaseOptions {
  /** SQL that runs once on the empty database, before the application starts. */
  readonly setup?: string;
}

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

/** The newest version first. */
function listPostgresDirectories(): string[] {
  return POSTGRES_HOMES.flatMap(([home, pattern]) =>
    (attempt(() => readdirSync(home)) ?? [])
      .filter((name) => pattern.test(name))
      .sort((a, b) => b.localeCompare(a, 'en', { numeric: true }))
      .map((name) => join(home, name, 'bin')),
  );
}
