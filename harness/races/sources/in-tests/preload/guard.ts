/**
 * The *guard* keeps copies from having effects in the outside world. A *copy* is a test's request that the harness
 * sends again for a race, and it must not send a real email or charge a real card. So a copy may reach only
 * splitbrain's services, the servers that the tests' Node processes have started, and the addresses of `--allow`. Any
 * other port is refused, even on loopback, where it may be a tunnel or a real mail server.
 *
 * During a race, the guard applies to all code in all processes of the tests, because a copy may hand its work to a
 * queue or to another process. After the race, it still applies to asynchronous work that a copy has started.
 *
 * The guard patches Node's lowest layers: sockets, HTTP/2 sessions, UDP and child processes. So it covers every client
 * library, while mocks such as nock, which respond above those layers, keep working.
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
import { type PreloadSettings, addEvent, isRacing, listEvents } from '../protocol.ts';
import { wrapMethod } from '../../../../base/wrap-method.ts';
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
import { connectUnpatched } from './private-network.ts';

// Saved at load time, because the tests may fake their timers.
const { setImmediate } = globalThis;

/** Is called for each real connection that the guard lets through. */
type OnDial = (destination: Destination) => void;
/** Returns the error with which to refuse the destination, or undefined if the running code may reach it. */
type CheckDestination = (destination: Destination) => Error | undefined;

/** Returns a function that tells whether splitbrain or the tests have started the server at an address. */
export function installGuard({ directory, harnessPorts, allowed }: PreloadSettings, onDial: OnDial): IsOwn {
  const isGuardActive = (): boolean => findCopy() !== undefined || isRacing(directory);
  /** @param verb completes the sentence "it … localhost:25" */
  const refuseUnlessAllowed = (destination: Destination, verb: string): Error | undefined => {
    const { env } = tests.global.process;
    if (!isGuardActive() || isAllowed(destination, allowed, env)) return undefined;
    return refuseAction(`${verb} ${formatDestination(destination)}`, suggestAllowed(destination, env));
  };
  // A cache of the ports and socket paths at which any process of the tests has ever listened.
  const testEndpoints = new Set<string>();
  const isServerOfTests = (destination: Destination): boolean => {
    if (!isLocal(destination)) return false;
    if (!testEndpoints.has(destination.endpoint))
      for (const endpoint of listEvents(directory, 'listens')) testEndpoints.add(endpoint);
    return testEndpoints.has(destination.endpoint);
  };
  const checkConnection: CheckDestination = (destination) => {
    if (isAmong(destination, harnessPorts) || !isGuardActive()) return undefined;
    return isServerOfTests(destination) ? undefined : refuseUnlessAllowed(destination, 'calls');
  };

  announceServers(directory);
  guardSockets(checkConnection, onDial);
  guardHttp2(checkConnection);
  guardDatagrams((destination) => refuseUnlessAllowed(destination, 'sends a UDP datagram to'));
  guardChildProcesses();
  // Makes named imports, such as `import { execSync } from 'node:child_process'`, see the patches.
  syncBuiltinESMExports();
  return (destination) => isAmong(destination, harnessPorts) || isStillListening(destination, directory);
}

/** A closed server does not count. A script may have listened only to find a free port for a database's container. */
function isStillListening(destination: Destination, directory: string): boolean {
  const countEvents = (name: 'listens' | 'closes'): number =>
    listEvents(directory, name).filter((endpoint) => endpoint === destination.endpoint).length;
  return isLocal(destination) && countEvents('listens') > countEvents('closes');
}

/** Tells all processes of the tests about each server that this process opens or closes. */
function announceServers(directory: string): void {
  const endpoints = new WeakMap<Server, string>();
  wrapMethod(Server.prototype, 'close', (server, _, close) => {
    const endpoint = endpoints.get(server);
    if (endpoint !== undefined) addEvent(directory, 'closes', endpoint);
    endpoints.delete(server);
    return close();
  });
  wrapMethod(Server.prototype, 'listen', (server, _, listen) => {
    const announceOnce = (): void => {
      const address = server.address();
      if (address === null || endpoints.has(server)) return;
      const endpoint = typeof address === 'string' ? address : String(address.port);
      addEvent(directory, 'listens', endpoint);
      endpoints.set(server, endpoint);
    };
    server.prependOnceListener('listening', announceOnce);
    const result = listen();
    // The address is often known at once, and supertest connects to it without waiting for the event.
    announceOnce();
    return result;
  });
}

/**
 * Notes the forbidden action as the reason why the running copy cannot be raced. Returns the error for the application.
 *
 * @param allowValue the value of `--allow` that would permit the action, if there is one
 */
function refuseAction(action: string, allowValue?: string): Error {
  const copy = findCopy();
  const orAllow =
    allowValue === undefined ? '' : `, or add --allow ${quoted(allowValue)} if that is a test service`;
  if (copy !== undefined)
    copy.obstacle ??= `it ${action}, which copies may not do; mock that in the test${orAllow}`;
  const error = new Error(`splitbrain has stopped a copy of a request that ${action}`);
  return Object.assign(error, { code: 'ECONNREFUSED' });
}

/** Checks new connections, and also writes, because a copy may reuse a connection that the original has left open. */
function guardSockets(check: CheckDestination, onDial: OnDial): void {
  const destinations = new WeakMap<object, Destination>();
  // Undefined until a socket needs `guardTcpHandles`, and if this version of Node does not allow that patch.
  let connectedPeers: ReadonlySet<string> | undefined;
  wrapMethod(Socket.prototype, 'connect', (socket, args, connect) => {
    const destination = readDestination(args);
    // The mocks of nock and MSW call `connect` too, with their own DNS `lookup`, and then only pretend to connect. They
    // must not be refused. So for a socket with a `lookup`, the check moves down to the system call.
    const { lookup } = Object(args.flat()[0]) as { lookup?: unknown };
    const mayBeMock = lookup !== undefined && destination.host !== '';
    if (mayBeMock) connectedPeers ??= guardTcpHandles(check);
    if (mayBeMock && connectedPeers !== undefined) {
      socket.prependOnceListener('connect', () => {
        const isReal = connectedPeers?.has(toPeerKey(socket.remoteAddress, socket.remotePort)) === true;
        if (!isReal) return;
        destinations.set(socket, destination);
        onDial(destination);
      });
      return connect();
    }
    destinations.set(socket, destination);
    const error = check(destination);
    if (error !== undefined) return refuseConnection(socket, error);
    onDial(destination);
    return connect();
  });

  const checkWrite = (socket: object | null | undefined): Error | undefined => {
    if (!socket) return undefined;
    const destination = destinations.get(socket);
    if (destination !== undefined) return check(destination);
    // A TLS socket on top of an existing connection has that connection in Node's private field `_parent`.
    return checkWrite(Reflect.get(socket, '_parent') as object | null);
  };
  // Every write of a stream ends in one of these two methods, whose last argument is a callback.
  for (const name of ['_write', '_writev'])
    wrapMethod(Socket.prototype, name, (socket, args, write) => {
      const error = socket.connecting ? undefined : checkWrite(socket);
      if (error === undefined) return write();
      const callback = args.at(-1) as (failure: Error) => unknown;
      return callback(error);
    });
}

const toPeerKey = (address: unknown, port: unknown): string => `${String(address)} ${String(port)}`;

/**
 * Guards the methods of Node's internal TCP handle that make the system call `connect`. Returns a set, which grows with
 * each peer that is really dialled (as `toPeerKey`). Returns undefined if this version of Node protects those methods.
 */
function guardTcpHandles(check: CheckDestination): ReadonlySet<string> | undefined {
  // Node does not export the handle's class. A socket whose DNS lookup never ends has a handle, but connects nowhere.
  const probe = connectUnpatched({ port: 1, host: 'localhost', lookup: () => undefined });
  const handlePrototype = Object.getPrototypeOf(Object(Reflect.get(probe, '_handle'))) as object;
  probe.destroy();
  const methods = ['connect', 'connect6'];
  const isPatchable = methods.every(
    (name) => Object.getOwnPropertyDescriptor(handlePrototype, name)?.writable,
  );
  if (!isPatchable) return undefined;
  const connectedPeers = new Set<string>();
  for (const name of methods)
    wrapMethod(handlePrototype, name, (_, [_connectRequest, address, port], connect) => {
      const error = check({ host: String(address), endpoint: String(port) });
      // A handle reports a failure as a negative error number.
      if (error !== undefined) return -constants.errno.ECONNREFUSED;
      connectedPeers.add(toPeerKey(address, port));
      return connect();
    });
  return connectedPeers;
}

/** An HTTP/2 session writes in native code, past its socket's `_write`. So its requests and streams are checked. */
function guardHttp2(check: CheckDestination): void {
  wrapMethod(http2, 'connect', (_, [authority], connect) => {
    const session = connect() as http2.ClientHttp2Session;
    const url = typeof authority === 'string' ? new URL(authority) : (authority as URL);
    const defaultPort = url.protocol === 'http:' ? '80' : '443';
    const destination = { host: url.hostname, endpoint: url.port || defaultPort };
    const checkSession = (): Error | undefined => check(destination);
    throwIfRefused(session, 'request', checkSession);
    wrapMethod(session, 'request', (_session, _args, request) => {
      const stream = request() as object;
      throwIfRefused(stream, 'write', checkSession);
      return stream;
    });
    return session;
  });
}

/** A refused datagram is dropped, and the callback of `send` gets the error, if there is a callback. */
function guardDatagrams(check: CheckDestination): void {
  wrapMethod(dgram.Socket.prototype, 'send', (socket, args, send) => {
    const error = check(readDatagramDestination(socket, args));
    if (error === undefined) return send();
    const callback = args.at(-1);
    if (typeof callback === 'function') setImmediate(callback as (failure: Error) => void, error);
    return undefined;
  });
}

/** The arguments are `(message, port, address)` or `(message, offset, length, port, address)`. */
function readDatagramDestination(socket: dgram.Socket, [_message, ...args]: unknown[]): Destination {
  // `remoteAddress` throws unless the socket is connected, in which case `send` names no destination.
  const peer = attempt(() => socket.remoteAddress());
  if (peer) return readDestination([peer.port, peer.address]);
  const [_offset, length, ...afterLength] = args;
  return readDestination(typeof length === 'number' ? afterLength : args);
}

/**
 * Another program, such as curl, would run without a guard. Only a copy's own code is refused here, because the test
 * runner may start its next worker during a race.
 */
function guardChildProcesses(): void {
  const checkCaller = (): Error | undefined => findCopy() && refuseAction('starts another program');
  // All asynchronous functions of `child_process` end in this method.
  throwIfRefused(childProcess.ChildProcess.prototype, 'spawn', checkCaller);
  for (const name of ['spawnSync', 'execSync', 'execFileSync'])
    throwIfRefused(childProcess, name, checkCaller);
}

/** Patches a method so that it first calls `check`, and throws the error that `check` returns. */
function throwIfRefused(owner: object, method: string, check: () => Error | undefined): void {
  wrapMethod(owner, method, (_, _args, proceed) => {
    const error = check();
    if (error !== undefined) throw error;
    return proceed();
  });
}
