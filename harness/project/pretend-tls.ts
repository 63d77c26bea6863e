/**
 * Lets a driver that insists on TLS talk to splitbrain's servers. Real TLS would need a certificate that the driver
 * trusts, and would hide the statements from the proxy. So the driver is told that its plain connection is secure.
 */
import { Socket } from 'node:net';
import tls from 'node:tls';
import { wrapMethod } from '../base/wrap-method.ts';
import { type Database, REDIRECTIONS } from './kinds.ts';

/** The patched `checkServerIdentity` accepts this certificate for any host. */
const CERTIFICATE = {};
/** What drivers ask a secure socket. Some do not check the certificate of a session that they have seen before. */
const TRUSTED = { authorized: true, isSessionReused: () => true, getPeerCertificate: () => CERTIFICATE };
// Tests may fake their timers.
const { setImmediate } = globalThis;

/**
 * Returns a function that must get each connection to one of splitbrain's servers.
 *
 * @param isForDatabase gets the arguments of a connection that begins with TLS
 */
export function pretendTls(
  isForDatabase: (args: unknown[]) => boolean,
): (socket: Socket, kind: Database) => void {
  const sockets = new WeakSet<object>();
  wrapMethod(tls, 'connect', (_, args, connect) => {
    const { socket: given } = Object(args.find((value) => typeof value === 'object')) as { socket?: Socket };
    const isRedirected = given === undefined ? isForDatabase(args) : sockets.has(given);
    if (!isRedirected) return connect();
    const socket = given ?? new Socket().connect(...(args.slice(0, 2).filter(isAddress) as [number]));
    // A driver removes its listeners from the plain socket after adding them to the secure one. Here both are the same
    // object, so removal is disabled until the socket has been announced as secure.
    const restore = wrapMethod(socket.removeAllListeners('data'), 'removeAllListeners', () => socket);
    const announce = (): unknown =>
      setImmediate(() => {
        restore();
        socket.emit('secureConnect');
      });
    if (socket.connecting) socket.once('connect', announce);
    else announce();
    const onSecure = args.at(-1);
    if (typeof onSecure === 'function') socket.once('secureConnect', onSecure as () => void);
    return Object.assign(socket, TRUSTED);
  });
  wrapMethod(tls, 'checkServerIdentity', (_, [, certificate], check) =>
    certificate === CERTIFICATE ? undefined : check(),
  );
  // The package `mysql` does the steps of `tls.connect` itself.
  tls.TLSSocket = new Proxy(tls.TLSSocket, {
    construct(TLSSocket, args: [Socket], newTarget) {
      const [socket] = args;
      if (!sockets.has(socket)) return Reflect.construct(TLSSocket, args, newTarget) as object;
      const _start = (): unknown => setImmediate(() => socket.emit('secure'));
      return Object.assign(socket, TRUSTED, { _start, ssl: { verifyError: () => null } });
    },
  });
  return (socket, kind) => {
    sockets.add(socket);
    REDIRECTIONS[kind].offerTls?.(socket);
  };
}

const isAddress = (value: unknown): boolean => typeof value !== 'function';
