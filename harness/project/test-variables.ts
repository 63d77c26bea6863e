/**
 * The variables of the tests and their migration. They lead to splitbrain's servers, for programs that redirect.ts
 * cannot reach, and for projects that have no address of their own. A user, a password and the name of a database stay
 * as the project has them, because scripts and roles depend on them, and the servers accept any.
 */
import { type Parsed, findDatabases, findFixedValue } from './databases.ts';
import { type Database, REDIRECTIONS, isMain } from './kinds.ts';
import type { Login } from './login.ts';
import { type Routes, formatUrl, parseUrl } from './routes.ts';
import type { Variable } from './variables.ts';

/** Many applications refuse an empty password. */
const PASSWORD = 'unused';
/** Examples have placeholders, such as `<user>` or `[YOUR-PASSWORD]`. */
const isRealValue = (value: string): boolean => /^[^\s<>[\]{}]+$/.test(value);

export interface Setting extends Parsed {
  readonly kind: Database;
  /** Empty if the project has no value. */
  readonly value: string;
}

/** The variables about databases. Of several with one name, the first counts, and the shell comes before the files. */
export function listSettings(
  { all, main }: { readonly all: readonly Variable[]; readonly main: Database | undefined },
  shell: NodeJS.ProcessEnv,
): Setting[] {
  const given = Object.entries(shell).map(([name, value = '']) => ({ name, value, isOptional: false }));
  const variables = [...given, ...all];
  const lookUp = (_: string, name: string, fallback = `{${name}}`): string =>
    variables.find((other) => other.name === name && !other.isOptional)?.value ?? fallback;
  const expanded = variables.map((variable) => ({
    ...variable,
    value: variable.value.replaceAll(/\$\{(\w+)(?::?-([^}]*))?}/g, lookUp),
  }));
  const found = findDatabases([], expanded, main);
  const settings = found.all.flatMap((variable, at) => {
    const kind = found.owners[at];
    if (kind === undefined || variable.part === undefined) return [];
    return { ...variable, kind, value: variable.isOptional ? '' : variable.value };
  });
  return [...settings.filter(({ value }) => value !== ''), ...settings.filter(({ value }) => value === '')];
}

/** The first name that the project gives to a database of this kind. */
export function findDatabaseName(settings: readonly Setting[], wanted: Database): string | undefined {
  return settings
    .filter(({ kind }) => kind === wanted)
    .map(({ part, value }) => (part === 'name' ? value : (parseUrl(value)?.name ?? '')))
    .find(isRealValue);
}

export function listKindsByPort(settings: readonly Setting[]): Routes['kinds'] {
  const entries = settings.flatMap(({ kind, part, value }) => {
    const port =
      part === 'port' || part === 'hostAndPort' ? /\d+$/.exec(value)?.[0] : parseUrl(value)?.to.endpoint;
    return port === undefined ? [] : [[port, kind] as const];
  });
  return Object.fromEntries(entries);
}

export function pointVariables(
  settings: readonly Setting[],
  servers: Routes['servers'],
  login: Login,
): Record<string, string | number> {
  const entries = settings.flatMap((setting) => {
    const port = servers[setting.kind];
    return port === undefined ? [] : [[setting.name, chooseValue(setting, port, login)] as const];
  });
  // Reversed, so that the first setting with a name wins.
  return Object.fromEntries(entries.toReversed());
}

function chooseValue(
  { kind, part = 'host', value, scheme }: Setting,
  port: number,
  login: Login,
): string | number {
  const hasLogin = kind === login.kind;
  const choose = (field: 'user' | 'name', given: string): string => {
    if (hasLogin && login.replaces.includes(field)) return login[field];
    if (isRealValue(given)) return given;
    return hasLogin ? login[field] : String(findFixedValue(kind, field) || '');
  };
  switch (part) {
    case 'url': {
      const url = parseUrl(value);
      const [, user = '', password = ''] = /^([^:]*)(:.*)?$/.exec(url?.login ?? '') ?? [];
      const parts = {
        kind,
        // A project may check that the URL begins as its example does.
        scheme: url?.scheme ?? scheme ?? REDIRECTIONS[kind].schemes[0],
        login: choose('user', user) + (isRealValue(password) ? password : ''),
        name: choose('name', url?.name ?? ''),
        options: url?.options ?? '',
      };
      return formatUrl(parts, port);
    }
    case 'user':
    case 'name':
      return choose(part, value) || (findFixedValue(kind, part) ?? '');
    case 'password':
      return value || (isMain(kind) ? PASSWORD : '');
    case 'port':
      return port;
    case 'hostAndPort':
      return `127.0.0.1:${port}`;
    default:
      return findFixedValue(kind, part) ?? '127.0.0.1';
  }
}
