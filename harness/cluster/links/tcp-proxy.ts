/**
 * The life cycle of every TCP proxy: listen, accept, track, connect upstream, reset and close. It moves no bytes. Each
 * proxy extends `ProxyConnection` with that: link-proxy.ts for the frames of node programs, and relay.ts for any
 * stream. A proxy that knows a protocol extends the relay, as external/clients/proxy-connection.ts does.
 */
import { type Server, type ServerOpts, type Socket, connect, createServer } from 'node:net';
import type { Address } from '../../node/config.ts';
import type { Addresses } from '../access.ts';
import { LOOPBACK, listenOnLoopback } from '../ports.ts';

/** An accepted socket and its upstream socket. Errors are ignored, because each ends in a 'close' event. */
export class ProxyConnection {
  readonly inbound: Socket;
  readonly #closed = Promise.withResolvers<undefined>();
  readonly closed = this.#closed.promise;
  #outbound: Socket | undefined;

  constructor(inbound: Socket) {
    this.inbound = this.#track(inbound);
  }

  get outbound(): Socket | undefined {
    return this.#outbound;
  }

  /** Connects upstream. Call it at most once, and only while the inbound socket is open. */
  connect(upstream: Address, allowHalfOpen = this.inbound.allowHalfOpen): Socket {
    this.#outbound = this.#track(connect({ ...upstream, noDelay: true, allowHalfOpen }));
    return this.#outbound;
  }

  reset(): void {
    resetSocket(this.inbound);
    if (this.#outbound !== undefined) resetSocket(this.#outbound);
  }

  #track(socket: Socket): Socket {
    socket.on('error', () => undefined);
    return socket.once('close', () => {
      if (this.inbound.destroyed && (this.#outbound?.destroyed ?? true)) this.#closed.resolve(undefined);
    });
  }
}

export class TcpProxy<Connection extends ProxyConnection> {
  readonly connections = new Set<Connection>();
  readonly #options: ServerOpts;
  readonly #servers: Server[] = [];
  #isClosed = false;

  constructor(options: ServerOpts = {}) {
    this.#options = { noDelay: true, pauseOnConnect: true, allowHalfOpen: true, ...options };
  }

  async listen(accept: (inbound: Socket) => Connection, port = 0, host = LOOPBACK): Promise<number> {
    const server = createServer(this.#options, (inbound) => this.track(accept(inbound)));
    const boundPort = await listenOnLoopback(server, port, host);
    // A cluster may be stopped while it starts.
    if (this.#isClosed) server.close();
    else this.#servers.push(server);
    return boundPort;
  }

  track(connection: Connection): void {
    this.connections.add(connection);
    void connection.closed.then(() => this.connections.delete(connection));
  }

  async listenAll<Upstream>(
    upstreams: Readonly<Record<string, Upstream>>,
    accept: (inbound: Socket, upstream: Upstream) => Connection,
  ): Promise<Addresses> {
    const addresses: Record<string, string> = {};
    for (const [name, upstream] of Object.entries(upstreams))
      addresses[name] = `${LOOPBACK}:${await this.listen((inbound) => accept(inbound, upstream))}`;
    return addresses;
  }

  reset(): void {
    for (const connection of this.connections) connection.reset();
  }

  /** Frees the ports, so that new connections are refused. Open ones stay. */
  stopListening(): void {
    for (const server of this.#servers.splice(0)) server.close();
  }

  /** Frees the ports at once, and resets the open connections. Safe to repeat. */
  close(): void {
    this.#isClosed = true;
    this.stopListening();
    this.reset();
  }
}

export function resetSocket(socket: Socket): void {
  if (socket.writableEnded) {
    // libuv cannot reset during an orderly end. Node.js would leak the descriptor, never emit 'close', and spin for
    // ever when the process exits.
    socket.destroy();
  } else if (socket.connecting) {
    // The kernel may have finished the handshake, which the next round of the event loop shows. Node's own reset would
    // wait for a peer that may never respond.
    socket.prependOnceListener('connect', () => resetSocket(socket));
    setImmediate(() => setImmediate(() => socket.destroy()));
  } else {
    socket.resetAndDestroy();
  }
}
