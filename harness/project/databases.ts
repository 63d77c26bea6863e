/** Finds a project's databases and their variables, from its dependencies and its example of `.env`. */
import assert from 'node:assert/strict';
import { DATABASES } from '../databases/kinds.ts';
import type { ProjectSupport } from '../databases/project-support.ts';
import { type Database, KINDS, REDIRECTIONS, isDatabase, isMain } from './kinds.ts';
import type { Variable } from './variables.ts';

export const SUPPORT = Object.fromEntries(
  KINDS.map((kind) => {
    const { project } = DATABASES[kind];
    assert(project, `the protocol ${kind} has a redirection, so its database needs a project`);
    return [kind, project];
  }),
) as Readonly<Record<Database, ProjectSupport>>;

/** What a variable names, by the end of its name. */
const PARTS = {
  url: /(?:^|_)(?:URLS?|URIS?|DSN|ENDPOINTS?|CONN\w*STR(?:ING)?|WEBHOOK|ISSUER)(?:$|_(?!.*(?:TTL|LEN|SECRET|KEY)))/,
  host: /(?:^|_)(?:HOSTS?|HOSTNAME)(?:_(?:RO|RW|READ|WRITE|REPLICA|TEST|\d+))?$/,
  address: /(?:^|_)(?:ADDR|ADDRESS|IP|SERVERS?|BROKERS?|NODES)$/,
  port: /(?:^|_)PORT$/,
  user: /(?:^|_)(?:USER|USER_?NAME)$/,
  password: /(?:^|_)(?:PASSWORD|PASSWD|PASS|PWD)$/,
  name: /(?:^|_)(?:NAME|DATABASE|DB|DBNAME)$/,
  tls: /_(?:SSL|TLS)(?:_ENABLED)?$/,
  tlsMode: /_SSL_?MODE$/,
};
type NamedPart = keyof typeof PARTS;
export type Part = NamedPart | 'hostAndPort';

const SCHEME = /^([a-z][a-z\d]*)(?:\+\w+)?:\/\//i;
const HOST_AND_PORT = /^[\w.-]*[a-z.][\w.-]*:\d{2,5}(?:,|$)/i;
const ANY_DATABASE = /(?:^|_)(?:DB|DATABASE|SQL|TYPEORM|RDS)(?:_|$)/;
const OTHER_DATABASE = /MONGO|DYNAMO|INFLUX|COUCH|ELASTIC|CLICKHOUSE|CASSANDRA|NEO4J|MSSQL|ORACLE|SQLITE/;
/** The service in a name without a separator, such as `PG` in `PGHOST`. */
const JOINED_NAME = /^[A-Z]+?(?=HOST|PORT|USER|PASS|NAME|DATABASE|SSL)/;
const BARE_SERVICE = /^(?:DB|DATABASE|MONGO|MONGODB)$/;
const DIALECT = /_(?:CLIENT|DIALECT|DRIVER|TYPE|CONNECTION)$/;

export interface Parsed extends Variable {
  /** The name in capitals, with `_` between its words. */
  readonly words: string;
  readonly part: Part | undefined;
  /** What the variables of one service share, such as `DB` for `DB_HOST`. */
  readonly group: string;
  readonly scheme: string | undefined;
}

export interface FoundDatabases {
  readonly kinds: readonly Database[];
  readonly main: Database | undefined;
  /** All variables, including those that are about no database. */
  readonly all: readonly Parsed[];
  /** For each of `all`: the database that it is about. */
  readonly owners: readonly (Database | undefined)[];
}

/** @param given the database that names such as `DB_HOST` mean, if it is known */
export function findDatabases(
  packages: readonly string[],
  variables: readonly Variable[],
  given?: Database,
): FoundDatabases {
  const all = variables.map(parse);
  const installed = KINDS.filter((kind) => packages.some((name) => SUPPORT[kind].packages.test(name)));
  const main = given ?? chooseMain(all, installed);
  const owners = all.map((variable) => findDatabase(variable, all, main));
  // A flag such as REDIS_ENABLED alone is no reason to start a server.
  const addressed = owners.filter((_, at) => isAddress(all[at]) && !all[at].isOptional);
  const kinds = KINDS.filter(
    (kind) => kind === main || addressed.includes(kind) || (!isMain(kind) && installed.includes(kind)),
  );
  return { kinds, main, all, owners };
}

/** Undefined for the parts of an address, which differ between runs. */
export function findFixedValue(kind: Database, part: Part): string | number | undefined {
  const fixed: Partial<Record<Part, string | number>> = {
    ...SUPPORT[kind].login,
    tls: 'false',
    tlsMode: 'disable',
  };
  return fixed[part];
}

function parse(variable: Variable): Parsed {
  const words = variable.name
    .replaceAll(/(?<=[a-z])(?=[A-Z])|[_.-]+/g, '_')
    .toUpperCase()
    .replace(JOINED_NAME, (service) => (service === 'DB' || findKind(service) ? `${service}_` : service));
  const scheme = SCHEME.exec(variable.value)?.[1].toLowerCase();
  const named = (Object.keys(PARTS) as NamedPart[]).find((part) => PARTS[part].test(words));
  const group = named === undefined ? words : words.slice(0, words.search(PARTS[named]));
  return { ...variable, words, scheme, group, part: findPart(words, variable.value, named) };
}

/** The form of the value decides first, and otherwise the part that the name suggests. */
function findPart(words: string, value: string, named: NamedPart | undefined): Part | undefined {
  const isBareService = BARE_SERVICE.test(words) || isDatabase(words.toLowerCase());
  if (SCHEME.test(value) || (isBareService && value === '')) return 'url';
  if (HOST_AND_PORT.test(value)) return 'hostAndPort';
  const isFlag = /^(?:true|false)$/i.test(value) && named !== 'tls';
  const isMail = /MAIL|FROM|SENDER/.test(words) && words.endsWith('ADDRESS');
  return isFlag || isMail ? undefined : named;
}

export function isAddress({ part }: Parsed): boolean {
  return part === 'url' || part === 'host' || part === 'address' || part === 'hostAndPort';
}

function findKind(word: string): Database | undefined {
  return KINDS.find((kind) => SUPPORT[kind].variableWords.test(word));
}

/** The database that a variable names by its scheme, its name, or the port of its group. */
function findNamedDatabase({ scheme, words, group }: Parsed, all: readonly Parsed[]): Database | undefined {
  if (scheme !== undefined) return findKind(scheme);
  const port = all.find((other) => other.group === group && other.part === 'port')?.value;
  return (
    words.split('_').map(findKind).find(Boolean) ??
    KINDS.find((kind) => String(REDIRECTIONS[kind].port) === port)
  );
}

/** A project may have the drivers of several databases. Its example shows which one it uses. */
function chooseMain(all: readonly Parsed[], installed: readonly Database[]): Database | undefined {
  const active = all.filter(({ isOptional }) => !isOptional);
  const dialects = active.filter(({ words }) => DIALECT.test(words)).map(({ value }) => findKind(value));
  const named = active.filter(isAddress).map((variable) => findNamedDatabase(variable, all));
  return [...dialects, ...named, ...installed].find((kind) => kind !== undefined && isMain(kind));
}

function findDatabase(
  variable: Parsed,
  all: readonly Parsed[],
  main: Database | undefined,
): Database | undefined {
  const { scheme, words } = variable;
  const meansMain = scheme === undefined && ANY_DATABASE.test(words) && !OTHER_DATABASE.test(words);
  return findNamedDatabase(variable, all) ?? (meansMain ? main : undefined);
}
