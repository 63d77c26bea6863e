/**
 * Keeps copies of requests from reaching anything but splitbrain's services and the servers that the tests have started
 * themselves. Another port on loopback may be a tunnel or a real mail server. The guard holds in all processes during a
 * race, and afterwards for whatever a copy has left to do. It lies below all clients, so mocks such as nock still work.
 */
import childProcess from 'node:child_process';
import dgram from 'node:dgram';
import http2 from 'node:http2';
import { syncBuiltinESMExports } from 'node:module';
import { Server, Socket } from 'node:net';
import { type Settings, addEvent, isRacing, listEvents } from '../protocol.ts';
import { wrapMethod } from '../../../external/origins/wrap-method.ts';
import { context } from './context.ts';

// Tests may fake their timers.
const { setImmediate } = globalThis;
const LOOPBACK = /^(?:localhost|(?:::ffff:)?127(?:\.\d+){3}|::1?|0\.0\.0\.0)$/i;

export interface Destination {
  /** Empty for the path of a socket. */
  readonly host: string;
  readonly endpoint: string;
}

export const formatDestination = ({ host, endpoint }: Destination): string =>
  host === '' ? endpoint : `${host}:${endpoint}`;

/** @param onDial gets each connection that does not lead to splitbrain */
export function installGuard(
  { directory, ownPorts }: Settings,
  onDial: (socket: Socket, to: Destination) => void,
): void {
  const isLocal = ({ host }: Destination): boolean => host === '' || LOOPBACK.test(host);
  const isOurs = (to: Destination): boolean => isLocal(to) && ownPorts.includes(Number(to.endpoint));
  const refuseDeed = (deed: string): Error | undefined => {
    const copy = context.getStore()?.copy;
    if (copy === undefined && !isRacing(directory)) return undefined;
    if (copy !== undefined) copy.obstacle ??= deed;
    return Object.assign(new Error(`splitbrain has stopped a copy of a request that ${deed}`), {
      code: 'ECONNREFUSED',
    });
  };
  const listening = new Set<string>();
  const refuse = (to: Destination | undefined): Error | undefined => {
    if (to === undefined || isOurs(to)) return undefined;
    if (isLocal(to) && !listening.has(to.endpoint))
      for (const endpoint of listEvents(directory, 'listens')) listening.add(endpoint);
    return isLocal(to) && listening.has(to.endpoint)
      ? undefined
      : refuseDeed(`calls ${formatDestination(to)}`);
  };

  wrapMethod(Server.prototype, 'listen', (server, _, listen) => {
    const note = (): void => {
      const address = server.address();
      if (address === null) return;
      const endpoint = typeof address === 'string' ? address : String(address.port);
      if (!listening.has(endpoint)) addEvent(directory, 'listens', endpoint);
      listening.add(endpoint);
    };
    server.prependOnceListener('listening', note);
    const result = listen();
    // supertest connects without waiting for the event.
    note();
    return result;
  });
  guardSockets(refuse, (socket, to) => isOurs(to) || onDial(socket, to));
  guardOtherWays(refuse, refuseDeed);
}

type Refuse<What> = (what: What) => Error | undefined;

function guardSockets(
  refuse: Refuse<Destination | undefined>,
  onDial: (socket: Socket, to: Destination) => unknown,
): void {
  const destinations = new WeakMap<object, Destination>();
  wrapMethod(Socket.prototype, 'connect', (socket, args, connect) => {
    const to = readDestination(args.flat());
    destinations.set(socket, to);
    const error = refuse(to);
    if (error === undefined) {
      onDial(socket, to);
      return connect();
    }
    // As with a refusal of the network, the caller gets time to add its listeners.
    Reflect.set(socket, 'connecting', true);
    setImmediate(() => socket.destroy(error));
    return socket;
  });
  // A test's own request may have left a connection open, with TLS on top of it or not.
  const findDestination = (socket: object | null | undefined): Destination | undefined =>
    socket
      ? (destinations.get(socket) ?? findDestination(Reflect.get(socket, '_parent') as object | null))
      : undefined;
  for (const name of ['_write', '_writev'])
    wrapMethod(Socket.prototype, name, (socket, args, write) => {
      const error = socket.connecting ? undefined : refuse(findDestination(socket));
      return error === undefined ? write() : (args.at(-1) as (failure: Error) => unknown)(error);
    });
}

function guardOtherWays(refuse: Refuse<Destination>, refuseDeed: Refuse<string>): void {
  const guard = (owner: object, name: string, check: Refuse<unknown[]>): unknown =>
    wrapMethod(owner, name, (_, args, proceed) => {
      const error = check(args);
      if (error !== undefined) throw error;
      return proceed();
    });
  // A session of HTTP/2 writes past its socket.
  wrapMethod(http2, 'connect', (_, [authority], connect) => {
    const session = connect() as http2.ClientHttp2Session;
    const {
      hostname: host,
      port,
      protocol,
    } = typeof authority === 'string' ? new URL(authority) : (authority as URL);
    const check = (): Error | undefined =>
      refuse({ host, endpoint: port || (protocol === 'http:' ? '80' : '443') });
    guard(session, 'request', check);
    wrapMethod(session, 'request', (_session, _args, request) => {
      const stream = request() as object;
      guard(stream, 'write', check);
      return stream;
    });
    return session;
  });
  wrapMethod(dgram.Socket.prototype, 'send', (_, args, send) => {
    const error = refuseDeed('sends a UDP datagram');
    const done = args.at(-1);
    return error === undefined
      ? send()
      : typeof done === 'function' && setImmediate(done as (failure: Error) => void, error);
  });
  // Another program, such as curl, has no guard. But the test runner may start its next worker during a race.
  const refuseProgram = (): Error | undefined =>
    context.getStore()?.copy && refuseDeed('starts another program');
  guard(childProcess.ChildProcess.prototype, 'spawn', refuseProgram);
  for (const name of ['spawnSync', 'execSync', 'execFileSync']) guard(childProcess, name, refuseProgram);
  syncBuiltinESMExports();
}

/** Takes all forms of the arguments of `connect`. */
function readDestination([first, second]: unknown[]): Destination {
  const plain =
    typeof first === 'string' && Number.isNaN(Number(first))
      ? { path: first }
      : { port: first, host: second };
  const { path, port, host } = (typeof first === 'object' ? { ...first } : plain) as Record<string, unknown>;
  if (typeof path === 'string' && path !== '') return { host: '', endpoint: path };
  return { host: typeof host === 'string' && host !== '' ? host : 'localhost', endpoint: String(port) };
}
