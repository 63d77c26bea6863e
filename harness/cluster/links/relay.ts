/**
 * One connection through a proxy. Unlike node programs (link-proxy.ts), external systems send both ways on a
 * connection. So each direction passes the gate of its own link, and faults show only as they do in real TCP:
 *
 * - A cut silently holds back bytes, FIN and RST. They arrive in order when it heals.
 * - Against a one-way cut, bytes flow until a window is full, because their acknowledgements are cut.
 * - A handshake needs both directions. The kernel accepts a connection that is dialled during a cut, but the receiver
 *   never learns of it, and it is reset when the cut heals.
 */
import type { Socket } from 'node:net';
import { LOOPBACK } from '../ports.ts';
import { BytePump } from './byte-pump.ts';
import type { Gate } from './gate.ts';
import type { Parcel } from './message-shaper.ts';
import { ProxyConnection, resetSocket } from './tcp-proxy.ts';

/** Bytes after which a sender waits for an acknowledgement. */
const WINDOW_BYTES = 64 * 1024;

/** The gates of each direction: none for a client, one for a node, and several while the dialler is unknown. */
export interface Route {
  readonly forth: readonly Gate[];
  readonly back: readonly Gate[];
}

const isAnyCut = (gates: readonly Gate[]): boolean => gates.some(({ isCut }) => isCut);

export class Relay extends ProxyConnection {
  route: Route;
  #pumps: readonly BytePump[] = [];
  #wasDialledDuringCut = false;
  readonly #held = { forth: false, back: false };
  #pendingHolds = 0;

  /** @param inbound paused, and allowed to be half open */
  constructor(inbound: Socket, route: Route) {
    super(inbound);
    this.route = route;
  }

  get gates(): Gate[] {
    return [...this.route.forth, ...this.route.back];
  }

  /** Connects to the receiver, unless the route is cut. `port` is undefined if the receiver is down. */
  open(port: number | undefined, host = LOOPBACK): void {
    const { inbound } = this;
    if (inbound.destroyed) return;
    if (isAnyCut(this.gates)) {
      this.#wasDialledDuringCut = true;
      inbound.resume();
    } else if (port === undefined) {
      this.reset();
    } else {
      const outbound = this.connect({ host, port });
      this.#pumps = [
        this.#createPump(inbound, outbound, 'forth', 'back'),
        this.#createPump(outbound, inbound, 'back', 'forth'),
      ];
      this.proceed();
    }
  }

  proceed(): void {
    if (this.#wasDialledDuringCut && !isAnyCut(this.gates)) this.reset();
    for (const pump of this.#pumps) pump.proceed();
  }

  /** Keeps back the bytes of one direction, as a cut would, or lets them pass again. */
  hold(isHeld: boolean, way: keyof Route = 'forth'): void {
    this.#held[way] = isHeld;
    if (!isHeld) this.proceed();
  }

  /** Keeps back the dialler's bytes during the work, whatever `hold` is told meanwhile. */
  protected holdUntil(work: Promise<unknown>): void {
    this.#pendingHolds++;
    void work.finally(() => {
      this.#pendingHolds--;
      this.proceed();
    });
  }

  /** Lets a proxy that knows the protocol shorten or delay the bytes that have just arrived. */
  protected intercept?(way: keyof Route, bytes: Buffer): Pick<Parcel, 'bytes' | 'delayMs'>;

  /** Tells such a proxy that this many more bytes have left. */
  protected forwarded?(way: keyof Route, count: number): void;

  #createPump(source: Socket, sink: Socket, way: keyof Route, reverse: keyof Route): BytePump {
    let unacknowledged = 0;
    const toParcels = (arrived: Buffer): Parcel[] => {
      const intercepted = arrived.length > 0 ? this.intercept?.(way, arrived) : undefined;
      const { bytes = arrived, delayMs: interceptMs = 0 } = intercepted ?? {};
      const delayMs = interceptMs + Math.max(0, ...this.route[way].map((gate) => gate.drawDelayMs()));
      return [{ bytes, sent: bytes.length, delayMs, heldBackMs: 0 }];
    };
    const pump = new BytePump(source, sink, {
      isCut: () => {
        // While the reverse direction is open, its acknowledgements arrive at once.
        if (!isAnyCut(this.route[reverse])) unacknowledged = 0;
        if (this.#held[way] || (way === 'forth' && this.#pendingHolds > 0)) return true;
        return isAnyCut(this.route[way]) || unacknowledged >= WINDOW_BYTES;
      },
      bucket: () => this.route[way].find(({ bucket }) => bucket !== undefined)?.bucket,
      shape: toParcels,
      // The end of the stream gets the same delay as its bytes.
      flush: () => toParcels(Buffer.alloc(0)),
      onForwarded: (bytes) => {
        unacknowledged += bytes;
        this.forwarded?.(way, bytes);
      },
      onEnded: () => {
        if (source.errored === null) sink.end();
        else resetSocket(sink);
      },
    });
    source.once('error', () => pump.finish());
    return pump;
  }
}
