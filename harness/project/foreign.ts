/** A connection to a database that cannot be led to splitbrain's servers, and its remedy. */
import type { Socket } from 'node:net';
import { attempt } from '../base/attempt.ts';
import { quoted } from '../base/shell.ts';
import { wrapMethod } from '../base/wrap-method.ts';
import { type Destination, formatDestination } from './destination.ts';
import {
  DEFAULT_DATABASE,
  type Database,
  MAIN_KINDS,
  REDIRECTIONS,
  isMain,
  nameUrlVariable,
} from './kinds.ts';
import { HANDSHAKE_BYTES_MAX, recognizeHandshake } from './recognize.ts';
import { type IsOwn, parseUrl } from './routes.ts';

export type Foreign =
  | {
      /**
       * A connection is `unrecognized` if only its first bytes have shown a database, and `unsupported` if it speaks a
       * protocol that splitbrain's server does not.
       */
      readonly cause: 'no server' | 'unrecognized' | 'unsupported';
      readonly kind: Database;
      readonly address: string;
    }
  | { readonly cause: 'other database'; readonly title: string; readonly address: string }
  | { readonly cause: 'docker' }
  | {
      readonly cause: 'native';
      readonly port: number;
      /** The names of the variables whose values lead there. */
      readonly variables: readonly string[];
    };

/** The globals of the running test file. Jest gives each file its own, with a copy of `process.env`. */
export const tests = { global: globalThis };

/** Ends the connection if its first bytes are meant for a database, and does not send them. */
export function watchForLogin(
  socket: Socket,
  to: Destination,
  isOwn: IsOwn,
  onFound: (foreign: Foreign) => void,
): void {
  let hasWritten = false;
  // Node's `connect` puts the original `write` back, so this wraps what lies below it.
  for (const name of ['_write', '_writev'])
    wrapMethod(socket, name, (_, [data], write) => {
      if (hasWritten) return write();
      hasWritten = true;
      const chunk = Array.isArray(data) ? (data[0] as { chunk: unknown }).chunk : data;
      const first = attempt(() => Buffer.from((chunk as string).slice(0, HANDSHAKE_BYTES_MAX)));
      const kind = first && recognizeHandshake('client', first)?.kind;
      if (kind === undefined || isOwn(to)) return write();
      onFound({ cause: 'unrecognized', kind, address: formatDestination(to) });
      return socket.destroy(new Error(`splitbrain has not started this ${REDIRECTIONS[kind].title}`));
    });
}

export function findVariables(port: number): string[] {
  const { env } = tests.global.process;
  const findPort = (value: string): unknown =>
    parseUrl(value)?.to.endpoint ?? /(?:^|:)(\d+)$/.exec(value)?.[1];
  return Object.keys(env).filter((name) => findPort(String(env[name])) === String(port));
}

/** Continues a sentence such as "The tests connect to". */
export function describeForeign(foreign: Foreign): string {
  if (foreign.cause === 'native') return `a server at port ${foreign.port} with a driver outside JavaScript`;
  if (foreign.cause === 'docker') return 'Docker or Podman';
  return `${'title' in foreign ? foreign.title : REDIRECTIONS[foreign.kind].title} at ${foreign.address}`;
}

export function explainForMigration(foreign: Foreign): string {
  return `Error: The migration connects to ${describeForeign(foreign)}.\n${suggestRemedy(foreign)}.`;
}

/** @param given the variables that splitbrain has set */
export function suggestRemedy(foreign: Foreign, given: readonly string[] = [], command = ''): string {
  if (foreign.cause === 'native') return suggestForNative(foreign, given, command);
  if (foreign.cause === 'docker')
    return (
      "A command such as `docker compose exec db psql` would change your own database, and not splitbrain's. " +
      'Run the client directly, as in `psql "$DATABASE_URL" -f schema.sql`, and start containers before splitbrain'
    );
  if (foreign.cause === 'other database') return 'Name a target that has this server in `uses`';
  const { cause, kind, address } = foreign;
  const line = `${kind.toUpperCase()}_URL=${kind}://${address}`;
  if (cause === 'unrecognized')
    return `Its driver and its port are unknown to splitbrain. Add ${line} to .env.test, and it is redirected`;
  if (cause === 'unsupported')
    return (
      "splitbrain's servers speak neither TLS nor MySQL's X protocol. Let the client use a plain connection, " +
      `as with the address in ${nameUrlVariable(kind)}`
    );
  const remedy = isMain(kind)
    ? `Add --database ${kind}://localhost`
    : `Add ${nameUrlVariable(kind)}=${kind}://localhost to .env.test`;
  const target = `a target that has ${kind}() in \`uses\``;
  return `splitbrain has started no ${REDIRECTIONS[kind].title}. ${remedy}, or name ${target}`;
}

function suggestForNative(
  { port, variables }: Extract<Foreign, { cause: 'native' }>,
  given: readonly string[],
  command: string,
): string {
  // splitbrain sets the port's variable only for the database that it has started.
  const started = MAIN_KINDS.find((kind) => given.includes(REDIRECTIONS[kind].portVariable ?? ''));
  const scheme = started ?? DEFAULT_DATABASE;
  const { portVariable = 'DATABASE_URL' } = REDIRECTIONS[scheme];
  const alternative =
    `or stop that server and add --database ${scheme}://localhost:${port}, ` +
    'which accepts any user, password and database';
  const name = variables.find((variable) => given.includes(variable)) ?? variables.at(0);
  if (name === undefined) return `No variable has that address. Read it from DATABASE_URL, ${alternative}`;
  if (given.includes(name))
    return `A script or an env file overwrites ${name}. Let it keep what is set, ${alternative}`;
  const value = /port/i.test(name) ? portVariable : 'DATABASE_URL';
  return `Set ${name}, as in ${quoted(`${name}=$${value} ${command}`)}, ${alternative}`;
}
