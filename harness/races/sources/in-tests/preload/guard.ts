/**
 * Keeps copies of requests from reaching anything but splitbrain's services, the servers that the tests have started
 * themselves, and those that the user allows. Another port on loopback may be a tunnel or a real mail server. The guard
 * holds in all processes during a race, and afterwards for whatever a copy has left to do. It lies below all clients,
 * so mocks such as nock still work.
 */
import childProcess from 'node:child_process';
import dgram from 'node:dgram';
import http2 from 'node:http2';
import { syncBuiltinESMExports } from 'node:module';
import { Server, Socket } from 'node:net';
import { constants } from 'node:os';
import { attempt } from '../../../../base/attempt.ts';
import { quoted } from '../../../../base/shell.ts';
import { isAllowed, suggestAllowed } from '../allow.ts';
import { type Settings, addEvent, isRacing, listEvents } from '../protocol.ts';
import { wrapMethod } from '../../../../external/origins/wrap-method.ts';
import {
  type Destination,
  formatDestination,
  isAmong,
  isLocal,
  readDestination,
} from '../../../../project/destination.ts';
import { tests } from '../../../../project/foreign.ts';
import { refuseConnection } from '../../../../project/redirect.ts';
import type { IsOwn } from '../../../../project/routes.ts';
import { findCopy } from './context.ts';
import { connectPlainly } from './own-network.ts';

// Tests may fake their timers.
const { setImmediate } = globalThis;

/** Gets each connection that is allowed. */
type OnDial = (to: Destination) => void;
type Refuse<What> = (what: What) => Error | undefined;

/** Returns a function that tells the servers which splitbrain or the tests have started. */
export function installGuard({ directory, ownPorts, allowed }: Settings, onDial: OnDial): IsOwn {
  const isActive = (): boolean => findCopy() !== undefined || isRacing(directory);
  const refuseUnlessAllowed = (to: Destination, action: string): Error | undefined => {
    const { env } = tests.global.process;
    if (!isActive() || isAllowed(to, allowed, env)) return undefined;
    return stopCopy(`${action} ${formatDestination(to)}`, suggestAllowed(to, env));
  };
  const listening = new Set<string>();
  const isServerOfTests = (to: Destination): boolean => {
    if (!isLocal(to)) return false;
    if (!listening.has(to.endpoint))
      for (const endpoint of listEvents(directory, 'listens')) listening.add(endpoint);
    return listening.has(to.endpoint);
  };
  const refuse = (to: Destination): Error | undefined => {
    const isFree = isAmong(to, ownPorts) || !isActive() || isServerOfTests(to);
    return isFree ? undefined : refuseUnlessAllowed(to, 'calls');
  };

  const endpoints = new WeakMap<Server, string>();
  wrapMethod(Server.prototype, 'close', (server, _, close) => {
    const endpoint = endpoints.get(server);
    if (endpoint !== undefined) addEvent(directory, 'closes', endpoint);
    endpoints.delete(server);
    return close();
  });
  wrapMethod(Server.prototype, 'listen', (server, _, listen) => {
    const note = (): void => {
      const address = server.address();
      if (address === null || endpoints.has(server)) return;
      const endpoint = typeof address === 'string' ? address : String(address.port);
      addEvent(directory, 'listens', endpoint);
      endpoints.set(server, endpoint);
    };
    server.prependOnceListener('listening', note);
    const result = listen();
    // supertest connects without waiting for the event.
    note();
    return result;
  });
  guardSockets(refuse, onDial);
  guardOtherWays(refuse, (to) => refuseUnlessAllowed(to, 'sends a UDP datagram to'));
  // A script may have listened only to find a free port, for a database in a container.
  const count = (name: 'listens' | 'closes', { endpoint }: Destination): number =>
    listEvents(directory, name).filter((other) => other === endpoint).length;
  return (to) => isAmong(to, ownPorts) || (isLocal(to) && count('listens', to) > count('closes', to));
}

/** @param address the value of `--allow` that would permit the action */
function stopCopy(action: string, address?: string): Error {
  const copy = findCopy();
  const orAllow =
    address === undefined ? '' : `, or add --allow ${quoted(address)} if that is a test service`;
  if (copy !== undefined)
    copy.obstacle ??= `it ${action}, which copies may not do; mock that in the test${orAllow}`;
  const error = new Error(`splitbrain has stopped a copy of a request that ${action}`);
  return Object.assign(error, { code: 'ECONNREFUSED' });
}

function guardSockets(refuse: Refuse<Destination>, onDial: OnDial): void {
  const destinations = new WeakMap<object, Destination>();
  let reached: ReadonlySet<string> | undefined;
  wrapMethod(Socket.prototype, 'connect', (socket, args, connect) => {
    const to = readDestination(args);
    const { lookup } = Object(args.flat()[0]) as { lookup?: unknown };
    // The mocks of nock and MSW come this far too, with a lookup of their own, and only pretend to connect.
    const mayPretend = lookup !== undefined && to.host !== '';
    if (mayPretend && (reached ??= guardHandles(refuse)) !== undefined) {
      socket.prependOnceListener('connect', () => {
        if (reached?.has(`${socket.remoteAddress} ${socket.remotePort}`) !== true) return;
        destinations.set(socket, to);
        onDial(to);
      });
      return connect();
    }
    destinations.set(socket, to);
    const error = refuse(to);
    if (error !== undefined) return refuseConnection(socket, error);
    onDial(to);
    return connect();
  });
  // A test's own request may have left a connection open, with TLS on top of it or not.
  const refuseWrite = (socket: object | null | undefined): Error | undefined => {
    if (!socket) return undefined;
    const to = destinations.get(socket);
    return to === undefined ? refuseWrite(Reflect.get(socket, '_parent') as object | null) : refuse(to);
  };
  for (const name of ['_write', '_writev'])
    wrapMethod(Socket.prototype, name, (socket, args, write) => {
      const error = socket.connecting ? undefined : refuseWrite(socket);
      return error === undefined ? write() : (args.at(-1) as (failure: Error) => unknown)(error);
    });
}

/** Guards the system call itself. Returns the addresses that it is made for, or undefined if this Node hides it. */
function guardHandles(refuse: Refuse<Destination>): ReadonlySet<string> | undefined {
  // A lookup that never ends leaves a handle that is not connected.
  const probe = connectPlainly({ port: 1, host: 'localhost', lookup: () => undefined });
  const handles = Object.getPrototypeOf(Object(Reflect.get(probe, '_handle'))) as object;
  probe.destroy();
  const names = ['connect', 'connect6'];
  if (!names.every((name) => Object.getOwnPropertyDescriptor(handles, name)?.writable)) return undefined;
  const reached = new Set<string>();
  for (const name of names)
    wrapMethod(handles, name, (_, args, connect) => {
      const [host, endpoint] = args.slice(1).map(String);
      if (refuse({ host, endpoint }) !== undefined) return -constants.errno.ECONNREFUSED;
      reached.add(`${host} ${endpoint}`);
      return connect();
    });
  return reached;
}

function guardOtherWays(refuse: Refuse<Destination>, refuseDatagram: Refuse<Destination>): void {
  const guard = (owner: object, name: string, check: Refuse<unknown[]>): unknown =>
    wrapMethod(owner, name, (_, args, proceed) => {
      const error = check(args);
      if (error !== undefined) throw error;
      return proceed();
    });
  // A session of HTTP/2 writes past its socket.
  wrapMethod(http2, 'connect', (_, [authority], connect) => {
    const session = connect() as http2.ClientHttp2Session;
    const url = typeof authority === 'string' ? new URL(authority) : (authority as URL);
    const to = { host: url.hostname, endpoint: url.port || (url.protocol === 'http:' ? '80' : '443') };
    const check = (): Error | undefined => refuse(to);
    guard(session, 'request', check);
    wrapMethod(session, 'request', (_session, _args, request) => {
      const stream = request() as object;
      guard(stream, 'write', check);
      return stream;
    });
    return session;
  });
  wrapMethod(dgram.Socket.prototype, 'send', (socket, args, send) => {
    const peer = attempt(() => socket.remoteAddress());
    // An offset and a length may come before the port.
    const place = peer ? [peer.port, peer.address] : args.slice(typeof args[2] === 'number' ? 3 : 1);
    const error = refuseDatagram(readDestination(place));
    if (error === undefined) return send();
    const done = args.at(-1);
    if (typeof done === 'function') setImmediate(done as (failure: Error) => void, error);
    return undefined;
  });
  // Another program, such as curl, has no guard. But the test runner may start its next worker during a race.
  const refuseProgram = (): Error | undefined => findCopy() && stopCopy('starts another program');
  guard(childProcess.ChildProcess.prototype, 'spawn', refuseProgram);
  for (const name of ['spawnSync', 'execSync', 'execFileSync']) guard(childProcess, name, refuseProgram);
  syncBuiltinESMExports();
}
