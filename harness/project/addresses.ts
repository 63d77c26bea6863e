/** The addresses of the user's own databases, as the shell and the project's files name them. */
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { attempt } from '../base/attempt.ts';
import { salvageText } from '../base/read-text.ts';
import { fromHere } from '../base/shell.ts';
import type { Destination } from './destination.ts';
import { listFolders } from './folders.ts';
import { type Database, REDIRECTIONS } from './kinds.ts';
import { readDatabases } from './project.ts';
import { parseUrl } from './routes.ts';
import { type Setting, listSettings } from './test-variables.ts';
import { type Variable, parseVariables } from './variables.ts';

/** Frameworks choose among these by their mode, so `npm start` may load `.env.production`. */
const ENV_FILE = /^\.env(?:\.(?!.*(?:example|sample|template|dist))[\w.-]+)?$/;
/** Prisma also loads the `.env` beside its schema. */
const ENV_FOLDERS = ['.', 'prisma'];
const SHELL = 'your shell';

export interface NamedAddress {
  readonly kind: Database;
  /** Undefined if the URL cannot be taken apart without the risk of showing its password. */
  readonly to: Destination | undefined;
  /** Such as `DB_URL in .env`. */
  readonly source: string;
  /** Whether the address is in an example, a workflow or a Compose file, which no program loads as its settings. */
  readonly isHint: boolean;
}

/** The addresses that a program may really load come before the hints. */
export function listNamedAddresses(directory: string, shell: NodeJS.ProcessEnv): NamedAddress[] {
  const { all: hints, main, declared } = readDatabases(directory);
  const inShell = Object.entries(shell).map(([name, value = '']) => ({ name, value, isOptional: false }));
  const variables = [
    ...inShell.map((variable) => ({ ...variable, file: SHELL })),
    ...listFolders(directory).flatMap(readEnvFiles),
    ...hints,
  ];
  const settings = listSettings({ all: variables, main }, {}).filter(({ value }) => value !== '');
  const fromVariables = settings.flatMap((setting) =>
    listDestinations(setting, settings).map((to) => {
      const { kind, name, file } = setting;
      return {
        kind,
        to,
        source: file === undefined ? name : `${name} in ${file}`,
        isHint: file === undefined,
      };
    }),
  );
  const fromServices = Object.values(declared).flatMap(({ kind, port, file }) =>
    port === undefined
      ? []
      : { kind, to: { host: 'localhost', endpoint: port }, source: fromHere(file), isHint: true },
  );
  return [...fromVariables, ...fromServices];
}

function readEnvFiles(root: string): Variable[] {
  return ENV_FOLDERS.map((name) => join(root, name)).flatMap((folder) =>
    (attempt(() => readdirSync(folder)) ?? [])
      .filter((name) => ENV_FILE.test(name))
      .flatMap((name) =>
        parseVariables(salvageText(join(folder, name))).map((variable) => ({
          ...variable,
          file: fromHere(join(folder, name)),
        })),
      ),
  );
}

/** Combines a host with the ports of its group. An undefined entry is a URL that cannot be parsed safely. */
function listDestinations(
  { kind, part, value, group }: Setting,
  settings: readonly Setting[],
): (Destination | undefined)[] {
  const listValues = (wanted: string): string[] =>
    settings.filter((other) => other.group === group && other.part === wanted).map((other) => other.value);
  const url = parseUrl(value);
  // A `?` in a password makes the login look like the host.
  if (url?.options.includes('@') === true) return [undefined];
  if (url !== undefined) {
    const options = new URLSearchParams(url.options);
    const host = options.get('host') ?? options.get('socket') ?? (url.to.host || 'localhost');
    return [{ host, endpoint: options.get('port') ?? url.to.endpoint }];
  }
  if (part === 'hostAndPort')
    return value.split(',').map((address) => {
      const [host, endpoint] = address.split(':');
      return { host, endpoint };
    });
  if (part === 'port') return listValues('host').length === 0 ? [{ host: 'localhost', endpoint: value }] : [];
  if (part !== 'host' && part !== 'address') return [];
  const ports = listValues('port');
  return (ports.length > 0 ? ports : [String(REDIRECTIONS[kind].port)]).map((endpoint) => ({
    host: value,
    endpoint,
  }));
}
