/**
 * The system for tests that run the application inside their own process: the services and the migration, without
 * instances and workers. The tests are a role that is never started, so that they get proxies and variables.
 */
import { basename, delimiter, dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { UsageError } from '../base/errors.ts';
import { defined } from '../base/json.ts';
import { moduleBeside } from '../base/module-url.ts';
import { hostAndPort } from '../cluster/access.ts';
import { MIGRATION, describeShellCommand } from '../external/app/app.ts';
import { INSTANCE_PORT } from '../external/app/instance-protocol.ts';
import { describePlace } from '../external/app/place.ts';
import { launchOf } from '../external/launch.ts';
import { bundlePreload } from '../external/origins/tracer.ts';
import { listPorts } from '../external/roles.ts';
import type { Placement, Role, System } from '../external/system.ts';
import { SUPPORT } from './databases.ts';
import { MANIFEST } from './folders.ts';
import { DEFAULT_DATABASE, MAIN_KINDS, isDatabase } from './kinds.ts';
import { type Login, assertUnused, parseLogin } from './login.ts';
import { nameTestDatabase, readDatabases } from './project.ts';
import { ROUTES_VARIABLE, type Routes, redirectUrls } from './routes.ts';
import { findDatabaseName, listKindsByPort, listSettings, pointVariables } from './test-variables.ts';
import { writeWrappers } from './wrappers.ts';

const PRELOAD = {
  main: fileURLToPath(moduleBeside(import.meta.url, './migration-main')),
  file: '.splitbrain-redirect.cjs',
  wrappers: '.splitbrain-bin',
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
  const [name, appRole] = application;
  // The tests may log in with any password, which works only on a server that splitbrain has set up itself.
  const containerDatabase = roles.find(([, { container, protocol }]) => container && isDatabase(protocol));
  if (containerDatabase !== undefined)
    throw new UsageError(
      `uses.${containerDatabase[0]}: races inside tests cannot use a database in testcontainer(…); ` +
        `write ${containerDatabase[1].protocol}({ image }) instead, or use --record`,
    );
  const server = roles.find(([, { protocol }]) => MAIN_KINDS.some((kind) => kind === protocol))?.[1];
  const found = readDatabases(
    dirname(targetFile),
    isDatabase(server?.protocol) ? server.protocol : DEFAULT_DATABASE,
  );
  const settings = listSettings(found, process.env);
  const hasTarget = basename(targetFile) !== MANIFEST;
  const projectName = findDatabaseName(settings, found.main);
  const chosen = parseLogin(
    database,
    hasTarget ? String(SUPPORT[found.main].login.name) : nameTestDatabase(found, projectName),
    found.main,
  );
  // The `setup` of a target has filled only its own database.
  const login: Login = hasTarget ? { ...chosen, replaces: [...chosen.replaces, 'name'] } : chosen;
  if (login.port !== undefined) await assertUnused(login.port);
  const services = roles
    .filter(([, { protocol }]) => protocol !== undefined)
    .map(([service, role]) => [service, openToLogins(role, role === server ? login : undefined)] as const);

  const findRoutes = (node: Placement): Routes => {
    const addresses = describePlace(node).roles;
    const ports = services
      .filter(([, { protocol }]) => isDatabase(protocol))
      .map(([service, { protocol, proxyPort }]) => [
        protocol,
        proxyPort ?? hostAndPort(addresses[service][0]).port,
      ]);
    return {
      servers: Object.fromEntries(ports.toReversed()) as Routes['servers'],
      ownPorts: listPorts(
        node,
        services.map(([, role]) => role),
      ),
      kinds: listKindsByPort(settings),
    };
  };
  /**
   * Adds the variables that lead to splitbrain's servers. An unset PGDATABASE stays unset unless `needsName`, because a
   * script may connect without a name in order to drop the project's database.
   */
  const withAddresses =
    ({ env }: Pick<Role, 'env'>, needsName = projectName === undefined || login.replaces.includes('name')) =>
    (node: Placement): Variables => {
      const routes = findRoutes(node);
      const wanted = settings.filter(
        (setting) => needsName || setting.name !== 'PGDATABASE' || setting.value !== '',
      );
      return {
        ...pointVariables(wanted, routes.servers, login),
        [ROUTES_VARIABLE]: JSON.stringify(routes),
        ...(typeof env === 'function' ? env(node) : env),
      };
    };

  const after = services.map(([service]) => service);
  const tests = {
    command: 'sh',
    ports: [INSTANCE_PORT],
    after,
    env: withAddresses(appRole),
    ...defined({ files: appRole.files }),
  };
  const targetMigration = roles.find(([, { runs }]) => runs === 'once')?.[1];
  const describeMigration = (): Role | undefined => {
    if (migrate === undefined)
      return targetMigration && { ...targetMigration, env: withAddresses(targetMigration) };
    return {
      ...tests,
      env: /\bpsql\b/.test(migrate) ? withAddresses(appRole, true) : tests.env,
      args: (node) => describeShellCommand(redirectUrls(migrate, findRoutes(node))).args,
      runs: 'once',
    };
  };
  const migration = describeMigration();
  const startedRoles: Record<string, Role> = Object.fromEntries(services);
  if (migration !== undefined) startedRoles[MIGRATION] = await redirectMigration(migration);
  return {
    kind: 'roles',
    roles: {
      ...startedRoles,
      [name]: { ...tests, after: Object.keys(startedRoles), clients: true, runs: 'tests' },
    },
  };
}

/** @param login for the server that the project's variables mean */
function openToLogins(server: Role, login: Login | undefined): Role {
  if (!isDatabase(server.protocol)) return server;
  const filterLogins = SUPPORT[server.protocol].acceptAnyLogin?.(login);
  return { ...server, ...defined({ proxyPort: login?.port, filterLogins }) };
}

/** A process in which the script cannot run must end, because its connections would reach the user's own databases. */
export async function bundleRedirect(main: string): Promise<string> {
  return `if (![].at) {
  console.error('Error: splitbrain needs Node.js 18 or later for the tests, but they run on ' + process.version + '.');
  process.exit(1);
}
{\n${await bundlePreload(main)}}\n`;
}

/** Preloads the redirection into the migration, which like the tests gets the variables of the user's shell. */
async function redirectMigration(migration: Role): Promise<Role> {
  const script = await bundleRedirect(PRELOAD.main);
  const toOption = (config: string): string => `--require ${JSON.stringify(join(config, PRELOAD.file))}`;
  return {
    ...migration,
    env(node) {
      const { NODE_OPTIONS: given = '', ...env } = { ...process.env, ...launchOf(migration, node).env };
      return {
        ...(env as Variables),
        PATH: [join(node.config, PRELOAD.wrappers), env['PATH']].join(delimiter),
        NODE_OPTIONS: `${toOption(node.config)} ${given}`,
      };
    },
    files(node) {
      const { env, files } = launchOf(migration, node);
      return { ...files, [PRELOAD.file]: `const SETTINGS = ${env[ROUTES_VARIABLE]};\n${script}` };
    },
    // The wrappers are written here, because the entries of `files` are not executable.
    prepareData({ PATH = '', [ROUTES_VARIABLE]: routes = '', ...env }) {
      const [wrappers, ...path] = PATH.split(delimiter);
      writeWrappers(
        wrappers,
        path.join(delimiter),
        toOption(dirname(wrappers)),
        JSON.parse(routes) as Routes,
        env,
      );
    },
  };
}
