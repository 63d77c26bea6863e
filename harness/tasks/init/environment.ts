/**
 * Decides the variables of the target that `init` writes, from the project's example of `.env`.
 *
 * An application may load the user's real `.env`, which fills in whatever is not set. So the target sets every variable
 * of the example, and each address leads into the run: to a database, to the instance itself, or to a mock. No address
 * is left empty, because dotenv-expand replaces empty values. Examples often hold real secrets and hosts by accident,
 * so a value is copied only if it has a form that is known to be harmless.
 */
import { namesSecretVariable } from '../../base/passwords.ts';
import { type Parsed, type Part, findDatabases, findFixedValue, isAddress } from '../../project/databases.ts';
import { type Database, nameUrlVariable } from '../../project/kinds.ts';
import type { Variable } from '../../project/variables.ts';

/** The name of the mock that stands for all other services, and that of the constant for all secrets. */
export const MOCK = 'mock';
export const SECRET = 'SECRET';

export interface Setting {
  readonly name: string;
  /** The value, as a JavaScript expression. It contains text from the example only if that text is harmless. */
  readonly code: string;
  /** The names that the expression reads, such as `db` or `port`. */
  readonly reads?: readonly string[];
  /** What the user must do about it. */
  readonly todo?: string | undefined;
}

export interface Environment {
  /** The name under `uses` for each kind of database that was found. */
  readonly databases: ReadonlyMap<Database, string>;
  readonly settings: readonly Setting[];
}

const KNOWN_SCHEME = /^(?:amqp|mongodb|nats|mqtt|smtp|ws)/;
/** Prefixes of variables that describe the application's own server, as in APP_PORT or PUBLIC_URL. */
const OWN_SERVER_PREFIX = /^(?:APP|APPLICATION|SERVER|HTTP|API|WEB|NODE|BACKEND|BIND|LISTEN)?$/;
const OWN_URL_PREFIX = /^(?:(?:APP|SITE|SERVER|PUBLIC|BASE|BACKEND|NEXTAUTH|BETTER_AUTH)(?:_BASE)?)?$/;

const SERVICE_FIELDS: Partial<Record<Part, string>> = {
  hostAndPort: 'addresses[0]',
  url: 'url',
  port: 'port',
};

const HARMLESS_WORDS = new Set(
  (
    'true false yes no on off 0 1 development production test local memory none console json utc smtp ' +
    'trace debug verbose info warn error silent public api v1 pg postgres postgresql mysql mysql2 mariadb redis'
  ).split(' '),
);
const QUANTITY = /^\d{1,10}(?:\.\d{1,3})? ?(?:ms|[smhdwy]|[kmg]b|days?|hours?|minutes?)?$/i;
const QUANTITY_NAME =
  /(?:^|_)(?:TTL|TIMEOUT|EXPIR\w*|MAX|MIN|LIMIT|SIZE|LENGTH|COUNT|INTERVAL|DELAY|ROUNDS|CONCURRENCY|RETRIES|MS)(?:_|$)/;

export function planEnvironment(packages: readonly string[], variables: readonly Variable[]): Environment {
  const { all, owners, kinds, main } = findDatabases(packages, variables);
  const databases = new Map(kinds.map((kind) => [kind, kind === (main ?? kinds[0]) ? 'db' : `${kind}Db`]));
  const settings = all.flatMap((variable, at) => {
    const kind = owners[at];
    const service = kind && databases.get(kind);
    const ofDatabase = kind && service ? setDatabaseVariable(variable, kind, service) : undefined;
    return ofDatabase ?? setOtherVariable(variable, all) ?? [];
  });
  // A database that no variable refers to gets the usual variable for its URL.
  const guessedUrls = [...databases]
    .filter(([, service]) => !settings.some(({ reads }) => reads?.includes(service)))
    .map(([kind, service]) => ({
      name: nameUrlVariable(kind),
      code: `${service}.url`,
      reads: [service],
      todo: 'use the name that the application reads',
    }));
  const port = { name: 'PORT', code: 'port', reads: ['port'] };
  const byName = new Map([port, ...settings, ...guessedUrls].map((setting) => [setting.name, setting]));
  return { databases, settings: [...byName.values()] };
}

function setDatabaseVariable({ name, part }: Parsed, kind: Database, service: string): Setting | undefined {
  if (part === undefined) return undefined;
  const value = findFixedValue(kind, part);
  if (value === undefined) return pointToService(service, name, part);
  return { name, code: typeof value === 'string' ? `'${value}'` : String(value) };
}

function pointToService(service: string, name: string, part: Part | undefined): Setting {
  const field = (part && SERVICE_FIELDS[part]) ?? 'host';
  return { name, code: `${service}.${field}`, reads: [service] };
}

/** Undefined for an optional variable that names neither an address nor a secret. */
function setOtherVariable(variable: Parsed, variables: readonly Parsed[]): Setting | undefined {
  const { name, value, words, part, isOptional } = variable;
  if (isAddress(variable) || part === 'port')
    return setOwnAddress(variable) ?? redirectToMock(variable, variables);
  // `API_TOKEN` holds a secret. `TOKEN_TTL` and the plural `MAX_TOKENS` only mention secrets.
  const isPlural = /(?<!S)S$/.test(words);
  const lastWord = words.replace(/.*_/, '');
  const holdsSecret = !isPlural && namesSecretVariable(lastWord);
  const isQuantity = QUANTITY.test(value) && QUANTITY_NAME.test(words);
  const isHarmless = !holdsSecret && (HARMLESS_WORDS.has(value.toLowerCase()) || isQuantity);
  if (!isHarmless && namesSecretVariable(words)) return { name, code: SECRET, reads: [SECRET] };
  if (isOptional) return undefined;
  if (isHarmless || value === '') return { name, code: `'${value}'` };
  return { name, code: "'TODO'", todo: 'choose a value for tests' };
}

function setOwnAddress({ name, part, group, scheme = 'http' }: Parsed): Setting | undefined {
  if (part === 'hostAndPort') return undefined;
  if (part === 'url')
    return OWN_URL_PREFIX.test(group) && scheme.startsWith('http')
      ? { name, code: '`http://${host}:${port}`', reads: ['host', 'port'] }
      : undefined;
  const code = part === 'port' ? 'port' : 'host';
  return OWN_SERVER_PREFIX.test(group) ? { name, code, reads: [code] } : undefined;
}

function redirectToMock({ name, part, group, scheme = '' }: Parsed, variables: readonly Parsed[]): Setting {
  if (part === 'port' && !variables.some((other) => other.group === group && isAddress(other)))
    return { name, code: '0', todo: 'instances cannot share a port; 0 lets each pick a free one' };
  const protocol = KNOWN_SCHEME.exec(scheme)?.[0];
  if (protocol === undefined) return pointToService(MOCK, name, part);
  const todo = 'the mock speaks only HTTP; if tests need this service, add a service(…) to uses';
  return { name, code: `\`${protocol}://\${${MOCK}.host}:\${${MOCK}.port}\``, reads: [MOCK], todo };
}
