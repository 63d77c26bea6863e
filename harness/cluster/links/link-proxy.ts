/**
 * The proxy of one directed link. The sender dials the proxy instead of the receiver, so the link can be cut, reset and
 * disturbed without root, and without touching other links.
 *
 * Each direction between two nodes is a connection of its own, dialled by the sender. That makes one-way cuts possible:
 * a cut that drops packets would also drop the acknowledgements of the other direction. A cut link is silent: nothing
 * moves, and neither side gets a FIN or RST. When the link heals, connections from before the cut continue, as TCP
 * would retransmit. Connections that were dialled during the cut would never have been established on a real network.
 * They are reset, so that the sender dials again at once.
 */
import { connect, createServer, type Server, type Socket } from 'node:net';
import type { Address } from '../../node/config.ts';
import type { Random } from '../../base/random.ts';
import { timerMs } from '../../base/time.ts';
import type { LinkShape } from '../cluster.ts';
import { listenOnLoopback } from '../ports.ts';
import { Acknowledgements } from './acknowledgements.ts';
import { BytePump, type LinkCondition } from './byte-pump.ts';
import { Gate } from './gate.ts';
import { MessageShaper } from './message-shaper.ts';

export const LOOPBACK = '127.0.0.1';

/** Timeout for the receiver to accept a connection. A node that dials directly uses the same. */
const DIAL_MS_MAX = 500;

/** The two sockets of a connection through the proxy. */
interface Connection {
  readonly inbound: Socket;
  readonly outbound: Socket;
  pumps: readonly BytePump[];
  /** Whether the receiver has accepted the connection. */
  reached: boolean;
  /** One side broke while the link was cut. The other side learns of it when the link heals. */
  broken: boolean;
  /** The receiver has forgotten the connection, and the sender must not learn of that. */
  forgotten: boolean;
  /** A delayed close (`closeMs`): one side has closed, and the other is not told yet. */
  untold: { readonly tell: () => void; readonly timer: NodeJS.Timeout } | undefined;
}

export class LinkProxy {
  readonly #server: Server;
  readonly #receiver: () => Address;
  readonly #random: Random;
  readonly #connections = new Set<Connection>();
  /** Connections that were dialled during a cut: the system accepted them, and the proxy does not answer. */
  readonly #unanswered = new Set<Socket>();
  readonly #gate: Gate;

  /**
   * @param receiver where the receiver listens now
   * @param random draws which messages are lost, duplicated, reordered and damaged
   */
  constructor(receiver: () => Address, random: Random) {
    this.#receiver = receiver;
    this.#random = random;
    this.#gate = new Gate(random);
    this.#server = createServer({ noDelay: true, pauseOnConnect: true }, (socket) => this.#accept(socket));
  }

  /** Starts to listen, on a free port unless one is given; returns the port. */
  listen(port = 0): Promise<number> {
    return listenOnLoopback(this.#server, port);
  }

  cut(): void {
    this.#gate.isCut = true;
    this.#proceed();
  }

  heal(): void {
    if (!this.#gate.isCut) return;
    this.#gate.isCut = false;
    for (const socket of this.#unanswered) breakOff(socket);
    for (const connection of this.#connections) if (connection.broken) this.#break(connection);
    this.#proceed();
  }

  /** Breaks all open connections on both sides. */
  reset(): void {
    for (const socket of this.#unanswered) breakOff(socket);
    for (const connection of this.#connections) this.#break(connection);
  }

  /** Breaks all open connections on the receiver's side. Bytes that the sender still sends on them are dropped. */
  forget(): void {
    for (const connection of this.#connections) {
      connection.forgotten = true;
      breakOff(connection.outbound);
    }
  }

  /**
   * Applies a `LinkShape`, except for `unresolved`, which the proxy cannot cause. Bytes in transit keep their delay.
   */
  shape(shape: LinkShape): void {
    this.#gate.shape = shape;
    if (shape.closeMs === undefined) for (const { untold } of this.#connections) untold?.tell();
    this.#proceed();
  }

  async close(): Promise<void> {
    this.reset();
    if (this.#server.listening) await new Promise((resolve) => this.#server.close(resolve));
  }

  #accept(inbound: Socket): void {
    // Every error of a socket ends in its 'close' event.
    inbound.on('error', () => undefined);
    if (this.#gate.isCut) {
      this.#unanswered.add(inbound);
      inbound.on('close', () => this.#unanswered.delete(inbound));
      return;
    }
    const outbound = connect({ ...this.#receiver(), noDelay: true });
    outbound.on('error', () => undefined);
    const common = { reached: false, broken: false, forgotten: false, untold: undefined };
    const connection: Connection = { inbound, outbound, pumps: [], ...common };
    connection.pumps = this.#pumps(connection);
    this.#connections.add(connection);
    outbound.setTimeout(DIAL_MS_MAX, () => this.#break(connection));
    outbound.on('connect', () => {
      outbound.setTimeout(0);
      connection.reached = true;
    });
    for (const socket of [inbound, outbound]) {
      socket.on('close', (failed) => this.#onClose(connection, failed));
    }
    inbound.resume();
  }

  #pumps(connection: Connection): BytePump[] {
    const { inbound, outbound } = connection;
    const isCut = (): boolean => this.#gate.isCut;
    const shaper = new MessageShaper(() => this.#gate.shape, this.#random);
    const acknowledgements = new Acknowledgements();
    const asIs = (bytes: Buffer): ReturnType<LinkCondition['shape']> =>
      bytes.length === 0 ? [] : [{ bytes, sent: 0, delayMs: 0, heldBackMs: 0 }];
    const forth: LinkCondition = {
      isCut,
      bucket: () => this.#gate.bucket,
      shape: (bytes) => shaper.shape(bytes),
      rest: () => shaper.rest(),
      left(bytes, sent) {
        acknowledgements.left(bytes, sent);
        const owed = bytes === 0 ? acknowledgements.owed() : undefined;
        if (owed !== undefined) backward.add(owed);
      },
      ended: () => this.#later(connection, () => outbound.end()),
    };
    // The returning bytes are acknowledgements, not messages. A cut stops them, but the shape does not affect them.
    const back: LinkCondition = {
      isCut,
      bucket: () => undefined,
      shape: (bytes) => asIs(acknowledgements.pass(bytes)),
      rest: () => asIs(acknowledgements.takeRest()),
      left: () => undefined,
      ended: () => this.#later(connection, () => inbound.end()),
    };
    const backward = new BytePump(outbound, inbound, back);
    return [new BytePump(inbound, outbound, forth), backward];
  }

  /** Handles a closed socket. A graceful close follows the data (byte-pump.ts). A failure resets the other side. */
  #onClose(connection: Connection, failed: boolean): void {
    const { inbound, outbound, reached, forgotten, untold } = connection;
    if (inbound.destroyed && outbound.destroyed) {
      clearTimeout(untold?.timer);
      this.#connections.delete(connection);
    } else if (failed && outbound.destroyed && !reached && !this.#gate.isCut) {
      // The receiver refused the connection: it was never open, so there is no slow close.
      this.#break(connection);
    } else if (failed && !forgotten) {
      this.#later(connection, () => this.#break(connection));
    }
  }

  /** Passes the close of one side on to the other, after the link's `closeMs`. */
  #later(connection: Connection, act: () => void): void {
    const tell = (): void => {
      clearTimeout(connection.untold?.timer);
      connection.untold = undefined;
      if (this.#gate.isCut) connection.broken = true;
      else act();
    };
    const { closeMs } = this.#gate.shape;
    if (closeMs === undefined) tell();
    else connection.untold ??= { tell, timer: setTimeout(tell, timerMs(closeMs)) };
  }

  #break({ inbound, outbound }: Connection): void {
    breakOff(inbound);
    breakOff(outbound);
  }

  #proceed(): void {
    for (const { pumps } of this.#connections) for (const pump of pumps) pump.proceed();
  }
}

/**
 * Ends a connection by RST. A connection whose orderly end is under way cannot be reset: libuv refuses, and Node 24
 * then leaks the descriptor, never emits 'close', and spins for ever when the process exits.
 */
export function breakOff(socket: Socket): void {
  if (socket.writableEnded) socket.destroy();
  else socket.resetAndDestroy();
}
