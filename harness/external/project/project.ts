/**
 * A project without a target. Its package.json takes the place of the target's file, so that repros, regressions and
 * suites can name it as they name any target.
 */
import { existsSync, statSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { z } from 'zod';
import { UsageError } from '../../base/errors.ts';
import { readJson } from '../../base/files/json-file.ts';
import { app } from '../app/app.ts';
import { lookForDriverFrom } from '../databases/mysql/client.ts';
import { mysql } from '../databases/mysql/service.ts';
import { postgres } from '../databases/postgres/service.ts';
import { redis } from '../databases/redis/service.ts';
import type { System } from '../system.ts';
import { type Database, type FoundDatabases, type SqlDatabase, findDatabases } from './databases.ts';
import { findExampleFile, parseVariables, readProjectFile } from './variables.ts';

export const MANIFEST = 'package.json';
/** No search for races kills the server. Tests may leave a pool open for each file. */
const SERVERS = {
  postgres: () => postgres({ settings: { fsync: 'off', synchronous_commit: 'off', max_connections: 300 } }),
  mysql: () => mysql({ settings: { innodb_flush_log_at_trx_commit: 0, max_connections: 300 } }),
};
/**
 * A variable that is left out could lead the tests to a real database. Of the values, only the name of a test
 * database is used.
 */
const ENV_FILES = ['.env.test.local', '.env.test', '.env.test.example', '.env.local', '.env'];
const USUAL_VARIABLES = parseVariables(
  '#DATABASE_URL=\n#REDIS_URL=redis://\n#PGHOST=\n#PGPORT=\n#PGUSER=\n#PGDATABASE=\n#MYSQL_HOST=\n#MYSQL_TCP_PORT=',
);

const PACKAGES = z.record(z.string(), z.unknown()).catch({});
const FIELDS = z.object({ name: z.string().catch(''), dependencies: PACKAGES, devDependencies: PACKAGES });

export function describeProject(directory: string): { name: string; system: System } {
  const found = readDatabases(directory);
  lookForDriverFrom(resolve(directory, MANIFEST));
  const db = SERVERS[found.sql]();
  const system = app<string>({
    uses: { db, ...(found.kinds.includes('redis') && { redis: redis() }) },
  });
  return { name: /\w[\w.-]*$/.exec(readManifest(directory).name)?.[0] ?? 'app', system };
}

/** @param given the server that a target has chosen */
export function readDatabases(
  directory: string,
  given?: SqlDatabase,
): FoundDatabases & { readonly sql: SqlDatabase } {
  const { dependencies, devDependencies } = readManifest(directory);
  const files = [ENV_FILES, findExampleFile(directory) ?? []].flat();
  const variables = files
    .filter((name) => statSync(join(directory, name), { throwIfNoEntry: false })?.isFile())
    .flatMap((name) => parseVariables(readProjectFile(directory, name)));
  const packages = Object.keys({ ...dependencies, ...devDependencies });
  // A project that shows no database gets PostgreSQL, and so do names such as DB_HOST.
  const { sql = 'postgres' } = findDatabases(packages, variables, given);
  return { ...findDatabases(packages, [...variables, ...USUAL_VARIABLES], sql), sql };
}

/** Tests may drop their database, and some refuse any but the one that they have named for tests. */
export function nameTestDatabase({ all, owners, sql }: FoundDatabases, projectName?: string): string {
  const names = all.flatMap(({ part, value }, at) => {
    if (owners[at] !== sql) return [];
    return part === 'name' ? value : (URL.parse(value)?.pathname.slice(1) ?? []);
  });
  return names.find((name) => /^[\w-]*test[\w-]*$/i.test(name)) ?? projectName ?? 'splitbrain_test';
}

function readManifest(directory: string): z.infer<typeof FIELDS> {
  const file = join(directory, MANIFEST);
  const { data } = FIELDS.safeParse(existsSync(file) ? readJson(file) : {});
  if (data === undefined) throw new UsageError(`${file}: expected an object`);
  return data;
}
