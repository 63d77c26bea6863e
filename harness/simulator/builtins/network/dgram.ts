/**
 * `node:dgram` on simulated UDP. Node.js makes the socket, and its handle is exchanged before it has a descriptor. So
 * Node's own code still reads the many forms of arguments, and keeps the order of events.
 */
import dgram, { type Socket, type SocketOptions } from 'node:dgram';
import { type Host, runOnHost } from '../../guard/host.ts';
import { readSymbol } from '../internals.ts';
import { type AnyFunction, refuse, replaceForApplications as replace } from '../replace.ts';
import { DatagramHandle, type RealHandle } from './datagram-handle.ts';
import { hasNetwork } from './handle.ts';

interface SocketState {
  handle: RealHandle | null;
  readonly reuseAddr?: boolean;
  readonly reusePort?: boolean;
}

/** The methods that would open a real descriptor, on a socket that was created outside the simulation. */
const OPENERS = ['bind', 'bindSync', 'connect', 'connectSync', 'send', 'addMembership', 'dropMembership'];

export function readState(socket: unknown): SocketState {
  return readSymbol(socket as Socket, 'state symbol') as SocketState;
}

export function replaceDgram(): void {
  const { prototype } = dgram.Socket;
  for (const name of OPENERS)
    replace(prototype, name, (host, args, socket, real) => {
      const { handle } = readState(socket);
      if (handle === null || handle instanceof DatagramHandle) return Reflect.apply(real, socket, args);
      return refuse(host, `dgram.Socket.${name}()`, 'that is a real socket');
    });
  for (const name of ['addSourceSpecificMembership', 'dropSourceSpecificMembership'])
    replace(prototype, name, (host) =>
      refuse(host, `dgram.Socket.${name}()`, 'source-specific multicast is not simulated'),
    );
  for (const name of ['createSocket', 'Socket']) replace(dgram, name, createSocket);
}

function createSocket(host: Host, [given, listener]: unknown[], self: unknown, real: AnyFunction): Socket {
  if (!hasNetwork(host)) refuse(host, 'dgram.createSocket()', 'a node program has only context.network');
  // A signal that is aborted already would close the socket outside its host.
  const allOptions = typeof given === 'string' ? { type: given } : { ...(given as object) };
  const { signal, ...options } = allOptions as SocketOptions;
  // A subclass in the old style calls the constructor as a function.
  const socket = (runOnHost(undefined, () => real.call(self, options, listener)) ?? self) as Socket;
  const state = readState(socket);
  const realHandle = state.handle as RealHandle;
  runOnHost(undefined, () => realHandle.close());
  const isShared = Boolean(state.reuseAddr || state.reusePort);
  state.handle = new DatagramHandle(host, realHandle, options.type, isShared);
  const close = (): unknown => state.handle && socket.close();
  if (signal?.aborted === true) close();
  else signal?.addEventListener('abort', close, { once: true });
  return socket;
}
