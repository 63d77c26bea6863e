/**
 * PostgreSQL's clients take their address from a connection string, then from options, then from a service file, and
 * only then from variables. So the address is removed from the first three, and set in the variables. No argument is
 * added, because where options end depends on the platform.
 */
import { readFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { unescape } from 'node:querystring';
import { attempt } from '../../base/attempt.ts';
import type { Call, ChoosePort } from '../redirection.ts';

/** For each program, the short options that have a value, besides -h, -p and -U. */
export const POSTGRES_CLIENTS: Record<string, string> = {
  psql: 'cdfFLoPRTv',
  createdb: 'DElOST',
  dropdb: '',
  createuser: 'acgmv',
  dropuser: '',
  clusterdb: 'dt',
  reindexdb: 'dijSt',
  vacuumdb: 'djnNPt',
  vacuumlo: 'l',
  oid2name: 'dfHot',
  pgbench: 'bcdDfFIjLMPRstT',
  pg_amcheck: 'dDiIjrRsStT',
  pg_basebackup: 'cdDFilrsStTXZ',
  pg_dump: 'deEfFjnNStTZ',
  pg_dumpall: 'dEflS',
  pg_isready: 'dt',
  pg_receivewal: 'dDEsSZ',
  pg_recvlogical: 'dEfFIoPsS',
  pg_restore: 'dfFIjLnNPStT',
};
/** No operand of these is a connection string. */
const HAS_OTHER_OPERAND = /^(?:create|drop|pg_restore|pg_basebackup)/;
/** The long options whose value names a server, or may look as if it did. Debian's clients add `cluster`. */
const LONG_OPTIONS =
  'host port dbname maintenance-db cluster command set variable pset define option file output table-attr'.split(
    ' ',
  );
/** The parameters, and the variables without their PG, that name a server or demand encryption or authentication. */
const CONNECTION_PARAMETER = /^(?:host|port|service$|ssl|gss|require|channel_?binding)/i;
const VARIABLES = {
  user: 'PGUSER',
  password: 'PGPASSWORD',
  dbname: 'PGDATABASE',
  options: 'PGOPTIONS',
  port: 'PGPORT',
};

/** Captures the user, the password, the port, the database and the query. */
const URI = /^postgres(?:ql)?:\/\/(?:([^@/:]*)(?::([^@/]*))?@)?[^/?]*?(?::(\d*))?(?:\/([^?]*))?(?:\?(.*))?$/s;
const PARAMETER = /([^\s=]+)\s*=\s*(?:'((?:\\.|[^'\\])*)'|((?:\\.|[^\s\\])*))/gs;

type Parameters = Partial<Record<string, string>>;

interface Argument {
  readonly role: 'host' | 'port' | 'database' | 'other';
  /** The words, the last of which ends with the value. */
  readonly words: readonly string[];
  readonly value: string;
}

export function rewritePostgres(program: string, call: Call, choosePort: ChoosePort): Call {
  const given = readArguments(program, call.args);
  const inArguments = given.map(readConnectionString).findLast(Boolean);
  // pgbench and vacuumdb read a connection string from this variable too.
  const inVariable = parseConnectionString(call.env['PGDATABASE'] ?? '');
  const service = inArguments?.['service'] ?? inVariable?.['service'] ?? call.env['PGSERVICE'];
  const defaults = { ...(service && readService(service, call.env)), ...inVariable };

  // The program will see neither the service nor a connection string in PGDATABASE, so their settings become variables.
  const env = { ...call.env };
  if (inVariable !== undefined) env['PGDATABASE'] = undefined;
  for (const [key, name] of Object.entries(VARIABLES)) env[name] = defaults[key] ?? env[name];
  const portOption = given.findLast(({ role }) => role === 'port');
  const port = String(choosePort(inArguments?.['port'] ?? portOption?.value ?? env['PGPORT']));
  for (const name of Object.keys(env))
    if (name.startsWith('PG') && CONNECTION_PARAMETER.test(name.slice(2))) env[name] = undefined;

  const args = given.flatMap((argument) => rewriteArgument(argument, port));
  return { args, env: { ...env, PGHOST: '127.0.0.1', PGPORT: port, PGSSLMODE: 'disable' } };
}

/** Removes an option that names the server, and points a connection string at the port. */
function rewriteArgument(argument: Argument, port: string): readonly string[] {
  const { role, words, value } = argument;
  const lastWord = words[words.length - 1];
  const beforeValue = lastWord.slice(0, lastWord.length - value.length);
  if (role === 'host' || role === 'port') {
    if (words[0].startsWith('--')) return [];
    // Flags that share the word with the option stay: `-Xqh` becomes `-Xq`.
    const otherFlags = (words.length > 1 ? words[0] : beforeValue).slice(0, -1);
    return otherFlags.length > 1 ? [otherFlags] : [];
  }
  const connectionString = readConnectionString(argument);
  if (connectionString === undefined) return words;
  return [...words.slice(0, -1), beforeValue + formatConnectionString(connectionString, port)];
}

/** Splits the arguments as getopt_long does. */
function readArguments(program: string, args: readonly string[]): Argument[] {
  const operandRole = HAS_OTHER_OPERAND.test(program) ? 'other' : 'database';
  const found: Argument[] = [];
  const rest = [...args];
  let hasOptionsEnded = false;
  for (let word = rest.shift(); word !== undefined; word = rest.shift()) {
    hasOptionsEnded ||= word === '--';
    const { name, attached } = matchOption(program, word);
    const isOperand = hasOptionsEnded || !word.startsWith('-');
    // Before version 17, pgbench's -d has no value.
    const isFlag = name === undefined || (word === '-d' && rest.at(0)?.startsWith('-'));
    if (isOperand) found.push({ role: operandRole, words: [word], value: word });
    else if (isFlag) found.push({ role: 'other', words: [word], value: '' });
    else if (attached !== undefined) found.push({ role: findRole(name), words: [word], value: attached });
    else found.push({ role: findRole(name), value: rest.at(0) ?? '', words: [word, ...rest.splice(0, 1)] });
  }
  return found;
}

/** Finds an option that takes a value, and the value if the word has it: `-Xp5432`, `--port=5432`, or just `--po`. */
function matchOption(
  program: string,
  word: string,
): { name?: string | undefined; attached?: string | undefined } {
  const long = /^--([^=]+)(?:=(.*))?$/s.exec(word);
  if (long) return { name: LONG_OPTIONS.find((option) => option.startsWith(long[1])), attached: long[2] };
  const short = new RegExp(`^-(?!-).*?([hpU${POSTGRES_CLIENTS[program]}])(.+)?$`, 's').exec(word);
  return { name: short?.[1], attached: short?.[2] };
}

function findRole(option: string): Argument['role'] {
  if (['h', 'H', 'host', 'cluster'].includes(option)) return 'host';
  if (['p', 'port'].includes(option)) return 'port';
  return ['d', 'dbname', 'maintenance-db'].includes(option) ? 'database' : 'other';
}

const readConnectionString = ({ role, value }: Argument): Parameters | undefined =>
  role === 'database' ? parseConnectionString(value) : undefined;

/** Parses a URI, or pairs such as `host=db port=5432`. Returns undefined for the plain name of a database. */
function parseConnectionString(text: string): Parameters | undefined {
  const uri = URI.exec(text) as (string | undefined)[] | null;
  if (uri === null) {
    const pairs = [...text.matchAll(PARAMETER)].map(([, key, inQuotes, bare]) => [
      key,
      (inQuotes || bare || '').replaceAll(/\\(.)/gs, '$1'),
    ]);
    return pairs.length > 0 ? (Object.fromEntries(pairs) as Parameters) : undefined;
  }
  const [, user, password, port, dbname, query = ''] = uri;
  const options = [...query.matchAll(/([^&=]+)=([^&]*)/g)].map(([, key, value]) => [key, value]);
  const pairs = [...Object.entries({ user, password, port, dbname }), ...options];
  return Object.fromEntries(
    pairs.flatMap(([key = '', value]) => (value ? [[unescape(key), unescape(value)]] : [])),
  );
}

function formatConnectionString(parameters: Parameters, port: string): string {
  const kept = Object.entries(parameters)
    .filter(([key]) => !CONNECTION_PARAMETER.test(key))
    .map(([key, value = '']) => `${key}='${value.replaceAll(/['\\]/g, String.raw`\$&`)}'`);
  return [...kept, `port=${port}`].join(' ');
}

function readService(name: string, env: Call['env']): Parameters {
  const files = [
    env['PGSERVICEFILE'] ?? join(homedir(), '.pg_service.conf'),
    join(env['PGSYSCONFDIR'] ?? '/etc/postgresql-common', 'pg_service.conf'),
  ];
  const section = files
    .flatMap((file) => attempt(() => readFileSync(file, 'utf8').split(/^\s*\[/m)) ?? [])
    .find((text) => text.startsWith(`${name}]`));
  if (section === undefined)
    throw new Error(`The service "${name}" is not in ${files.join(' or ')}. Set PGSERVICEFILE to its file`);
  return Object.fromEntries(
    [...section.matchAll(/^\s*(\w+)=(.*)/gm)].map(([, key, value]) => [key, value.trim()]),
  );
}
