/**
 * Lets a driver that insists on TLS talk to splitbrain's servers. Real TLS would need a certificate that the driver
 * trusts, and would hide the statements from the proxy. So the driver is told that its plain connection is secure.
 */
import { Socket } from 'node:net';
import tls from 'node:tls';
import { CAPABILITY } from '../databases/mysql/packets.ts';
import { wrapMethod } from '../external/origins/wrap-method.ts';
import type { Database } from './databases.ts';

const SSL_REQUEST = Buffer.from('0000000804d2162f', 'hex');
/** From the end of the server's version to its capabilities: a zero, the id, a part of the salt, and a zero. */
const CAPABILITIES_OFFSET = 14;
/** It is valid for any host. */
const CERTIFICATE = {};
/** What drivers ask a secure socket. Some do not check the certificate of a session that they have seen before. */
const TRUSTED = { authorized: true, isSessionReused: () => true, getPeerCertificate: () => CERTIFICATE };
// Tests may fake their timers.
const { setImmediate } = globalThis;

/** Makes the server seem to offer TLS. Redis has no such step. */
const OFFERS: Partial<Record<Database, (socket: Socket) => void>> = {
  postgres(socket) {
    const restore = wrapMethod(socket, '_write', (_, [data, , done], write) => {
      restore();
      if (!(data instanceof Uint8Array) || !SSL_REQUEST.equals(data)) return write();
      setImmediate(() => socket.push('S'));
      return (done as () => unknown)();
    });
  },
  // The driver's request for TLS is dropped by the proxy (mysql/logins.ts).
  mysql(socket) {
    const restore = wrapMethod(socket, 'push', (_, [greeting], push) => {
      restore();
      if (!Buffer.isBuffer(greeting)) return push();
      const at = greeting.indexOf(0, 5) + CAPABILITIES_OFFSET;
      if (at + 2 <= greeting.length) greeting.writeUInt16LE(greeting.readUInt16LE(at) | CAPABILITY.tls, at);
      return push();
    });
  },
};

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
    if (given === undefined ? !isForDatabase(args) : !sockets.has(given)) return connect();
    const socket = given ?? new Socket().connect(...(args.slice(0, 2).filter(isAddress) as [number]));
    // A driver takes its listeners off the plain socket after it has added them to the secure socket.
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
    OFFERS[kind]?.(socket);
  };
}

const isAddress = (value: unknown): boolean => typeof value !== 'function';
