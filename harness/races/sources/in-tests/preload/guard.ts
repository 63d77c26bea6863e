/**
 * Keeps copies from having effects in the outside world, such as sending a real email. A copy may reach only
 * splitbrain's services, the servers that the tests have started, and the addresses of `--allow`. Any other port is
 * refused, even on loopback, where it may be a tunnel.
 *
 * During a race, the guard applies to all code in all processes of the tests, because a copy may hand its work on. It
 * patches Node's lowest layers, so it covers every client library, while mocks such as nock keep working.
 */
import childProcess from 'node:child_process';
import dgram from 'node:dgram';
import http2 from 'node:http2';
import { syncBuiltinESMExports } from 'node:module';
import { Socket } from 'node:net';
import { attempt } from '../../../../base/attempt.ts';
import { quoted } from '../../../../base/shell.ts';
import { wrapMethod } from '../../../../base/wrap-method.ts';
import {
  type Destination,
  formatDestination,
  isAmong,
  readDestination,
} from '../../../../project/destination.ts';
import { tests } from '../../../../project/foreign.ts';
import { isAllowed, suggestAllowed } from '../allow.ts';
import type { PreloadSettings } from '../protocol.ts';
import { isRacing } from '../shared-files.ts';
import { findCopy, requestContexts } from './context.ts';
import { type CheckDestination, type OnDial, guardSockets } from './socket-guard.ts';
import type { TestServers } from './test-servers.ts';

// Saved at load time, because the tests may fake their timers.
const { setImmediate } = globalThis;

/** Call it once. */
export function installGuard(
  { directory, harnessPorts, allowed }: PreloadSettings,
  testServers: TestServers,
  onDial: OnDial,
): void {
  const isGuardActive = (): boolean => findCopy() !== undefined || isRacing(directory);
  /** @param verb completes the sentence "it … localhost:25" */
  const refuseUnlessAllowed = (destination: Destination, verb: string): Error | undefined => {
    // Under Jest, each test file has its own copy of the environment.
    const { env } = tests.global.process;
    if (!isGuardActive() || isAllowed(destination, allowed, env)) return undefined;
    return refuseAction(`${verb} ${formatDestination(destination)}`, suggestAllowed(destination, env));
  };
  const checkConnection: CheckDestination = (destination) => {
    if (isAmong(destination, harnessPorts) || !isGuardActive()) return undefined;
    return testServers.hasEverListened(destination) ? undefined : refuseUnlessAllowed(destination, 'calls');
  };

  // A pool keeps the connection that a copy has opened. Its callbacks would make later tests count as that copy.
  wrapMethod(Socket.prototype, 'connect', (_, args, connect) =>
    findCopy() !== undefined && isAmong(readDestination(args), harnessPorts)
      ? requestContexts.exit(connect)
      : connect(),
  );
  guardSockets(checkConnection, onDial);
  guardHttp2(checkConnection);
  guardDatagrams((destination) => refuseUnlessAllowed(destination, 'sends a UDP datagram to'));
  guardChildProcesses();
  // Makes named imports, such as `import { execSync } from 'node:child_process'`, see the patches.
  syncBuiltinESMExports();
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

/** An HTTP/2 session writes in native code, past its socket's `_write`. So its requests and streams are checked. */
function guardHttp2(check: CheckDestination): void {
  wrapMethod(http2, 'connect', (_, [authority], connect) => {
    const session = connect() as http2.ClientHttp2Session;
    const url = typeof authority === 'string' ? new URL(authority) : (authority as URL);
    const defaultPort = url.protocol === 'http:' ? '80' : '443';
    const destination = { host: url.hostname, endpoint: url.port || defaultPort };
    const checkSession = (): Error | undefined => check(destination);
    throwIfRefused(session, 'request', checkSession);
    // A stream that was opened before a race may be written to during the race.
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
  // A connected socket sends to its peer, and `send` names no destination. For other sockets, `remoteAddress` throws.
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
  const checkCaller = (): Error | undefined =>
    findCopy() === undefined ? undefined : refuseAction('starts another program');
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
