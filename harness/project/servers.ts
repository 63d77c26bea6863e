/**
 * Chooses the servers for a project without a target. Each is what the project declares, if this machine has that as a
 * program or as an image. Otherwise it is the nearest server that is installed, and a note says so: most tests pass on
 * another version, and a first try should not wait for a download.
 */
import { basename, dirname } from 'node:path';
import { fromHere, quoted } from '../base/shell.ts';
import { formatList } from '../base/words.ts';
import { findEngine } from '../platform/docker/engine.ts';
import { inspectMachine } from '../platform/docker/machine.ts';
import { publishesElsewhere } from '../platform/docker/reach.ts';
import { hasImage } from '../platform/image/image.ts';
import { app } from '../external/app/app.ts';
import type { DatabaseOptions, InstalledServer } from '../databases/options.ts';
import type { Service, System } from '../external/system.ts';
import { SUPPORT } from './databases.ts';
import type { DeclaredServer } from './declared.ts';
import { MANIFEST } from './folders.ts';
import { runInitScripts } from './init-scripts.ts';
import { type Database, MAIN_KINDS, SECONDARY_KINDS } from './kinds.ts';
import { type ProjectDatabases, readDatabases } from './project.ts';

const DOCKER_MS = 5000;
/** An init script may be a large dump. */
const SCRIPTS_MS = 600_000;

export interface AvailableServers {
  readonly listInstalled: (kind: Database) => readonly InstalledServer[];
  readonly hasImage: (image: string) => Promise<boolean>;
}

type Commands = Readonly<Partial<Record<'database' | 'migrate' | 'tests', string>>>;

interface Choice {
  readonly options: DatabaseOptions;
  /** Present if the tests get another server than the project declares. */
  readonly note?: string;
}

const MACHINE: AvailableServers = {
  listInstalled: (kind) => SUPPORT[kind].listInstalled?.() ?? [],
  async hasImage(image) {
    const engine = findEngine(DOCKER_MS);
    return !publishesElsewhere(engine, await inspectMachine()) && hasImage(engine, image);
  },
};

/** A target has chosen its servers itself, so its system stays as it is. */
export async function chooseServers(
  system: System,
  targetFile: string,
  commands: Commands,
  available = MACHINE,
): Promise<System> {
  if (basename(targetFile) !== MANIFEST) return system;
  const directory = dirname(targetFile);
  const wanted = findWantedMain(commands, readDatabases(directory).declared);
  const { main, kinds, mayUse, declared } = readDatabases(directory, wanted);
  const describe = async (kind: Database): Promise<System> => {
    const server = declared[kind];
    if (server === undefined) return SUPPORT[kind].createServer();
    const { options, note } = await chooseServer(server, available);
    return { ...SUPPORT[kind].createServer(options), ...prepareAsDeclared(server, note) };
  };
  // An idle cache costs little, but a missing server must not stop a project that may not need it.
  const secondary = SECONDARY_KINDS.filter(
    (kind) => kinds.includes(kind) || (mayUse.includes(kind) && available.listInstalled(kind).length > 0),
  );
  const uses: Record<string, System> = { db: await describe(main) };
  for (const kind of secondary) uses[kind] = await describe(kind);
  return app<string>({ uses });
}

/** A project may support several kinds of main database. It then has commands such as `test:mysql`. */
function findWantedMain(
  { database, migrate, tests }: Commands,
  declared: ProjectDatabases['declared'],
): Database | undefined {
  if (database !== undefined) return MAIN_KINDS.find((kind) => database.startsWith(kind));
  const named = MAIN_KINDS.filter(
    (kind) => kind in declared && SUPPORT[kind].commandWords?.test(`${migrate} ${tests}`),
  );
  return named.length === 1 ? named[0] : undefined;
}

async function chooseServer(declared: DeclaredServer, available: AvailableServers): Promise<Choice> {
  const { kind, product, series, image, hasExtensions, isStartable, file } = declared;
  const installed = available.listInstalled(kind);
  const sameProduct = installed.filter((server) => server.product === product);
  const findSeries = (prefix: string | undefined): InstalledServer | undefined =>
    sameProduct.find(({ version }) => prefix === undefined || `${version}.`.startsWith(`${prefix}.`));
  const sameSeries = findSeries(series);
  if (sameSeries !== undefined && !hasExtensions) return { options: { version: sameSeries.version } };
  if (isStartable && (await available.hasImage(image).catch(() => false))) return { options: { image } };
  const nearest = sameSeries ?? findSeries(series?.split('.')[0]) ?? sameProduct.at(0) ?? installed.at(0);
  const used = nearest
    ? `${nearest.product} ${nearest.version}`
    : `Debian's ${SUPPORT[kind].images?.debianProduct ?? product}`;
  const wanted = series === undefined ? product : `${product} ${series}`;
  const alias = product === 'Valkey' ? ' as redis-server' : '';
  const install = hasExtensions
    ? 'install the extensions that the tests need'
    : `put ${wanted} on PATH${alias}`;
  const orPull = isStartable ? `, or run \`docker pull ${quoted(image)}\`` : '';
  return {
    options: nearest ? { version: nearest.version } : {},
    note: `The tests get ${used}, but ${fromHere(file)} has ${image}. If that matters, ${install}${orPull}.`,
  };
}

function prepareAsDeclared(
  declared: DeclaredServer,
  note: string | undefined,
): Pick<Service, 'notes' | 'readyTimeoutMs' | 'setup'> {
  const notes = new Set(note === undefined ? [] : [note]);
  const scripts = declared.scripts.filter((file) => !file.endsWith('.sh'));
  if (scripts.length > 0)
    notes.add(
      `The database begins with ${formatList(scripts.map(fromHere))}, as in ${fromHere(declared.file)}.`,
    );
  return {
    notes,
    ...(scripts.length > 0 && { readyTimeoutMs: SCRIPTS_MS }),
    async setup({ reach, timeoutMs }) {
      const problems = await runInitScripts(declared, { address: Object.values(reach)[0], timeoutMs });
      for (const problem of problems) notes.add(problem);
    },
  };
}
