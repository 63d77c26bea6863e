/**
 * Responds to the held calls of the command. A connection to splitbrain or to a server of the tests proceeds. For any
 * other, the supervisor connects to the server, and connects the caller's socket to a relay (relay.ts). The caller
 * notices nothing: it gets the server's error from `connect`, and the server's address from `getpeername`.
 */
import { once } from 'node:events';
import { closeSync, openSync, readlinkSync, unlinkSync, writeSync } from 'node:fs';
import { type Socket, connect, createServer } from 'node:net';
import { constants } from 'node:os';
import { attempt, tryReadFile } from '../../base/attempt.ts';
import { messageOf } from '../../base/errors.ts';
import { settledWithin } from '../../base/settle.ts';
import type { Destination } from '../destination.ts';
import { recognizeAddress } from '../recognize.ts';
import { findClosed } from './closed.ts';
import { Listeners } from './listeners.ts';
import type { BarrierSettings, Report } from './protocol.ts';
import { Relay, type RelayPlan, SOCKET_OPTIONS } from './relay.ts';
import type { HeldCall, Outcome } from './seccomp.ts';
import {
  ADDRESS_BYTES_MAX,
  RawSocket,
  encodeInteger,
  inspectSocket,
  parseAddress,
  toLoopback,
  toUnixAddress,
} from './sockets.ts';

/** The longest that a caller which does not block is held. After that, it waits as it would for a slow network. */
const HOLD_MS_MAX = 250;
/** These services of the system pass descriptors or check the caller's process, which a relay would break. */
const SYSTEM_SOCKETS = [
  /^(?:\/var)?\/run\/(?:nscd|dbus|systemd)\//,
  /^\/run\/user\/\d+\/(?:bus|wayland|pulse|pipewire|systemd|at-spi)/,
  /^\0?\/tmp\/(?:\.X11-unix\/|dbus-)/,
];
/** Opens a socket's file only to refer to it. */
const O_PATH = 0o10_000_000;
const { EACCES, EBADF, ECONNREFUSED, EINPROGRESS, ENOTSOCK } = constants.errno;

/** A connection that passes a relay. */
interface Diversion {
  /** The address that the caller has asked for. */
  readonly original: Buffer;
  /** The relay's address, to which the caller's socket is really connected. */
  readonly entrance: Buffer;
  /** Call if the caller will not arrive. */
  readonly giveUp: () => void;
}

const isUnix = ({ host }: Destination): boolean => host === '';

export class Supervisor {
  readonly #settings: BarrierSettings;
  readonly #report: Report;
  readonly #ownPorts: ReadonlySet<number>;
  readonly #listeners = new Listeners();
  /** By the inode of the caller's socket. */
  readonly #diversions = new Map<number, Diversion>();
  readonly #network = readlinkSync('/proc/self/ns/net');
  /** The path of a socket is limited to 107 bytes, so the directory is named by a descriptor. */
  readonly #unixEntrance: string;

  constructor(settings: BarrierSettings, report: Report) {
    this.#settings = settings;
    this.#report = report;
    this.#ownPorts = new Set([...settings.routes.ownPorts, ...Object.values(settings.routes.servers)]);
    this.#unixEntrance = `/proc/self/fd/${openSync(settings.directory, 'r')}/relay`;
  }

  get isRelaying(): boolean {
    return this.#diversions.size > 0;
  }

  async handle(call: HeldCall): Promise<void> {
    if (call.name === 'connect') {
      call.respond(await this.#connect(call).catch((error: unknown) => refuseUnchecked(call, error)));
    } else if (call.name === 'getpeername') {
      call.respond(attempt(() => this.#reportOriginalPeer(call)) ?? 'proceed');
    } else {
      // If the listener cannot be recorded, connections to it pass a relay, which is safe.
      attempt(() => {
        if (this.#sharesNetwork(call)) this.#listeners.add(call);
      });
      call.respond('proceed');
    }
  }

  #sharesNetwork({ thread }: HeldCall): boolean {
    return readlinkSync(`/proc/${thread}/ns/net`) === this.#network;
  }

  #reportOriginalPeer(call: HeldCall): Outcome {
    if (!this.isRelaying) return 'proceed';
    // Programs also ask for the peer to learn whether the connection is made.
    const diversion = inspectSocket(call.thread, call.descriptor, (socket) =>
      socket.isConnected ? this.#diversions.get(socket.inode) : undefined,
    );
    if (diversion === undefined) return 'proceed';
    const { original } = diversion;
    // getpeername(socket, address, length) gets the buffer's size in `length`, and returns the address's size there.
    const room = call.read(2, Int32Array.BYTES_PER_ELEMENT).readUInt32LE();
    call.write(1, original.subarray(0, room));
    call.write(2, encodeInteger(original.length));
    return 0;
  }

  async #connect(call: HeldCall): Promise<Outcome> {
    const address = call.read(1, Math.min(call.readInteger(2), ADDRESS_BYTES_MAX));
    const to = parseAddress(address);
    if (to === undefined || this.#isDirect(to, call)) return 'proceed';
    const socket = RawSocket.copyFrom(call.thread, call.descriptor);
    try {
      if (!socket.isStream) return 'proceed';
      const closed = findClosed(to, this.#settings);
      if (closed === undefined)
        return await this.#divert(socket, address, to, call.thread).then(() => 0, readErrno);
      this.#report('foreign', closed);
      return -ECONNREFUSED;
    } finally {
      socket.close();
    }
  }

  #isDirect(to: Destination, call: HeldCall): boolean {
    const { host, endpoint } = to;
    const { ownHosts = ['127.0.0.1'] } = this.#settings;
    if (ownHosts.includes(host) && this.#ownPorts.has(Number(endpoint))) return true;
    if (isUnix(to) && SYSTEM_SOCKETS.some((path) => path.test(endpoint))) return true;
    // In a container's network, the address means another server than it does here.
    const isFile = isUnix(to) && !endpoint.startsWith('\0');
    return (!isFile && !this.#sharesNetwork(call)) || this.#listeners.has(to, call.thread);
  }

  /** Rejects with what `connect` returns to the caller, which may be EINPROGRESS. */
  async #divert(socket: RawSocket, original: Buffer, to: Destination, thread: number): Promise<void> {
    const { inode } = socket;
    // Some clients repeat `connect` to learn its outcome.
    const earlier = this.#diversions.get(inode);
    if (earlier !== undefined) {
      socket.connect(earlier.entrance);
      return;
    }
    const { routes } = this.#settings;
    const expected = recognizeAddress(to, routes);
    // A paused socket keeps what the server sends, and its end, until the relay reads it.
    const dial = (): Socket => dialFor(thread, to).pause();
    // The user's own database is not even dialled, and need not be running.
    const willRedirect = expected !== undefined && routes.servers[expected] !== undefined;
    const server = willRedirect ? undefined : dial();
    if (server !== undefined) await awaitConnection(server, socket.isBlocking || isUnix(to));
    try {
      const entrance = this.#openEntrance(inode, original, server, { to, expected, dial });
      socket.connect(entrance);
    } catch (error) {
      if (readErrno(error) === -EINPROGRESS) throw error;
      server?.destroy();
      this.#diversions.get(inode)?.giveUp();
      throw error;
    } finally {
      if (isUnix(to)) attempt(() => unlinkSync(this.#unixEntrance));
    }
  }

  /** Listens for the one connection of the caller, and returns the address. */
  #openEntrance(
    inode: number,
    original: Buffer,
    server: Socket | undefined,
    plan: Pick<RelayPlan, 'to' | 'expected' | 'dial'>,
  ): Buffer {
    const isTcp = !isUnix(plan.to);
    const listening = RawSocket.listenAt(isTcp ? toLoopback(original) : toUnixAddress(this.#unixEntrance));
    const entrance = listening.address;
    const reportPort = (port: number): void => {
      if (isTcp) this.#report('relays', [Number(parseAddress(entrance)?.endpoint), port]);
    };
    const listener = createServer(SOCKET_OPTIONS).listen({ fd: listening.descriptor });
    const giveUp = (): void => {
      listener.close();
      this.#diversions.delete(inode);
    };
    listener.once('connection', (client) => {
      listener.close();
      server?.off('error', giveUp);
      client.once('close', () => this.#diversions.delete(inode));
      const relay = new Relay(client, {
        ...plan,
        servers: this.#settings.routes.servers,
        onRedirect: reportPort,
        onForeign: (foreign) => this.#report('foreign', foreign),
      });
      relay.start(server);
    });
    server?.once('error', giveUp);
    // Until the server has accepted, the entrance drops packets. The caller's kernel then repeats its SYN, so the
    // caller does not see a connection that the server may still refuse.
    if (server?.connecting === true) {
      listening.setDropping(true);
      server.once('connect', () => listening.setDropping(false));
    }
    // A caller may give a longer address than its family needs, and expects the usual length back.
    const trimmed = isTcp ? original.subarray(0, entrance.length) : original;
    this.#diversions.set(inode, { original: trimmed, entrance, giveUp });
    const { servers } = this.#settings.routes;
    reportPort((plan.expected && servers[plan.expected]) ?? Number(plan.to.endpoint));
    return entrance;
  }
}

/** A path is resolved as the caller sees it. Throws if there is no such file. */
function dialFor(thread: number, { host, endpoint }: Destination): Socket {
  if (host !== '') return connect({ host, port: Number(endpoint), ...SOCKET_OPTIONS });
  if (endpoint.startsWith('\0')) return connect({ path: endpoint, allowHalfOpen: true });
  const start = `/proc/${thread}/${endpoint.startsWith('/') ? 'root' : 'cwd/'}`;
  const file = openSync(start + endpoint.replace(/^\/proc\/self\//, `/proc/${thread}/`), O_PATH);
  try {
    return connect({ path: `/proc/self/fd/${file}`, allowHalfOpen: true });
  } finally {
    closeSync(file);
  }
}

/** Rejects with the error of the connection. If the caller cannot wait, the server may still be connecting. */
async function awaitConnection(server: Socket, canWait: boolean): Promise<void> {
  const connected = once(server, 'connect');
  await (canWait ? connected : Promise.race([connected, settledWithin(connected, HOLD_MS_MAX)]));
}

function readErrno(error: unknown): number {
  return (error as NodeJS.ErrnoException).errno ?? -EACCES;
}

/** A program can hide its memory from other processes. What cannot be checked does not pass. */
function refuseUnchecked(call: HeldCall, error: unknown): Outcome {
  const errno = readErrno(error);
  if (errno === -EBADF || errno === -ENOTSOCK) return errno;
  const program = tryReadFile(`/proc/${call.thread}/comm`).trim();
  const message = `splitbrain has refused a connection of ${program}, which it cannot check (${messageOf(error)}).\n`;
  if (program !== '') writeSync(2, message);
  return -EACCES;
}
