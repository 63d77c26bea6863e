/**
 * `node:net` on simulated TCP. Only methods of the prototypes are replaced, so a reference that a package took earlier
 * is simulated too, as is all that Node.js builds on sockets.
 */
import { AsyncResource } from 'node:async_hooks';
import { channel } from 'node:diagnostics_channel';
import net, { type BlockList, type Server, type Socket, type TcpSocketConnectOpts } from 'node:net';
import tls from 'node:tls';
import type { Host } from '../../guard/host.ts';
import type { SocketEnd } from './stream-end.ts';
import { refuse, replace } from '../replace.ts';
import { UNDECLARED, findAddress } from './dns.ts';
import { Handle, type NetworkHost, createSystemError, hasNetwork } from './handle.ts';
import { prepareHttpServer } from './http.ts';
import { SocketHandle } from './socket-handle.ts';

export const NO_TLS = 'TLS is not simulated';
const NO_PIPES = 'only TCP ports are simulated';

type ConnectArguments = [
  Partial<TcpSocketConnectOpts> & { path?: string; blockList?: BlockList },
  (() => void) | null,
];
type Chunk = { readonly chunk: string | Uint8Array; readonly encoding: BufferEncoding };

type SocketInternals = Socket & {
  _handle: unknown;
  _pendingData: unknown;
  _pendingEncoding: string;
  _undestroy(): void;
  _reset(): void;
  _onTimeout(): void;
};
type ServerInternals = Server & {
  _handle: unknown;
  _connections: number;
  blockList?: BlockList;
  allowHalfOpen: boolean;
  pauseOnConnect: boolean;
  highWaterMark: number;
  keepAlive: boolean;
  /** This delay is in seconds. */
  keepAliveInitialDelay: number;
};

const { _normalizeArgs: normalize } = net as unknown as {
  _normalizeArgs: (args: unknown[]) => ConnectArguments;
};
const clientSockets = channel('net.client.socket');
const idleTimers = new WeakMap<object, IdleTimer>();

export function replaceNet(): void {
  const { prototype } = net.Socket;
  replace(prototype, 'connect', (host, args, socket) => connect(host, args, socket as SocketInternals));
  replace(net.Server.prototype, '_listen2', (host, args, server) =>
    listen(host, args, server as ServerInternals),
  );
  // The harness also writes to real sockets from its host, such as its standard output.
  replace(prototype, '_writeGeneric', (_host, args, self, real) => {
    const socket = self as SocketInternals;
    const handle = socket._handle;
    if (socket.connecting || !(handle instanceof SocketHandle)) return Reflect.apply(real, socket, args);
    const [isList, chunk, encoding, done] = args;
    const chunks = (isList === true ? chunk : [{ chunk, encoding }]) as Chunk[];
    socket._pendingData = null;
    socket._pendingEncoding = '';
    idleTimers.get(socket)?.refresh();
    handle.write(chunks.map(toBytes), done as () => void);
    return undefined;
  });
  replace(prototype, 'resetAndDestroy', (_host, args, self, real) => {
    const socket = self as SocketInternals;
    if (!(socket._handle instanceof SocketHandle)) return Reflect.apply(real, socket, args);
    if (socket.connecting) socket.once('connect', () => socket._reset());
    else socket._reset();
    return socket;
  });
  replace(prototype, '_unrefTimer', (_host, _args, socket) => idleTimers.get(socket as Socket)?.refresh());
  replace(prototype, 'setTimeout', (host, [ms, listener], socket) =>
    setIdleTimeout(host, socket as SocketInternals, Number(ms), listener as (() => void) | undefined),
  );
}

function assertNetwork(host: Host, call: string): asserts host is NetworkHost {
  if (!hasNetwork(host)) refuse(host, call, 'a node program has only context.network');
}

function connect(host: Host, args: unknown[], socket: SocketInternals): Socket {
  const [options, connected] = Array.isArray(args[0]) ? (args[0] as ConnectArguments) : normalize(args);
  const name = options.host || 'localhost';
  const port = Number(options.port);
  const call = `connect(${options.path || `${name}:${port}`})`;
  assertNetwork(host, call);
  if (host.hasEnded) return socket;
  if (options.path) refuse(host, call, NO_PIPES);
  clientSockets.publish({ socket });
  if (connected !== null) socket.once('connect', connected);
  // A socket may connect again after it has ended. Node.js has then given it a `write` that always fails.
  Reflect.deleteProperty(socket, 'write');
  socket._undestroy();
  Object.assign(socket, { _peername: null, _sockname: null, connecting: true });
  const { lookup, blockList, family } = options;
  const dial = (to: string): void => {
    const address = findAddress(host, to) ?? to;
    if (blockList?.check(address) === true) {
      const error = new Error(`IP(${address}) is blocked by net.BlockList`);
      return void socket.destroy(Object.assign(error, { code: 'ERR_IP_BLOCKED' }));
    }
    const end = host.tcp.connect(host.id, port, to) ?? refuse(host, call, UNDECLARED);
    const handle = new SocketHandle(host, end);
    handle.dialled = to;
    handle.attach(Object.assign(socket, { _handle: handle }));
    idleTimers.get(socket)?.refresh();
    socket.emit('connectionAttempt', end.peer.local.address, port, 4);
  };
  if (!lookup || net.isIP(name) !== 0) dial(name);
  else
    lookup(name, { family, all: !family && options.autoSelectFamily !== false }, (error, found) => {
      if (error) socket.destroy(error);
      else if (socket.connecting) dial(typeof found === 'string' ? found : found[0].address);
    });
  return socket;
}

function listen(host: Host, [address, wanted]: unknown[], server: ServerInternals): void {
  assertNetwork(host, 'listen()');
  if (host.hasEnded) return;
  if (server instanceof tls.Server) refuse(host, 'listen()', NO_TLS);
  if (typeof wanted !== 'number' || wanted < 0) refuse(host, 'listen()', NO_PIPES);
  const context = new AsyncResource('Simulated');
  // The kernel accepts a connection even while its process is paused.
  const port = host.tcp.listen(host.id, wanted, (end: SocketEnd) => {
    const handle = context.runInAsyncScope(() => new SocketHandle(host, end));
    host.perform('io', context, () => accept(server, handle));
  });
  const bound = typeof address === 'string' ? address : '::';
  if (port === undefined) {
    const detail = `: address already in use ${bound}:${wanted}`;
    const error = Object.assign(createSystemError('listen', 'EADDRINUSE', detail), { address, port: wanted });
    process.nextTick(() => server.emit('error', error));
    return;
  }
  server._handle = new Handle(host, { address: bound, port }, () => host.tcp.stopListening(host.id, port));
  if (Reflect.get(server, '_unref') === true) server.unref();
  prepareHttpServer(server);
  process.nextTick(() => server.listening && server.emit('listening'));
}

function accept(server: ServerInternals, handle: SocketHandle): void {
  const local = { address: '', port: 0, family: '' };
  const remote = { ...local };
  handle.getsockname(local);
  handle.getpeername(remote);
  const isFull = server._connections >= server.maxConnections;
  if (isFull)
    server.emit('drop', {
      localAddress: local.address,
      localPort: local.port,
      localFamily: local.family,
      remoteAddress: remote.address,
      remotePort: remote.port,
      remoteFamily: remote.family,
    });
  if (!server.listening || isFull || server.blockList?.check(remote.address) === true) {
    handle.close();
    return;
  }
  const { allowHalfOpen, pauseOnConnect: pauseOnCreate, highWaterMark } = server;
  const options = { handle, allowHalfOpen, pauseOnCreate, highWaterMark };
  const socket = Object.assign(new net.Socket(options as object), { server, _server: server });
  handle.attach(socket);
  if (server.keepAlive) handle.setKeepAlive(true, server.keepAliveInitialDelay);
  server._connections++;
  server.emit('connection', socket);
}

function toBytes({ chunk, encoding }: Chunk): Uint8Array {
  return typeof chunk === 'string' ? Buffer.from(chunk, encoding) : chunk;
}

function setIdleTimeout(host: Host, socket: SocketInternals, ms: number, listener?: () => void): Socket {
  if (socket.destroyed) return socket;
  Object.assign(socket, { timeout: ms });
  idleTimers.getOrInsertComputed(socket, () => new IdleTimer(host, socket)).refresh();
  if (listener === undefined) return socket;
  return ms > 0 ? socket.once('timeout', listener) : socket.off('timeout', listener);
}

/** The timer of `socket.setTimeout`. Reads and writes only move the deadline, and an early event schedules the next. */
class IdleTimer {
  readonly #host: Host;
  readonly #socket: SocketInternals;
  #dueMs = Infinity;
  #event: { readonly dueMs: number; readonly cancel: () => void } | undefined;

  constructor(host: Host, socket: SocketInternals) {
    this.#host = host;
    this.#socket = socket;
  }

  refresh(): void {
    // A timeout of 0 turns the timer off.
    this.#dueMs = this.#host.monotonic() + (this.#socket.timeout || Infinity);
    this.#schedule();
  }

  #schedule(): void {
    const dueMs = this.#dueMs;
    if (dueMs >= (this.#event?.dueMs ?? Infinity)) return;
    this.#event?.cancel();
    const cancel = this.#host.after(Math.max(0, Math.round(dueMs - this.#host.monotonic())), () => {
      this.#event = undefined;
      if (this.#socket.destroyed) return;
      if (this.#dueMs > dueMs) this.#schedule();
      else this.#socket._onTimeout();
    });
    this.#event = { dueMs, cancel };
  }
}
