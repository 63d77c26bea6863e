/**
 * Decides an application's databases and variables, from its dependencies and its example of `.env`.
 *
 * An application may load the user's real `.env`, which fills in whatever is not set. So the target sets every variable
 * of the example, and each address leads into the run: to a database, to the instance itself, or to a mock. No address
 * is left empty, because dotenv-expand replaces empty values. Examples often hold real secrets and hosts by accident,
 * so a value is copied only if it has a form that is known to be harmless.
 */
import { namesSecretVariable } from '../../base/passwords.ts';
import type { Variable } from './variables.ts';

export type Database = 'postgres' | 'mysql' | 'redis';

/** The name of the mock that stands for all other services, and that of the constant for all secrets. */
export const MOCK = 'mock';
export const SECRET = 'SECRET';

export interface Setting {
  readonly name: string;
  /** An expression. It holds nothing of the example but a harmless value. */
  readonly code: string;
  /** The names that the expression reads, such as `db` or `port`. */
  readonly reads?: readonly string[];
  /** What the user must do about it. */
  readonly todo?: string | undefined;
}

export interface Environment {
  /** By their names in `uses`. Empty if none was found. */
  readonly databases: ReadonlyMap<Database, string>;
  readonly settings: readonly Setting[];
}

const DATABASES = {
  postgres: {
    packages:
      /^(?:pg|pg-promise|pg-boss|postgres|slonik|graphile-worker|@prisma\/adapter-pg|@mikro-orm\/postgresql)$/,
    word: /^(?:pg|postgres|postgresql)$/i,
    port: '5432',
    // The server accepts any password, and many applications refuse an empty one.
    parts: { user: "'postgres'", password: "'unused'", name: "'postgres'" },
  },
  mysql: {
    packages: /^(?:mysql2?|mariadb|@prisma\/adapter-mariadb|@mikro-orm\/(?:mysql|mariadb))$/,
    word: /^(?:mysql2?|mariadb)$/i,
    port: '3306',
    parts: { user: "'root'", password: "''", name: "'app'" },
  },
  redis: {
    packages: /^(?:redis|ioredis|iovalkey|bull|bullmq|bee-queue|@redis\/client|@keyv\/redis)$/,
    word: /^(?:rediss?|valkey)$/i,
    port: '6379',
    parts: { user: "''", password: "''", name: '0' },
  },
} as const;
const KINDS = Object.keys(DATABASES) as Database[];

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
type Part = NamedPart | 'hostAndPort';

const SCHEME = /^([a-z][a-z\d]*)(?:\+\w+)?:\/\//i;
const HOST_AND_PORT = /^[\w.-]*[a-z.][\w.-]*:\d{2,5}(?:,|$)/i;
const KNOWN_SCHEME = /^(?:amqp|mongodb|nats|mqtt|smtp|ws)/;
const ANY_SQL = /(?:^|_)(?:DB|DATABASE|SQL|TYPEORM|RDS)(?:_|$)/;
const OTHER_DATABASE = /MONGO|DYNAMO|INFLUX|COUCH|ELASTIC|CLICKHOUSE|CASSANDRA|NEO4J|MSSQL|ORACLE|SQLITE/;
const DIALECT = /_(?:CLIENT|DIALECT|DRIVER|TYPE|CONNECTION)$/;
/** The start of the names that describe the application's own server. */
const OWN = /^(?:APP|APPLICATION|SERVER|HTTP|API|WEB|NODE|BACKEND|BIND|LISTEN)?$/;
const OWN_URL = /^(?:(?:APP|SITE|SERVER|PUBLIC|BASE|BACKEND|NEXTAUTH|BETTER_AUTH)(?:_BASE)?)?$/;

const HARMLESS_WORDS = new Set(
  (
    'true false yes no on off 0 1 development production test local memory none console json utc smtp ' +
    'trace debug verbose info warn error silent public api v1 pg postgres postgresql mysql mysql2 mariadb redis'
  ).split(' '),
);
const QUANTITY = /^\d{1,10}(?:\.\d{1,3})? ?(?:ms|[smhdwy]|[kmg]b|days?|hours?|minutes?)?$/i;
const QUANTITY_NAME =
  /(?:^|_)(?:TTL|TIMEOUT|EXPIR\w*|MAX|MIN|LIMIT|SIZE|LENGTH|COUNT|INTERVAL|DELAY|ROUNDS|CONCURRENCY|RETRIES|MS)(?:_|$)/;

interface Parsed extends Variable {
  /** The name in capitals, with `_` between its words. */
  readonly words: string;
  readonly part: Part | undefined;
  /** What the variables of one service share, such as `DB` for `DB_HOST`. */
  readonly group: string;
  readonly scheme: string | undefined;
}

export function planEnvironment(packages: readonly string[], variables: readonly Variable[]): Environment {
  const all = variables.map(parse);
  const installed = KINDS.filter((kind) => packages.some((name) => DATABASES[kind].packages.test(name)));
  const sql = chooseSqlDatabase(all, installed);
  const owners = all.map((variable) => findDatabase(variable, all, sql));
  // A flag such as REDIS_ENABLED alone is no reason to start a server.
  const addressed = owners.filter((_, at) => isAddress(all[at]) && !all[at].isOptional);
  const kinds = KINDS.filter(
    (kind) => kind === sql || addressed.includes(kind) || (kind === 'redis' && installed.includes(kind)),
  );
  const databases = new Map(kinds.map((kind) => [kind, kind === (sql ?? kinds[0]) ? 'db' : `${kind}Db`]));
  const settings = all.flatMap((variable, at) => {
    const kind = owners[at];
    const service = kind && databases.get(kind);
    return (kind && service && connect(variable, kind, service)) || (setOther(variable, all) ?? []);
  });
  const guessed = [...databases]
    .filter(([, service]) => !settings.some(({ reads }) => reads?.includes(service)))
    .map(([kind, service]) => ({
      name: kind === 'redis' ? 'REDIS_URL' : 'DATABASE_URL',
      code: `${service}.url`,
      reads: [service],
      todo: 'use the name that the application reads',
    }));
  const port = { name: 'PORT', code: 'port', reads: ['port'] };
  const byName = new Map([port, ...settings, ...guessed].map((setting) => [setting.name, setting]));
  return { databases, settings: [...byName.values()] };
}

function parse(variable: Variable): Parsed {
  const words = variable.name
    .replaceAll(/(?<=[a-z])(?=[A-Z])|[_.-]+/g, '_')
    .toUpperCase()
    .replace(/^(PG|DB|MYSQL|REDIS)(?=HOST|PORT|USER|PASS|NAME|DATABASE|SSL)/, '$1_');
  const scheme = SCHEME.exec(variable.value)?.[1].toLowerCase();
  const named = (Object.keys(PARTS) as NamedPart[]).find((part) => PARTS[part].test(words));
  const isFlag = /^(?:true|false)$/i.test(variable.value) && named !== 'tls';
  const isMail = /MAIL|FROM|SENDER/.test(words) && words.endsWith('ADDRESS');
  const isBareService = /^(?:DB|DATABASE|POSTGRES|MYSQL|REDIS|MONGO|MONGODB)$/.test(words);
  const isUrl = scheme !== undefined || (isBareService && variable.value === '');
  const byValue = isUrl ? 'url' : HOST_AND_PORT.test(variable.value) ? 'hostAndPort' : undefined;
  const group = named === undefined ? words : words.slice(0, words.search(PARTS[named]));
  return { ...variable, words, scheme, group, part: byValue ?? (isFlag || isMail ? undefined : named) };
}

function isAddress({ part }: Parsed): boolean {
  return part === 'url' || part === 'host' || part === 'address' || part === 'hostAndPort';
}

function findKind(word: string): Database | undefined {
  return KINDS.find((kind) => DATABASES[kind].word.test(word));
}

/** The database that a variable names by its scheme, its name, or the port of its group. */
function findNamedDatabase({ scheme, words, group }: Parsed, all: readonly Parsed[]): Database | undefined {
  if (scheme !== undefined) return findKind(scheme);
  const port = all.find((other) => other.group === group && other.part === 'port')?.value;
  return words.split('_').map(findKind).find(Boolean) ?? KINDS.find((kind) => DATABASES[kind].port === port);
}

/** A project may have the drivers of several databases. Its example shows which one it uses. */
function chooseSqlDatabase(all: readonly Parsed[], installed: readonly Database[]): Database | undefined {
  const active = all.filter(({ isOptional }) => !isOptional);
  const dialects = active.filter(({ words }) => DIALECT.test(words)).map(({ value }) => findKind(value));
  const named = active.filter(isAddress).map((variable) => findNamedDatabase(variable, all));
  return [...dialects, ...named, ...installed].find((kind) => kind !== undefined && kind !== 'redis');
}

function findDatabase(
  variable: Parsed,
  all: readonly Parsed[],
  sql: Database | undefined,
): Database | undefined {
  const { scheme, words } = variable;
  const isAnySql = scheme === undefined && ANY_SQL.test(words) && !OTHER_DATABASE.test(words);
  return findNamedDatabase(variable, all) ?? (isAnySql ? sql : undefined);
}

function connect({ name, part }: Parsed, kind: Database, service: string): Setting | undefined {
  if (part === undefined) return undefined;
  const fixed: Partial<Record<Part, string>> = {
    ...DATABASES[kind].parts,
    tls: "'false'",
    tlsMode: "'disable'",
  };
  const code = fixed[part];
  return code === undefined ? pointTo(service, name, part) : { name, code };
}

function pointTo(service: string, name: string, part: Part | undefined): Setting {
  const field = part === 'hostAndPort' ? 'addresses[0]' : part === 'url' || part === 'port' ? part : 'host';
  return { name, code: `${service}.${field}`, reads: [service] };
}

/** Undefined for an optional variable that names neither an address nor a secret. */
function setOther(variable: Parsed, all: readonly Parsed[]): Setting | undefined {
  const { name, value, words, part, isOptional } = variable;
  if (isAddress(variable) || part === 'port') return setOwnAddress(variable) ?? redirect(variable, all);
  // `TOKEN_TTL` and `MAX_TOKENS` are only about secrets.
  const endsInSecret = !/(?<!S)S$/.test(words) && namesSecretVariable(words.replace(/.*_/, ''));
  const isHarmless =
    !endsInSecret &&
    (HARMLESS_WORDS.has(value.toLowerCase()) || (QUANTITY.test(value) && QUANTITY_NAME.test(words)));
  if (!isHarmless && namesSecretVariable(words)) return { name, code: SECRET, reads: [SECRET] };
  if (isOptional) return undefined;
  if (isHarmless || value === '') return { name, code: `'${value}'` };
  return { name, code: "'TODO'", todo: 'choose a value for tests' };
}

function setOwnAddress({ name, part, group, scheme = 'http' }: Parsed): Setting | undefined {
  if (part === 'hostAndPort') return undefined;
  if (part === 'url')
    return OWN_URL.test(group) && scheme.startsWith('http')
      ? { name, code: '`http://${host}:${port}`', reads: ['host', 'port'] }
      : undefined;
  const code = part === 'port' ? 'port' : 'host';
  return OWN.test(group) ? { name, code, reads: [code] } : undefined;
}

function redirect({ name, part, group, scheme = '' }: Parsed, all: readonly Parsed[]): Setting {
  if (part === 'port' && !all.some((other) => other.group === group && isAddress(other)))
    return { name, code: '0', todo: 'instances cannot share a port; 0 lets each pick a free one' };
  const protocol = KNOWN_SCHEME.exec(scheme)?.[0];
  if (protocol === undefined) return pointTo(MOCK, name, part);
  const todo = 'the mock speaks only HTTP; if tests need this service, add a service(…) to uses';
  return { name, code: `\`${protocol}://\${${MOCK}.host}:\${${MOCK}.port}\``, reads: [MOCK], todo };
}
