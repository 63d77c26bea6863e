/** `postgres`: a service that needs no further description. options.ts says what holds for all databases. */
import { readdirSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { attempt } from '../../base/attempt.ts';
import { hostAndPort } from '../../cluster/access.ts';
import { findLocalUser } from '../../platform/process/user.ts';
import type { Placement, System } from '../../external/system.ts';
import { withPostgres } from './client.ts';
import { createFirstData } from './initdb-cache.ts';
import {
  type DatabaseOptions,
  type InstalledServer,
  OPTIONS,
  assertOptions,
  findExecutable,
  listServers,
  mayHaveEntrypoint,
} from '../options.ts';
import { runSetup } from './setup.ts';
import { LOCALE, listInitdbAttempts, writeStartScript } from './start.ts';
import { SETUP, findSetupFile } from '../setup-file.ts';

/** Options of `postgres`. */
export interface PostgresOptions extends DatabaseOptions {
  /**
   * SQL that runs once on the empty database, before the application starts. You can also give the path or URL of an
   * SQL file. A relative path starts at the file that calls `postgres`. The SQL may be the output of `pg_dump`.
   */
  readonly setup?: string | URL;
  /** How text is sorted, such as `'sv_SE.utf8'` or `'C'`. Default: the image's locale, or else `'en_US.utf8'`. */
  readonly locale?: string;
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
  // The default leaves files in /dev/shm after each kill.
  dynamic_shared_memory_type: 'mmap',
};

/**
 * Defines a real PostgreSQL server, which runs as a local process if it is installed, and otherwise in a container.
 * @example
 * const db = postgres({ version: 16, setup: 'CREATE TABLE item (name text PRIMARY KEY, stock int)' });
 * const system = app({ uses: { db }, image: 'shop', env: ({ db }) => ({ DATABASE_URL: db.url }) });
 */
export function postgres(options: PostgresOptions = {}): System<'db'> {
  assertOptions('postgres', { ...OPTIONS, setup: SETUP, locale: LOCALE }, options);
  const { version, image, settings, setup, locale } = options;
  const file = findSetupFile(setup, postgres);
  const debianPackage = version === undefined ? 'postgresql' : `postgresql-${String(version).split('.')[0]}`;
  const find = (): string => findExecutable('postgres', debianPackage, listPostgresDirectories(), options);
  const createArgs = (directory: string, usesEntrypoint: boolean) => (node: Placement<'db'>) => {
    const { host, port } = hostAndPort(node.listen.db);
    const allSettings = Object.entries({ ...POSTGRES_SETTINGS, ...settings, listen_addresses: host, port });
    return [
      '-ec',
      writeStartScript(locale, usesEntrypoint),
      'sh',
      directory,
      ...allSettings.flatMap(([name, value]) => ['-c', `${name}=${value}`]),
    ];
  };
  return {
    kind: 'service',
    image: image ?? (version === undefined ? { debian: ['postgresql'] } : `postgres:${version}`),
    command: 'sh',
    args: createArgs('/usr/local/bin', mayHaveEntrypoint(options)),
    env: ({ data }) => ({ PGDATA: `${data}/pg` }),
    ports: { db: 5432 },
    user: 'postgres',
    stopSignal: 'SIGINT',
    count: 1,
    protocol: 'postgres',
    locate() {
      const executable = find();
      return {
        args: createArgs(dirname(executable), false),
        user: findLocalUser('postgres') === undefined ? 'nobody' : 'postgres',
        prepareData: (env, user) => createFirstData(executable, locale, env, user),
      };
    },
    findServer: () => ({
      kind: 'postgres',
      executable: find(),
      settings: { ...POSTGRES_SETTINGS, ...settings },
      initdb: listInitdbAttempts(locale),
    }),
    ready: ({ reach, timeoutMs }) => withPostgres(reach.db, timeoutMs, (client) => client.query('SELECT 1')),
    async setup({ reach, timeoutMs }) {
      if (setup !== undefined)
        await runSetup(file === undefined ? String(setup) : { file }, reach.db, timeoutMs);
    },
  };
}

export function listPostgresServers(): InstalledServer[] {
  return listServers('PostgreSQL', 'postgres', listPostgresDirectories());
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
