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
import type { Socket } from 'node:net';
import type { Address } from '../../node/config.ts';
import type { Random } from '../../base/random.ts';
import { timerMs } from '../../base/time.ts';
import type { LinkShape } from '../cluster.ts';
import { Acknowledgements } from './acknowledgements.ts';
import { BytePump, type PumpLink } from './byte-pump.ts';
import { Gate } from './gate.ts';
import { MessageShaper, type Parcel } from './message-shaper.ts';
import { ProxyConnection, TcpProxy, resetSocket } from './tcp-proxy.ts';

/** Timeout for the receiver to accept a connection. A node that dials directly uses the same. */
const DIAL_TIMEOUT_MS = 500;

export class LinkProxy {
  readonly #proxy = new TcpProxy<LinkConnection>({ allowHalfOpen: false });
  readonly #receiver: () => Address;
  readonly #gate: Gate;

  /**
   * @param receiver where the receiver listens now
   * @param random picks the messages that are lost, duplicated, reordered and damaged
   */
  constructor(receiver: () => Address, random: Random) {
    this.#receiver = receiver;
    this.#gate = new Gate(random);
  }

  listen(port = 0): Promise<number> {
    return this.#proxy.listen((inbound) => new LinkConnection(inbound, this.#gate, this.#receiver()), port);
  }

  cut(): void {
    this.#change({ isCut: true });
  }

  heal(): void {
    this.#change({ isCut: false });
  }

  /** Applies all fields but `unresolved`, which a proxy cannot cause. Bytes in transit keep their delay. */
  shape(shape: LinkShape): void {
    this.#change({ shape });
  }

  reset(): void {
    this.#proxy.reset();
  }

  /** Breaks all open connections on the receiver's side. Bytes that the sender still sends on them are dropped. */
  forget(): void {
    for (const connection of this.#proxy.connections) connection.forget();
  }

  close(): void {
    this.#proxy.close();
  }

  #change(change: Partial<Pick<Gate, 'isCut' | 'shape'>>): void {
    Object.assign(this.#gate, change);
    for (const connection of this.#proxy.connections) connection.proceed();
  }
}

class LinkConnection extends ProxyConnection {
  readonly #gate: Gate;
  #pumps: readonly BytePump[] = [];
  #isEstablished = false;
  /** Set if the connection was dialled or closed during a cut. It is reset when the link heals. */
  #isBroken = false;
  /** The receiver has forgotten the connection, and the sender must not learn of that. */
  #isForgotten = false;
  /** One side has closed, and the other learns of it after `closeMs`. */
  #delayedClose: { readonly deliver: () => void; readonly timer: NodeJS.Timeout } | undefined;

  constructor(inbound: Socket, gate: Gate, receiver: Address) {
    super(inbound);
    this.#gate = gate;
    if (gate.isCut) this.#isBroken = true;
    else this.#open(receiver);
  }

  proceed(): void {
    if (this.#gate.shape.closeMs === undefined) this.#delayedClose?.deliver();
    if (this.#isBroken && !this.#gate.isCut) this.reset();
    for (const pump of this.#pumps) pump.proceed();
  }

  forget(): void {
    this.#isForgotten = true;
    if (this.outbound !== undefined) resetSocket(this.outbound);
  }

  #open(receiver: Address): void {
    const outbound = this.connect(receiver);
    this.#pumps = this.#createPumps(outbound);
    outbound.setTimeout(DIAL_TIMEOUT_MS, () => this.reset());
    outbound.on('connect', () => {
      outbound.setTimeout(0);
      this.#isEstablished = true;
    });
    for (const socket of [this.inbound, outbound])
      socket.on('close', (failed) => this.#onClose(outbound, failed));
    this.inbound.resume();
  }

  #createPumps(outbound: Socket): BytePump[] {
    const { inbound } = this;
    const isCut = (): boolean => this.#gate.isCut;
    const shaper = new MessageShaper(this.#gate);
    const acknowledgements = new Acknowledgements();
    const undelayed = (bytes: Buffer): Parcel[] =>
      bytes.length === 0 ? [] : [{ bytes, sent: 0, delayMs: 0, heldBackMs: 0 }];
    const messages: PumpLink = {
      isCut,
      bucket: () => this.#gate.bucket,
      shape: (bytes) => shaper.shape(bytes),
      flush: () => shaper.rest(),
      onForwarded(bytes, sent) {
        acknowledgements.left(bytes, sent);
        // The receiver never sees a lost message, so the proxy acknowledges it.
        const owed = bytes === 0 ? acknowledgements.owed() : undefined;
        if (owed !== undefined) backward.add(owed);
      },
      onEnded: () => this.#forwardClose(() => outbound.end()),
    };
    // The returning bytes are acknowledgements, not messages. A cut stops them, but the shape does not affect them.
    const replies: PumpLink = {
      isCut,
      shape: (bytes) => undelayed(acknowledgements.pass(bytes)),
      flush: () => undelayed(acknowledgements.takeRest()),
      onEnded: () => this.#forwardClose(() => inbound.end()),
    };
    const backward = new BytePump(outbound, inbound, replies);
    return [new BytePump(inbound, outbound, messages), backward];
  }

  /** A graceful close follows the data (byte-pump.ts). A failure resets the other side. */
  #onClose(outbound: Socket, failed: boolean): void {
    const wasRefused = failed && outbound.destroyed && !this.#isEstablished;
    if (this.inbound.destroyed && outbound.destroyed) {
      clearTimeout(this.#delayedClose?.timer);
    } else if (wasRefused && !this.#gate.isCut) {
      // The connection was never open, so `closeMs` does not apply.
      this.reset();
    } else if (failed && !this.#isForgotten) {
      this.#forwardClose(() => this.reset());
    }
  }

  /** Passes the close of one side on to the other, after the link's `closeMs`. */
  #forwardClose(close: () => void): void {
    const deliver = (): void => {
      clearTimeout(this.#delayedClose?.timer);
      this.#delayedClose = undefined;
      if (this.#gate.isCut) this.#isBroken = true;
      else close();
    };
    const { closeMs } = this.#gate.shape;
    if (closeMs === undefined) deliver();
    else this.#delayedClose ??= { deliver, timer: setTimeout(deliver, timerMs(closeMs)) };
  }
}
