/** Notices a connection to a database that splitbrain has not started, and finds the variable that leads there. */
import type { Socket } from 'node:net';
import { attempt } from '../../base/attempt.ts';
import { quoted } from '../../base/shell.ts';
import { wrapMethod } from '../origins/wrap-method.ts';
import { type Destination, formatDestination } from './destination.ts';

/** A database that splitbrain has not started. */
export interface Foreign {
  readonly kind: string;
  readonly address: string;
  /** The names of those whose values lead there. */
  readonly variables: readonly string[];
}

/** `greeting` matches the first bytes of a client, in hexadecimal: a login or a request for TLS, and any command. */
const KINDS = [
  { kind: 'PostgreSQL', port: 5432, scheme: /^postgres(?:ql)?:/, greeting: /^0000.{4}(?:0003000.|04d2162f)/ },
  { kind: 'MySQL', port: 3306, scheme: /^(?:mysql2?|mariadb):/, greeting: /^.{4}0001.{18}0{38}/ },
  { kind: 'Redis', port: 6379, scheme: /^rediss?:/, greeting: /^2a(?:3\d)+0d0a24/ },
];
const GREETING_BYTES = 32;

/** Jest gives each test file its own globals, with a copy of the variables. */
export const tests = { global: globalThis };

/** Calls `onFound` before the database gets its first byte. */
export function watchForDatabase(socket: Socket, to: Destination, onFound: (foreign: Foreign) => void): void {
  const address = formatDestination(to);
  // The name of PostgreSQL's socket ends with its port.
  const port = Number(/\d*$/.exec(to.endpoint)?.[0]);
  const report = (found: { readonly kind: string } | undefined): void => {
    if (found !== undefined) onFound({ kind: found.kind, address, variables: findVariables(port) });
  };
  // A server that is not running never gets a greeting.
  const values = findVariables(port).map((name) => String(tests.global.process.env[name]));
  report(KINDS.find((one) => one.port === port || values.some((value) => one.scheme.test(value))));
  let hasWritten = false;
  // Node's `connect` puts the original `write` back, so this wraps what lies below it.
  for (const name of ['_write', '_writev'])
    wrapMethod(socket, name, (_, [data], write) => {
      if (hasWritten) return write();
      hasWritten = true;
      const chunk = Array.isArray(data) ? (data[0] as { chunk: unknown }).chunk : data;
      const first =
        attempt(() => Buffer.from((chunk as string).slice(0, GREETING_BYTES)).toString('hex')) ?? '';
      report(KINDS.find(({ greeting }) => greeting.test(first)));
      return write();
    });
}

export function findVariables(port: number): string[] {
  const findPort = (value: string): number | undefined => {
    const url = value.includes('://') ? attempt(() => new URL(value)) : undefined;
    if (url === undefined) return Number(/(?:^|:)(\d+)$/.exec(value)?.[1]);
    return url.port === '' ? KINDS.find(({ scheme }) => scheme.test(value))?.port : Number(url.port);
  };
  return Object.keys(tests.global.process.env).filter(
    (name) => findPort(String(tests.global.process.env[name])) === port,
  );
}

/** @param given the variables that splitbrain has set */
export function suggestRemedy(
  { kind, address, variables }: Foreign,
  given: readonly string[],
  command: string,
): string {
  const isRedis = kind === 'Redis';
  const url = isRedis ? 'REDIS_URL' : 'DATABASE_URL';
  const name = variables.find((one) => given.includes(one)) ?? variables.at(0);
  const [scheme, portName] = kind === 'MySQL' ? ['mysql', 'MYSQL_TCP_PORT'] : ['postgres', 'PGPORT'];
  if (!given.includes(isRedis ? url : portName))
    return `Name a target that has this database in \`uses\`, and sets ${name ?? url}`;
  const canMove = !isRedis && /^(?:localhost|127\.0\.0\.1):/.test(address);
  const orMove = canMove
    ? `, or let splitbrain listen there: --database ${scheme}://<user>@${address}/<name>`
    : '';
  if (name === undefined) return `No variable has that address. Read it from ${url}${orMove}`;
  if (given.includes(name))
    return `A script or an env file overwrites ${name}, or the host. Let it keep what is set${orMove}`;
  const port = isRedis ? '${REDIS_URL##*:}' : `$${portName}`;
  return `Set ${name}, as in: ${quoted(`${name}=${/port/i.test(name) ? port : `$${url}`} ${command}`)}`;
}
