/**
 * The servers that a project declares in its Compose files, and in the workflows of GitHub Actions and GitLab. Each of
 * these formats lists them under `services`. The files are only hints, so whatever cannot be read is skipped. That is
 * why the strict fields of compose/ are not used here.
 */
import { readdirSync, statSync } from 'node:fs';
import { basename, dirname, join, posix, resolve } from 'node:path';
import { attempt } from '../base/attempt.ts';
import type { ImageAccount } from '../databases/project-support.ts';
import { readText, refuseAt } from '../external/compose/text-file.ts';
import { interpolate } from '../external/compose/variables.ts';
import { parseYaml } from '../external/compose/yaml.ts';
import { SUPPORT } from './databases.ts';
import { type ServerImage, parseImage } from './images.ts';
import { type Variable, findExampleFile, parseVariables } from './variables.ts';

export interface DeclaredServer extends ServerImage, ImageAccount {
  readonly file: string;
  /** The first port that the service publishes. */
  readonly port?: string | undefined;
  /** The files that the image runs at its first start, in their order. */
  readonly scripts: readonly string[];
}

type Fields = Readonly<Partial<Record<string, unknown>>>;

/** Compose files are looked for in these, and in the folders directly below. */
const USUAL_FOLDERS = new Set(
  `docker .docker compose docker-compose .devcontainer test tests e2e dev ci .ci db database scripts tools infra
  infrastructure deploy .github`.split(/\s+/),
);
const COMPOSE_FILE = /(?:compose|^\.?docker\/).*\.ya?ml$/;
const WORKFLOW = /^(?:\.github\/workflows\/.*|\.gitlab-ci)\.ya?ml$/;
const FOR_TESTS = /(?<![a-z])(?:test(?:s|ing)?|e2e|ci|integration)(?![a-z])/i;
const FOR_PRODUCTION = /(?<![a-z])(?:prod(?:uction)?|staging|deploy|release)(?![a-z])/i;
/** Finds the host's port in the short syntax, such as `5433:5432`. */
const SHORT_PORT = /(\d+):\d+(?:\/tcp)?$/;
const SCRIPTS_FOLDER = '/docker-entrypoint-initdb.d';
const SCRIPT = /\.(?:sql|sql\.gz|sh)$/;

/** Lists the likeliest server first: files for production come last, and within each format, files for tests lead. */
export function listDeclaredServers(folders: readonly string[]): DeclaredServer[] {
  const files = folders.flatMap((folder) => {
    // `compose.yaml` is shorter than its variants, and than the files in folders.
    const names = listPaths(folder).sort((a, b) => a.length - b.length);
    return [COMPOSE_FILE, WORKFLOW]
      .map((pattern) => names.filter((name) => pattern.test(name)))
      .flatMap((group) => putFirst(group, (name) => FOR_TESTS.test(name)))
      .map((name) => ({ folder, name }));
  });
  return putFirst(files, ({ name }) => !FOR_PRODUCTION.test(name)).flatMap(
    ({ folder, name }) => attempt(() => readServers(join(folder, name), folder)) ?? [],
  );
}

/** A project may have the address of its database only in the workflow that declares the server. */
export function listWorkflowVariables(servers: readonly DeclaredServer[]): Variable[] {
  const files = servers
    .map(({ file }) => file)
    .filter((file) => /\/\.(?:github\/|gitlab-ci)/.test(resolve(file)));
  // dotenv would take the line below `env:` for its value.
  const read = (file: string): string => readText(file, refuseAt(file)).replaceAll(/:$/gm, '');
  const variables = [...new Set(files)].flatMap((file) => parseVariables(read(file)));
  return variables.filter(({ name, isOptional }) => !isOptional && name === name.toUpperCase());
}

/** A glob takes far longer, and a monorepo may have hundreds of packages. */
function listPaths(folder: string): string[] {
  const list = (path: string): string[] =>
    (attempt(() => readdirSync(join(folder, path))) ?? []).sort().map((name) => posix.join(path, name));
  const top = list('');
  const inside = top.filter((name) => USUAL_FOLDERS.has(name)).flatMap(list);
  return [...top, ...inside, ...inside.flatMap(list)];
}

function putFirst<T>(items: readonly T[], isFirst: (item: T) => boolean): T[] {
  return [...items.filter(isFirst), ...items.filter((item) => !isFirst(item))];
}

function readServers(file: string, folder: string): DeclaredServer[] {
  // Any number of aliases is safe, because they stay references, and nothing here walks the whole tree.
  const root = readFields(parseYaml(readText(file, refuseAt(file))).document.toJS({ maxAliasCount: -1 }));
  const envFiles = [folder, dirname(file)].flatMap((home) =>
    [findExampleFile(home) ?? [], '.env'].flat().map((name) => join(home, name)),
  );
  const environment = { ...readEnvFiles(envFiles), ...process.env };
  // GitLab has its jobs at the top.
  const jobs = putFirst(Object.entries(readFields(root['jobs'] ?? root)), ([name]) => FOR_TESTS.test(name));
  return [root, ...jobs.map(([, job]) => readFields(job))].flatMap((job) => {
    const matrix = readFields(readFields(job['strategy'])['matrix']);
    // A matrix job runs with many combinations of values. The first one stands for all.
    const included = [matrix['include']].flat().at(0);
    const jobVariables = mergeFields([root['variables'], job['variables']]);
    const variables = mergeFields([environment, root['env'], job['env'], jobVariables, included, matrix]);
    const { services } = job;
    const entries = Object.entries(Array.isArray(services) ? services : readFields(services));
    return putFirst(entries, ([name]) => FOR_TESTS.test(name)).flatMap(([, service]) => {
      const fields = typeof service === 'string' ? { image: service } : readFields(service);
      return readService(fields, file, jobVariables, (value) => expand(value, variables)) ?? [];
    });
  });
}

/** @param jobVariables the variables that GitLab passes to each service */
function readService(
  service: Fields,
  file: string,
  jobVariables: Fields,
  expandValue: (value: unknown) => string,
): DeclaredServer | undefined {
  const image = parseImage(expandValue(service['image'] ?? service['name']));
  if (image === undefined) return undefined;
  const locate = (path: string): string => resolve(dirname(file), path);
  const envFiles = [service['env_file'] ?? []]
    .flat()
    .map((item) => locate(expandValue(readFields(item)['path'] ?? item)));
  const listed = service['environment'] ?? service['env'] ?? service['variables'];
  const inline = Array.isArray(listed) ? parseEnv(listed.join('\n')) : listed;
  const env = mergeFields([jobVariables, readEnvFiles(envFiles), inline]);
  const findVariable = (part: RegExp): string | undefined =>
    Object.keys(env)
      .filter((name) => part.test(name))
      .map((name) => expandValue(env[name]))
      .find((value) => value !== '');
  const mounts = [service['volumes'] ?? []].flat().map((volume) => {
    const { source, target } = readFields(volume);
    return typeof volume === 'string'
      ? expandValue(volume).split(':')
      : [expandValue(source), expandValue(target)];
  });
  const firstPort = [service['ports']].flat().at(0);
  return {
    ...image,
    file,
    port: expandValue(readFields(firstPort)['published']) || SHORT_PORT.exec(expandValue(firstPort))?.[1],
    ...SUPPORT[image.kind].images?.readAccount?.(findVariable),
    scripts: listScripts(mounts, locate),
  };
}

/** The image runs its scripts in the order of their names inside the container. */
function listScripts(mounts: readonly string[][], locate: (path: string) => string): string[] {
  const scripts = mounts.flatMap(([source, target = '']): [name: string, file: string][] => {
    if (source === '') return [];
    const inside = posix.resolve('/', target);
    if (dirname(inside) === SCRIPTS_FOLDER) return [[basename(inside), locate(source)]];
    const names = inside === SCRIPTS_FOLDER ? attempt(() => readdirSync(locate(source))) : [];
    return (names ?? []).map((name) => [name, join(locate(source), name)]);
  });
  return scripts
    .filter(([name, file]) => SCRIPT.test(name) && attempt(() => statSync(file).isFile()) === true)
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([, file]) => file);
}

/** Replaces `${NAME:-default}` and `${{ matrix.name }}`. A list, as in a matrix, stands for its first value. */
function expand(value: unknown, variables: Fields): string {
  const toText = (given: unknown): string | undefined =>
    typeof given === 'string' || typeof given === 'number' ? String(given) : undefined;
  const get = (name: string): string | undefined => toText([variables[name]].flat().at(0));
  const text = (toText(value) ?? '').replaceAll(
    /\$\{\{(.*?)\}\}/g,
    (_, expression: string) => get(expression.trim().replace(/^(?:matrix|env)\./, '')) ?? '',
  );
  return attempt(() => interpolate(text, { get, missed: () => undefined }, refuseAt('')))?.trim() ?? '';
}

/** The entries of a map, with those of its merge key (`<<`). Any other value has none. */
function readFields(value: unknown): Fields {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return {};
  const { '<<': bases = [], ...fields } = value as Fields;
  return { ...mergeFields([bases].flat().toReversed()), ...fields };
}

function mergeFields(maps: readonly unknown[]): Fields {
  return Object.fromEntries(maps.flatMap((map) => Object.entries(readFields(map))));
}

function readEnvFiles(files: readonly string[]): Fields {
  return mergeFields(files.map((file) => attempt(() => parseEnv(readText(file, refuseAt(file))))));
}

function parseEnv(text: string): Fields {
  const variables = parseVariables(text).filter(({ isOptional }) => !isOptional);
  return Object.fromEntries(variables.map(({ name, value }) => [name, value]));
}
