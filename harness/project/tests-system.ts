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
import { DEFAULT_DATABASE, type Database, MAIN_KINDS, isDatabase } from './kinds.ts';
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
type Settings = ReturnType<typeof listSettings>;

export async function adaptToTests(
  system: System,
  targetFile: string,
  { migrate, database }: { readonly migrate?: string; readonly database?: string },
): Promise<System> {
  const roles = system.kind === 'roles' ? Object.entries(system.roles) : [];
  const application = roles.find(([, { runs }]) => runs === 'instance' || runs === 'tests');
  if (application === undefined)
    throw new UsageError('--tests: only an app(…) can run inside tests; use --record for this system');
  const [appName, appRole] = application;
  assertNoContainerDatabase(roles);
  const mainServer = roles.find(([, { protocol }]) => MAIN_KINDS.some((kind) => kind === protocol))?.[1];
  const mainKind = isDatabase(mainServer?.protocol) ? mainServer.protocol : DEFAULT_DATABASE;
  const databases = readDatabases(dirname(targetFile), mainKind);
  const settings = listSettings(databases, process.env);
  const projectName = findDatabaseName(settings, databases.main);
  const login =
    basename(targetFile) === MANIFEST
      ? parseLogin(database, nameTestDatabase(databases, projectName), databases.main)
      : parseTargetLogin(database, databases.main);
  if (login.port !== undefined) await assertUnused(login.port);
  const services: Record<string, Role> = {};
  for (const [service, role] of roles)
    if (role.protocol !== undefined)
      services[service] = openToLogins(role, role === mainServer ? login : undefined);

  // If possible, an unset PGDATABASE stays unset, because a script may connect without a name to drop the database.
  const needsName = projectName === undefined || login.replaces.includes('name');
  const usualSettings = settings.filter(
    ({ name, value }) => needsName || name !== 'PGDATABASE' || value !== '',
  );
  /** The role's own variables, added to those that lead to splitbrain's servers. */
  const buildEnv = (node: Placement, { env }: Role, wanted = usualSettings): Variables => {
    const routes = findRoutes(node, services, settings);
    return {
      ...pointVariables(wanted, routes.servers, login),
      [ROUTES_VARIABLE]: JSON.stringify(routes),
      ...(typeof env === 'function' ? env(node) : env),
    };
  };

  const tests = {
    command: 'sh',
    ports: [INSTANCE_PORT],
    after: Object.keys(services),
    env: (node: Placement) => buildEnv(node, appRole),
    ...defined({ files: appRole.files }),
  };
  const startedRoles = { ...services };
  const targetMigration = roles.find(([, { runs }]) => runs === 'once')?.[1];
  if (migrate !== undefined)
    startedRoles[MIGRATION] = await redirectMigration({
      ...tests,
      // Without PGDATABASE, psql would migrate the database that is named after the user.
      env: (node) => buildEnv(node, appRole, /\bpsql\b/.test(migrate) ? settings : usualSettings),
      args: (node) => describeShellCommand(redirectUrls(migrate, findRoutes(node, services, settings))).args,
      runs: 'once',
    });
  else if (targetMigration !== undefined)
    startedRoles[MIGRATION] = await redirectMigration({
      ...targetMigration,
      env: (node) => buildEnv(node, targetMigration),
    });
  return {
    kind: 'roles',
    roles: {
      ...startedRoles,
      [appName]: { ...tests, after: Object.keys(startedRoles), clients: true, runs: 'tests' },
    },
  };
}

/** A target's `setup` fills only its own database, so the login's name replaces the one in the project's variables. */
function parseTargetLogin(option: string | undefined, kind: Database): Login {
  const login = parseLogin(option, String(SUPPORT[kind].login.name), kind);
  return { ...login, replaces: [...login.replaces, 'name'] };
}

/** The tests may log in with any password, which works only on a server that splitbrain has set up itself. */
function assertNoContainerDatabase(roles: readonly [string, Role][]): void {
  for (const [service, { container, protocol }] of roles)
    if (container && isDatabase(protocol))
      throw new UsageError(
        `uses.${service}: races inside tests cannot use a database in testcontainer(…); ` +
          `write ${protocol}({ image }) instead, or use --record`,
      );
}

/** @param login given only for the main server, to which the project's variables refer */
function openToLogins(server: Role, login: Login | undefined): Role {
  if (!isDatabase(server.protocol)) return server;
  const filterLogins = SUPPORT[server.protocol].acceptAnyLogin?.(login);
  return { ...server, ...defined({ proxyPort: login?.port, filterLogins }) };
}

/** If several services have the same kind of database, the first one gets the redirected connections. */
function findRoutes(node: Placement, services: Readonly<Record<string, Role>>, settings: Settings): Routes {
  const addresses = describePlace(node).roles;
  const servers: Partial<Record<string, number>> = {};
  for (const [service, { protocol, proxyPort }] of Object.entries(services).toReversed())
    if (isDatabase(protocol)) servers[protocol] = proxyPort ?? hostAndPort(addresses[service][0]).port;
  return { servers, ownPorts: listPorts(node, Object.values(services)), kinds: listKindsByPort(settings) };
}

/** The script ends a Node.js that is too old for it, whose connections would otherwise reach the user's databases. */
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
      // `env` above has put the wrappers' folder first.
      const [wrappers, ...path] = PATH.split(delimiter);
      const preload = toOption(dirname(wrappers));
      writeWrappers(wrappers, path.join(delimiter), preload, JSON.parse(routes) as Routes, env);
    },
  };
}
