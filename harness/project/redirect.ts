/**
 * Runs in each Node process of the tests and of their migration, and leads every connection to a database (kinds.ts) to
 * splitbrain's server, whatever address it names. The choice is made before the connection: a host such as `db` has no
 * address, some clients wait for the server's greeting, and the user's own database must not even be dialled.
 */
import dns from 'node:dns/promises';
import { syncBuiltinESMExports } from 'node:module';
import { Socket } from 'node:net';
import { wrapMethod } from '../base/wrap-method.ts';
import { type Destination, formatDestination, readDestination } from './destination.ts';
import { type Foreign, tests, watchForLogin } from './foreign.ts';
import { type Database, KINDS, REDIRECTIONS } from './kinds.ts';
import { pretendTls } from './pretend-tls.ts';
import { redirectChildren } from './programs/children.ts';
import { findServer, recognizeAddress } from './recognize.ts';
import { type IsOwn, type Routes, parseUrl, redirectUrls } from './routes.ts';

/** Node's functions that only pass a call of `connect` on. */
const NODE_NET_MODULES = /^(?:node:)?(?:net|_tls_wrap|internal\/tls\/wrap)(?:\.js)?$/;
const HTTP_CLIENTS = /^node:(?:_?http|internal\/http2)|\/undici\//;
const FRAMES_MAX = 20;

/** @param onForeign gets a connection that cannot be redirected. It fails, and its server gets no byte. */
export function redirectDatabases(routes: Routes, isOwn: IsOwn, onForeign: (foreign: Foreign) => void): void {
  /** One of splitbrain's other servers, or a fake server of the tests, is not redirected. */
  function findKind(to: Destination): Database | undefined {
    const kind = recognize(to, routes);
    return kind !== undefined && isOwn(to) ? findServer(to, routes) : kind;
  }
  const offerTls = pretendTls((args) => findKind(readDestination(args)) !== undefined);
  wrapMethod(Socket.prototype, 'connect', (socket, args, connect) => {
    const to = readDestination(args);
    const kind = findKind(to);
    if (kind === undefined) {
      watchForLogin(socket, to, isOwn, onForeign);
      return connect();
    }
    const port = routes.servers[kind];
    if (port === undefined) {
      onForeign({ cause: 'no server', kind, address: formatDestination(to) });
      return refuseConnection(socket, new Error(`splitbrain has started no server for ${kind}`));
    }
    const onConnect = args.flat().filter((argument) => typeof argument === 'function');
    args.splice(0, args.length, { host: '127.0.0.1', port }, ...onConnect);
    offerTls(socket, kind);
    return connect();
  });
  wrapMethod(dns, 'lookup', (_, args, lookUp) => {
    const kind = findDriver(findCaller());
    if (kind !== undefined && REDIRECTIONS[kind].looksUpHost === true) args[0] = '127.0.0.1';
    return lookUp();
  });
  redirectNativeCode((text) => redirectUrls(text, routes, isOwn));
  syncBuiltinESMExports();
}

// Tests may fake their timers.
const { setImmediate } = globalThis;

/** As with a refusal of the network, the caller gets time to add its listeners. */
export function refuseConnection(socket: Socket, error: Error): Socket {
  Reflect.set(socket, 'connecting', true);
  setImmediate(() => socket.destroy(error));
  return socket;
}

/** Recognizes a database by its calling driver. If a bundle or a tracing library hides that, the address decides. */
function recognize(to: Destination, routes: Routes): Database | undefined {
  const caller = findCaller();
  if (HTTP_CLIENTS.test(caller)) return undefined;
  const { env } = tests.global.process;
  return (
    findDriver(caller) ??
    recognizeAddress(to, routes) ??
    Object.values(env)
      .map((value) => parseUrl(String(value)))
      .find((url) => url?.to.endpoint === to.endpoint)?.kind
  );
}

function findDriver(file: string): Database | undefined {
  return KINDS.find((kind) => REDIRECTIONS[kind].driverFiles.test(file));
}

/** The file that connects. Frames further down do not count: a driver calls back code that may connect elsewhere. */
function findCaller(): string {
  const { stackTraceLimit } = Error;
  const prepare = Reflect.get(Error, 'prepareStackTrace') as unknown;
  Error.stackTraceLimit = FRAMES_MAX;
  Error.prepareStackTrace = (_, sites) => sites.map((site) => site.getFileName() ?? '');
  const stack = new Error().stack as unknown;
  Object.assign(Error, { stackTraceLimit, prepareStackTrace: prepare });
  const [script, ...files] = Array.isArray(stack) ? (stack as string[]) : [];
  return files.find((file) => file !== '' && file !== script && !NODE_NET_MODULES.test(file)) ?? '';
}

/**
 * Programs such as psql and add-ons such as Prisma's engine connect past Node. They get their address from a variable
 * or an argument, which a script may have set after splitbrain.
 */
function redirectNativeCode(redirect: (text: string) => string): void {
  redirectChildren(redirect);
  wrapMethod(process, 'dlopen', (_, [addOn], load) => {
    for (const env of new Set([process.env, tests.global.process.env]))
      for (const [name, value] of Object.entries(redirectValues(env, redirect)))
        if (env[name] !== value) env[name] = value as string;
    load();
    redirectPrisma(Object((addOn as { exports?: unknown }).exports) as object, redirect);
  });
}

type Engine = new (...args: unknown[]) => object;

/** Up to version 6, each client of Prisma gives its schema, its variables and its own URLs to a native engine. */
export function redirectPrisma(addOn: { QueryEngine?: Engine }, redirect: (text: string) => string): void {
  if (typeof addOn.QueryEngine !== 'function') return;
  const construct = (engine: Engine, [given, ...rest]: unknown[]): object => {
    const options = redirectValues(Object(given) as object, redirect);
    for (const name of ['env', 'datasourceOverrides'])
      options[name] &&= redirectValues(options[name], redirect);
    return new engine(options, ...rest);
  };
  Reflect.set(addOn, 'QueryEngine', new Proxy(addOn.QueryEngine, { construct }));
}

function redirectValues(record: object, redirect: (text: string) => string): Record<string, unknown> {
  const entries = Object.entries(record) as [string, unknown][];
  return Object.fromEntries(
    entries.map(([name, value]) => [name, typeof value === 'string' ? redirect(value) : value]),
  );
}
