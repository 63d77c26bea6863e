/**
 * A project without a target. Its package.json takes the place of the target's file, so that repros, regressions and
 * suites can name it as they name any target.
 */
import { existsSync, statSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { attempt } from '../base/attempt.ts';
import { UsageError } from '../base/errors.ts';
import { readJson } from '../base/files/json-file.ts';
import { app } from '../external/app/app.ts';
import { lookForDriverFrom } from '../databases/mysql/client.ts';
import { mysql } from '../databases/mysql/service.ts';
import type { DatabaseOptions } from '../databases/options.ts';
import { postgres } from '../databases/postgres/service.ts';
import { redis } from '../databases/redis/service.ts';
import type { System } from '../external/system.ts';
import { type Database, type FoundDatabases, type SqlDatabase, findDatabases } from './databases.ts';
import { type DeclaredServer, listDeclaredServers, listWorkflowVariables } from './declared.ts';
import { MANIFEST, MANIFEST_FIELDS, listDependencies, listFolders } from './folders.ts';
import { type Variable, findExampleFile, parseVariables, readProjectFile } from './variables.ts';

/** No search for races kills the server. Tests may leave a pool open for each file. */
export const SERVERS: Record<Database, (options?: DatabaseOptions) => System> = {
  postgres: (options) =>
    postgres({ ...options, settings: { fsync: 'off', synchronous_commit: 'off', max_connections: 300 } }),
  mysql: (options) =>
    mysql({ ...options, settings: { innodb_flush_log_at_trx_commit: 0, max_connections: 300 } }),
  redis,
};
/**
 * A variable that is left out could lead the tests to a real database. Of the values, only the name of a test
 * database is used.
 */
const ENV_FILES = ['.env.test.local', '.env.test', '.env.test.example', '.env.local', '.env'];
const USUAL_VARIABLES = parseVariables(
  '#DATABASE_URL=\n#REDIS_URL=redis://\n#PGHOST=\n#PGPORT=\n#PGUSER=\n#PGDATABASE=\n#MYSQL_HOST=\n#MYSQL_TCP_PORT=',
);

/** Such packages bring their own driver, as `@nestjs/bullmq` and `connect-redis` do. */
const NEAR_REDIS = /redis|valkey|\bbull(?:mq)?\b/;

export interface ProjectDatabases extends FoundDatabases {
  readonly sql: SqlDatabase;
  /** `kinds` has Redis if the project's own folder shows it. This holds for any sign of it. */
  readonly mayUseRedis: boolean;
  readonly declared: Readonly<Partial<Record<Database, DeclaredServer>>>;
}

/** What one or more folders show. */
interface Signs {
  readonly packages: readonly string[];
  readonly variables: readonly Variable[];
}

/** Loading a target must be quick, so servers.ts looks at the machine only when a search begins. */
export function describeProject(directory: string): { name: string; system: System } {
  const { sql, mayUseRedis } = readDatabases(directory);
  const system = app<string>({
    uses: { db: SERVERS[sql](), ...(mayUseRedis && { redis: redis() }) },
  });
  return { name: /\w[\w.-]*$/.exec(readName(directory))?.[0] ?? 'app', system };
}

/** @param given the server that a target has chosen */
export function readDatabases(directory: string, given?: SqlDatabase): ProjectDatabases {
  const folders = listFolders(directory);
  for (const folder of folders) lookForDriverFrom(resolve(folder, MANIFEST));
  const servers = listDeclaredServers(folders);
  const near: Signs = { packages: listDependencies(directory), variables: readEnvFiles(directory) };
  const further = folders.slice(1).flatMap((folder) => attempt(() => readEnvFiles(folder)) ?? []);
  const wide: Signs = {
    packages: folders.flatMap(listDependencies),
    variables: [...near.variables, ...further, ...listWorkflowVariables(servers)],
  };
  const declaredSql = servers.flatMap(({ kind }) => (kind === 'redis' ? [] : kind));
  // A project that shows no database gets PostgreSQL, and so do names such as DB_HOST.
  const sql =
    given ?? chooseSql(near, declaredSql) ?? chooseSql(wide, declaredSql) ?? declaredSql.at(0) ?? 'postgres';
  const found = findDatabases(wide.packages, [...wide.variables, ...USUAL_VARIABLES], sql);
  const declared = Object.fromEntries(servers.toReversed().map((server) => [server.kind, server]));
  const hasRedisPackage = wide.packages.some((name) => NEAR_REDIS.test(name));
  return {
    ...found,
    sql,
    kinds: findDatabases(near.packages, near.variables, sql).kinds,
    mayUseRedis: found.kinds.includes('redis') || hasRedisPackage || 'redis' in declared,
    declared,
  };
}

/** Variables say the most. Of several drivers, the tests use one whose server the project declares. */
function chooseSql(
  { packages, variables }: Signs,
  declared: readonly SqlDatabase[],
): SqlDatabase | undefined {
  const served = packages.filter((name) => declared.some((kind) => kind === findDatabases([name], []).sql));
  return findDatabases(served.length > 0 ? served : packages, variables).sql;
}

function readEnvFiles(folder: string): Variable[] {
  return [ENV_FILES, findExampleFile(folder) ?? []]
    .flat()
    .filter((name) => statSync(join(folder, name), { throwIfNoEntry: false })?.isFile())
    .flatMap((name) => parseVariables(readProjectFile(folder, name)));
}

/**
 * Tests may drop their database, and some refuse any but the one that they have named for tests. A project that names
 * none means the one that its init scripts have filled.
 */
export function nameTestDatabase(
  { all, owners, sql, declared }: ProjectDatabases,
  projectName?: string,
): string {
  const names = all.flatMap(({ part, value }, at) => {
    if (owners[at] !== sql) return [];
    return part === 'name' ? value : (URL.parse(value)?.pathname.slice(1) ?? []);
  });
  const filled = declared[sql]?.scripts.length ? declared[sql].database : undefined;
  return names.find((name) => /^[\w-]*test[\w-]*$/i.test(name)) ?? projectName ?? filled ?? 'splitbrain_test';
}

/** Unlike the files of other packages, the project's own must be readable. */
function readName(directory: string): string {
  const file = join(directory, MANIFEST);
  const { data } = MANIFEST_FIELDS.safeParse(existsSync(file) ? readJson(file) : {});
  if (data === undefined) throw new UsageError(`${file}: expected an object`);
  return data.name;
}
