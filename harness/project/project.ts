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
import { addDriverRoot } from '../databases/driver-roots.ts';
import type { System } from '../external/system.ts';
import { type FoundDatabases, SUPPORT, findDatabases } from './databases.ts';
import { type DeclaredServer, listDeclaredServers, listWorkflowVariables } from './declared.ts';
import { MANIFEST, MANIFEST_FIELDS, listDependencies, listFolders } from './folders.ts';
import { DEFAULT_DATABASE, type Database, KINDS, SECONDARY_KINDS, isMain } from './kinds.ts';
import { type Variable, findExampleFile, parseVariables, readProjectFile } from './variables.ts';

/**
 * A variable that is left out could lead the tests to a real database. Of the values, only the name of a test
 * database is used.
 */
const ENV_FILES = ['.env.test.local', '.env.test', '.env.test.example', '.env.local', '.env'];
/** Written as comments, because `parseVariables` marks a variable in a comment as optional. */
const USUAL_VARIABLES = parseVariables(
  ['DATABASE_URL=', ...KINDS.flatMap((kind) => SUPPORT[kind].usualVariables)]
    .map((line) => `#${line}`)
    .join('\n'),
);

export interface ProjectDatabases extends FoundDatabases {
  readonly main: Database;
  /** The secondary databases of which there is any sign. `kinds` has only those that the project's own folder shows. */
  readonly mayUse: readonly Database[];
  readonly declared: Readonly<Partial<Record<Database, DeclaredServer>>>;
}

interface Evidence {
  readonly packages: readonly string[];
  readonly variables: readonly Variable[];
}

/** Loading a target must be quick, so servers.ts looks at the machine only when a search begins. */
export function describeProject(directory: string): { name: string; system: System } {
  const { main, mayUse } = readDatabases(directory);
  const secondary = Object.fromEntries(mayUse.map((kind) => [kind, SUPPORT[kind].createServer()]));
  const system = app<string>({ uses: { db: SUPPORT[main].createServer(), ...secondary } });
  return { name: /\w[\w.-]*$/.exec(readName(directory))?.[0] ?? 'app', system };
}

/** @param given the server that a target has chosen */
export function readDatabases(directory: string, given?: Database): ProjectDatabases {
  const folders = listFolders(directory);
  for (const folder of folders) addDriverRoot(resolve(folder, MANIFEST));
  const servers = listDeclaredServers(folders);
  const inProject: Evidence = { packages: listDependencies(directory), variables: readEnvFiles(directory) };
  const otherVariables = folders.slice(1).flatMap((folder) => attempt(() => readEnvFiles(folder)) ?? []);
  const inRepository: Evidence = {
    packages: folders.flatMap(listDependencies),
    variables: [...inProject.variables, ...otherVariables, ...listWorkflowVariables(servers)],
  };
  const declaredMain = servers.map(({ kind }) => kind).filter(isMain);
  const main =
    given ??
    chooseMain(inProject, declaredMain) ??
    chooseMain(inRepository, declaredMain) ??
    declaredMain.at(0) ??
    DEFAULT_DATABASE;
  const found = findDatabases(inRepository.packages, [...inRepository.variables, ...USUAL_VARIABLES], main);
  const declared = Object.fromEntries(servers.toReversed().map((server) => [server.kind, server]));
  const hasRelatedPackage = (kind: Database): boolean =>
    inRepository.packages.some((name) => SUPPORT[kind].relatedPackages?.test(name));
  return {
    ...found,
    main,
    kinds: findDatabases(inProject.packages, inProject.variables, main).kinds,
    mayUse: SECONDARY_KINDS.filter(
      (kind) => found.kinds.includes(kind) || hasRelatedPackage(kind) || kind in declared,
    ),
    declared,
  };
}

/** Variables decide first. Among several drivers, one whose server the project declares is preferred. */
function chooseMain({ packages, variables }: Evidence, declared: readonly Database[]): Database | undefined {
  const served = packages.filter((name) => declared.some((kind) => kind === findDatabases([name], []).main));
  return findDatabases(served.length > 0 ? served : packages, variables).main;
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
  { all, owners, main, declared }: ProjectDatabases,
  projectName?: string,
): string {
  const names = all.flatMap(({ part, value }, at) => {
    if (owners[at] !== main) return [];
    return part === 'name' ? value : (URL.parse(value)?.pathname.slice(1) ?? []);
  });
  const filled = declared[main]?.scripts.length ? declared[main].database : undefined;
  return names.find((name) => /^[\w-]*test[\w-]*$/i.test(name)) ?? projectName ?? filled ?? 'splitbrain_test';
}

/** Unlike the files of other packages, the project's own must be readable. */
function readName(directory: string): string {
  const file = join(directory, MANIFEST);
  const { data } = MANIFEST_FIELDS.safeParse(existsSync(file) ? readJson(file) : {});
  if (data === undefined) throw new UsageError(`${file}: expected an object`);
  return data.name;
}
