/**
 * Carries one connection of the command to a server that splitbrain has not started. The first bytes of both sides
 * pass here before the other side gets them. If they show a database, the client gets splitbrain's server instead.
 * splitbrain never sends bytes of its own to find out what a server is.
 */
import { type Socket, connect } from 'node:net';
import { attempt } from '../../base/attempt.ts';
import { oneAtATime } from '../../base/settle.ts';
import { type Destination, formatDestination } from '../destination.ts';
import type { Foreign } from '../foreign.ts';
import { type Database, REDIRECTIONS } from '../kinds.ts';
import { HANDSHAKE_BYTES_MAX, type Handshake, isHttp, isTls, recognizeHandshake } from '../recognize.ts';
import type { Routes } from '../routes.ts';
import { identifyPort, identifyProgram } from './programs.ts';
import { RawSocket } from './sockets.ts';

/** Some databases greet first, so their clients are silent. A client of HTTP on such a port has this long to speak. */
const SILENCE_MS = 50;
export const SOCKET_OPTIONS = { allowHalfOpen: true, noDelay: true };

type Side = 'client' | 'server';

export interface RelayPlan {
  readonly to: Destination;
  /** The kind of database that the address suggests. */
  readonly expected: Database | undefined;
  readonly servers: Routes['servers'];
  /** Connects to the address that the client has named. */
  readonly dial: () => Socket;
  readonly onRedirect: (port: number) => void;
  /** Gets a connection to a database that has been ended, because it cannot be redirected. */
  readonly onForeign: (foreign: Foreign) => void;
}

export class Relay {
  readonly #plan: RelayPlan;
  readonly #client: Socket;
  readonly #inOrder = oneAtATime();
  readonly #firstBytes: Record<Side, Buffer> = { client: Buffer.alloc(0), server: Buffer.alloc(0) };
  #server: Socket | undefined;
  #isRedirected = false;

  constructor(client: Socket, plan: RelayPlan) {
    this.#plan = plan;
    this.#client = client;
  }

  /** @param server undefined if the address is not dialled, unless the client turns out to speak HTTP */
  start(server: Socket | undefined): void {
    this.#forward('client', this.#client);
    if (server !== undefined) this.#useServer(server);
    const { expected } = this.#plan;
    if (expected === undefined || REDIRECTIONS[expected].greetsFirst !== true) return;
    const redirectIfSilent = (): void => {
      if (this.#server === undefined && this.#client.readable)
        this.#redirect({ kind: expected, isSupported: true });
    };
    setTimeout(() => this.#enqueue(redirectIfSilent), SILENCE_MS);
  }

  #useServer(server: Socket): void {
    this.#server
      ?.removeAllListeners()
      .on('error', () => undefined)
      .destroy();
    this.#server = server;
    this.#forward('server', server);
  }

  /** Reading pauses until a chunk has been passed on, which also limits the memory. */
  #forward(side: Side, socket: Socket): void {
    const findOther = (): Socket | undefined => (side === 'client' ? this.#server : this.#client);
    // A redirection replaces the server, and the pending steps of the old server's socket are then dropped.
    const afterEarlier = (step: () => unknown): void =>
      this.#enqueue(() => (socket === this.#client || socket === this.#server ? step() : undefined));
    socket.on('data', (chunk: Buffer) => {
      socket.pause();
      afterEarlier(async () => {
        if (await this.#inspect(side, chunk)) findOther()?.write(chunk, () => socket.resume());
        else socket.resume();
      });
    });
    socket.on('end', () => afterEarlier(() => (findOther() ?? socket).end()));
    socket.on('error', () => afterEarlier(() => reset(findOther())));
    socket.resume();
  }

  #enqueue(step: () => unknown): void {
    this.#inOrder(async () => await step()).catch(() => this.#close());
  }

  #close(): void {
    this.#server?.destroy();
    reset(this.#client);
  }

  /** Returns whether the chunk is to be passed on. A part of a handshake is, because it is too short to do harm. */
  async #inspect(side: Side, chunk: Buffer): Promise<boolean> {
    const earlier = this.#firstBytes[side];
    if (this.#isRedirected || earlier.length >= HANDSHAKE_BYTES_MAX) return true;
    const bytes = Buffer.concat([earlier, chunk]);
    const isFirstOfAll = this.#firstBytes.client.length + this.#firstBytes.server.length === 0;
    this.#firstBytes[side] = bytes;
    const handshake =
      recognizeHandshake(side, bytes) ??
      (isFirstOfAll && side === 'client' ? await this.#identifyServer(bytes) : undefined);
    if (handshake === undefined) {
      if (this.#server === undefined) this.#useServer(this.#plan.dial());
      return true;
    }
    // A client that has seen the other server's greeting cannot be moved to splitbrain's server.
    const wasGreeted = side === 'client' && this.#firstBytes.server.length > 0;
    this.#redirect({ ...handshake, isSupported: handshake.isSupported && !wasGreeted });
    return false;
  }

  async #identifyServer(bytes: Buffer): Promise<Handshake | undefined> {
    if (isHttp(bytes)) return undefined;
    const kind = this.#plan.expected ?? (await this.#identifyProgram());
    return kind && { kind, isSupported: !isTls(bytes) };
  }

  async #identifyProgram(): Promise<Database | undefined> {
    const { to } = this.#plan;
    if (to.host !== '') return identifyPort(to);
    // The server is on a Unix socket, whose peer the kernel can name.
    const { fd } = Object(Reflect.get(Object(this.#server), '_handle')) as { fd: number };
    return attempt(() => identifyProgram(new RawSocket(fd).peerPid));
  }

  #redirect({ kind, isSupported }: Handshake): void {
    const { to, servers, onRedirect, onForeign } = this.#plan;
    const port = servers[kind];
    if (port === undefined || !isSupported) {
      const cause = port === undefined ? 'no server' : 'unsupported';
      onForeign({ cause, kind, address: formatDestination(to) });
      this.#close();
      return;
    }
    this.#isRedirected = true;
    onRedirect(port);
    const server = connect({ host: '127.0.0.1', port, ...SOCKET_OPTIONS });
    this.#useServer(server);
    server.write(this.#firstBytes.client);
  }
}

/** Only TCP has resets. */
function reset(socket: Socket | undefined): void {
  if (socket?.connecting === false) attempt(() => socket.resetAndDestroy());
  socket?.destroy();
}
