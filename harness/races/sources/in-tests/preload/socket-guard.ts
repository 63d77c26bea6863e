/**
 * Patches Node's sockets so that guard.ts can refuse connections, and writes to connections that are open already.
 *
 * The mocks of nock and MSW call `connect` too, with their own DNS `lookup`, and then only pretend to connect. So for a
 * socket with a `lookup`, the check moves down to Node's internal TCP handle, which a mock never reaches.
 */
import { Socket } from 'node:net';
import { constants } from 'node:os';
import { wrapMethod } from '../../../../base/wrap-method.ts';
import { type Destination, readDestination } from '../../../../project/destination.ts';
import { refuseConnection } from '../../../../project/redirect.ts';
import { connectUnpatched } from './private-network.ts';

/** Is called for each real connection that is let through. */
export type OnDial = (destination: Destination) => void;
/** Returns the error with which to refuse the destination, or undefined if the running code may reach it. */
export type CheckDestination = (destination: Destination) => Error | undefined;
/** Tells whether any TCP handle has really connected to this IP address and port. */
type WasDialled = (address: string | undefined, port: number | undefined) => boolean;

/** Where each real socket leads. A mock's socket has no entry, so its writes are not checked. */
const destinations = new WeakMap<object, Destination>();

/** Call it once. */
export function guardSockets(check: CheckDestination, onDial: OnDial): void {
  guardConnect(check, onDial);
  guardWrites(check);
}

function guardConnect(check: CheckDestination, onDial: OnDial): void {
  // The handles are patched only when a socket needs that.
  let wasDialled: WasDialled | undefined;
  wrapMethod(Socket.prototype, 'connect', (socket, args, connect) => {
    const destination = readDestination(args);
    if (mayBeMock(args, destination)) {
      wasDialled ??= guardTcpHandles(check);
      // If the handles cannot be patched, the socket is checked like any other.
      if (wasDialled !== undefined) {
        noteIfReallyConnects(socket, destination, wasDialled, onDial);
        return connect();
      }
    }
    destinations.set(socket, destination);
    const error = check(destination);
    if (error !== undefined) return refuseConnection(socket, error);
    onDial(destination);
    return connect();
  });
}

/** @param args the arguments of `connect`, which Node sometimes wraps in a further array */
function mayBeMock(args: unknown[], destination: Destination): boolean {
  const { lookup } = Object(args.flat()[0]) as { lookup?: unknown };
  const isUnixSocket = destination.host === '';
  return lookup !== undefined && !isUnixSocket;
}

/** A mock emits `connect` too, but no TCP handle has dialled its address. */
function noteIfReallyConnects(
  socket: Socket,
  destination: Destination,
  wasDialled: WasDialled,
  onDial: OnDial,
): void {
  socket.prependOnceListener('connect', () => {
    if (!wasDialled(socket.remoteAddress, socket.remotePort)) return;
    destinations.set(socket, destination);
    onDial(destination);
  });
}

function guardWrites(check: CheckDestination): void {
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

/** Checks each system call `connect`. Returns undefined if this version of Node protects the handle's methods. */
function guardTcpHandles(check: CheckDestination): WasDialled | undefined {
  // Node does not export the handle's class. A socket whose DNS lookup never ends has a handle, but connects nowhere.
  const probe = connectUnpatched({ port: 1, host: 'localhost', lookup: () => undefined });
  const handlePrototype = Object.getPrototypeOf(Object(Reflect.get(probe, '_handle'))) as object;
  probe.destroy();
  const methods = ['connect', 'connect6'];
  const isPatchable = methods.every(
    (name) => Object.getOwnPropertyDescriptor(handlePrototype, name)?.writable,
  );
  if (!isPatchable) return undefined;
  const dialledPeers = new Set<string>();
  const toPeerKey = (address: unknown, port: unknown): string => `${String(address)} ${String(port)}`;
  for (const name of methods)
    wrapMethod(handlePrototype, name, (_, [_connectRequest, address, port], connect) => {
      const error = check({ host: String(address), endpoint: String(port) });
      // A handle reports a failure as a negative error number.
      if (error !== undefined) return -constants.errno.ECONNREFUSED;
      dialledPeers.add(toPeerKey(address, port));
      return connect();
    });
  return (address, port) => dialledPeers.has(toPeerKey(address, port));
}
