/**
 * The system for tests that run the application inside their own process: the services and the migration, without
 * instances and workers. The tests are a role that is never started, so that they get proxies and variables.
 */
import { basename, dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { UsageError } from '../../base/errors.ts';
import { defined } from '../../base/json.ts';
import { moduleBeside } from '../../base/module-url.ts';
import { MIGRATION, describeShellCommand } from '../app/app.ts';
import { INSTANCE_PORT } from '../app/instance-protocol.ts';
import { describePlace, describeService } from '../app/place.ts';
import { launchOf } from '../launch.ts';
import { bundlePreload } from '../origins/tracer.ts';
import { listPorts } from '../roles.ts';
import type { Placement, Role, System } from '../system.ts';
import { findFixedValue } from './databases.ts';
import { addLogin, assertUnused, parseLogin } from './login.ts';
import { MANIFEST, nameTestDatabase, pointVariables, readDatabases } from './project.ts';

const GUARD = {
  main: fileURLToPath(moduleBeside(import.meta.url, './migration-main')),
  file: '.splitbrain-guard.cjs',
};

type Variables = Readonly<Record<string, string | number>>;

export async function adaptToTests(
  system: System,
  targetFile: string,
  { migrate, database }: { readonly migrate?: string; readonly database?: string },
): Promise<System> {
  const roles = system.kind === 'roles' ? Object.entries(system.roles) : [];
  const application = roles.find(([, { runs }]) => runs === 'instance' || runs === 'tests');
  if (application === undefined)
    throw new UsageError('--tests: only an app(…) can run inside tests; use --record for this system');
  const [name, own] = application;
  const server = roles.find(([, { protocol }]) => protocol === 'postgres' || protocol === 'mysql')?.[1];
  const found = readDatabases(dirname(targetFile), server?.protocol === 'mysql' ? 'mysql' : 'postgres');
  const login = parseLogin(
    database,
    basename(targetFile) === MANIFEST ? nameTestDatabase(found) : String(findFixedValue(found.sql, 'name')),
    found.sql,
  );
  if (login.port !== undefined) await assertUnused(login.port);
  const services = roles
    .filter(([, { protocol }]) => protocol !== undefined)
    .map(([service, role]) => [service, role === server ? addLogin(role, login) : role] as const);

  const withAddresses =
    ({ env }: Role) =>
    (node: Placement): Variables => {
      const addresses = describePlace(node).roles;
      const firsts = services
        .toReversed()
        .map(
          ([service, { protocol }]) =>
            [String(protocol), describeService(addresses[service], protocol)] as const,
        );
      return {
        ...pointVariables(found, Object.fromEntries(firsts), login),
        ...(typeof env === 'function' ? env(node) : env),
      };
    };

  const after = services.map(([service]) => service);
  const tests = {
    command: 'sh',
    ports: [INSTANCE_PORT],
    after,
    env: withAddresses(own),
    ...defined({ files: own.files }),
  };
  const declared = roles.find(([, { runs }]) => runs === 'once')?.[1];
  const migration: Role | undefined =
    migrate === undefined
      ? declared && { ...declared, env: withAddresses(declared) }
      : { ...tests, ...describeShellCommand(migrate), runs: 'once' };
  const all: Record<string, Role> = Object.fromEntries(services);
  if (migration !== undefined) all[MIGRATION] = await guardMigration(migration, Object.values(all));
  return {
    kind: 'roles',
    roles: { ...all, [name]: { ...tests, after: Object.keys(all), clients: true, runs: 'tests' } },
  };
}

/** Like the tests, it gets the variables of the user's shell. */
async function guardMigration(migration: Role, services: readonly Role[]): Promise<Role> {
  const script = await bundlePreload(GUARD.main);
  return {
    ...migration,
    env(node) {
      const { NODE_OPTIONS: own = '', ...env } = { ...process.env, ...launchOf(migration, node).env };
      return {
        ...(env as Variables),
        NODE_OPTIONS: `--require ${JSON.stringify(join(node.config, GUARD.file))} ${own}`,
      };
    },
    files(node) {
      const { env, files } = launchOf(migration, node);
      const settings = JSON.stringify({ ports: listPorts(node, services), variables: Object.keys(env) });
      return { ...files, [GUARD.file]: `const SETTINGS = ${settings};\n${script}` };
    },
  };
}
