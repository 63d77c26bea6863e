/**
 * A project without a target. Its package.json takes the place of the target's file, so that repros, regressions and
 * suites can name it as they name any target.
 */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { z } from 'zod';
import { UsageError } from '../../base/errors.ts';
import { readJson } from '../../base/files/json-file.ts';
import { app } from '../app/app.ts';
import type { UsedService } from '../app/place.ts';
import { postgres } from '../databases/postgres/service.ts';
import { redis } from '../databases/redis/service.ts';
import type { System } from '../system.ts';
import { type Database, type FoundDatabases, findDatabases, findFixedValue } from './databases.ts';
import { findExampleFile, parseVariables, readProjectFile } from './variables.ts';

const MANIFEST = 'package.json';
/** Tests may drop their database, and some refuse one whose name lacks "test". */
const DATABASE = 'splitbrain_test';
/** No search for races kills the server. Tests may leave a pool open for each file. */
const SETTINGS = { fsync: 'off', synchronous_commit: 'off', max_connections: 300 };
const TEST_FILES = ['.env.test', '.env.test.example', '.env.test.sample'];
const USUAL_VARIABLES = parseVariables(
  '#DATABASE_URL=postgres://\n#REDIS_URL=redis://\n#PGHOST=\n#PGPORT=\n#PGUSER=\n#PGDATABASE=',
);

const PACKAGES = z.record(z.string(), z.unknown()).catch({});
const FIELDS = z.object({ name: z.string().catch(''), dependencies: PACKAGES, devDependencies: PACKAGES });

export function describeProject(directory: string): { name: string; system: System } {
  const found = readDatabases(directory);
  if (found.sql === 'mysql')
    throw new UsageError(
      `${join(directory, MANIFEST)}: this project seems to use MySQL, which races does not support. ` +
        'If its tests run on PostgreSQL, name a target with system: app({ uses: { db: postgres() }, env })',
    );
  const db = postgres({ setup: `CREATE DATABASE ${DATABASE}`, settings: SETTINGS });
  const system = app<string>({
    uses: { db, ...(found.kinds.includes('redis') && { redis: redis() }) },
    env: (place) => pointVariables(found, { postgres: place['db'] }, DATABASE),
  });
  return { name: /\w[\w.-]*$/.exec(readManifest(directory).name)?.[0] ?? 'app', system };
}

export function readDatabases(directory: string): FoundDatabases {
  const { dependencies, devDependencies } = readManifest(directory);
  const files = [findExampleFile(directory) ?? [], TEST_FILES].flat();
  const variables = files
    .filter((name) => existsSync(join(directory, name)))
    .flatMap((name) => parseVariables(readProjectFile(directory, name)));
  const packages = Object.keys({ ...dependencies, ...devDependencies });
  // A project that shows no database gets PostgreSQL, and so do names such as DB_HOST.
  const { sql = 'postgres' } = findDatabases(packages, variables);
  return findDatabases(sql === 'postgres' ? [...packages, 'pg'] : packages, [
    ...variables,
    ...USUAL_VARIABLES,
  ]);
}

/** The project's variables for these services. The tests keep all their other settings. */
export function pointVariables(
  { all, owners }: FoundDatabases,
  services: Readonly<Partial<Record<Database, UsedService>>>,
  database = 'postgres',
): Record<string, string | number> {
  const settings = all.flatMap(({ name, part, scheme }, at) => {
    const kind = owners[at];
    const service = kind && services[kind];
    if (kind === undefined || service === undefined || part === undefined) return [];
    const { host, port, addresses, standardUrl } = service;
    // A project may check that the URL begins as its example does.
    const url = (scheme === 'postgres' ? service.url : standardUrl).replace(/\/postgres$/, `/${database}`);
    const own: Partial<Record<typeof part, string | number>> = {
      url,
      port,
      hostAndPort: addresses[0],
      ...(kind === 'postgres' && { name: database }),
    };
    return [[name, own[part] ?? findFixedValue(kind, part) ?? host] as const];
  });
  return Object.fromEntries(settings.toReversed());
}

function readManifest(directory: string): z.infer<typeof FIELDS> {
  const file = join(directory, MANIFEST);
  const { data } = FIELDS.safeParse(existsSync(file) ? readJson(file) : {});
  if (data === undefined) throw new UsageError(`${file}: expected an object`);
  return data;
}
