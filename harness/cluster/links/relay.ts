/**
 * One connection through a proxy. Unlike node programs (link-proxy.ts), outside systems send both ways on a
 * connection. So each direction passes the gate of its own link, and the faults stay within what TCP can show:
 *
 * - A cut holds back bytes, FIN and RST in silence. They arrive in order when it heals, as TCP would retransmit them.
 * - Against a one-way cut, bytes flow until a window is full, because their acknowledgements are cut.
 * - A handshake needs both directions. The kernel accepts a connection that is dialled during a cut, but the receiver
 *   never learns of it, and it is reset when the cut heals.
 */
import { connect, type Socket } from 'node:net';
import { BytePump } from './byte-pump.ts';
import type { Gate } from './gate.ts';
import { breakOff, LOOPBACK } from './link-proxy.ts';
import type { Parcel } from './message-shaper.ts';

/** Bytes after which a sender waits for an acknowledgement. */
const WINDOW_BYTES = 64 * 1024;

/** The gates of each direction: none for a client, one for a node, and several while the dialler is unknown. */
export interface Route {
  readonly forth: readonly Gate[];
  readonly back: readonly Gate[];
}

const isAnyCut = (gates: readonly Gate[]): boolean => gates.some(({ isCut }) => isCut);

export class Relay {
  route: Route;
  readonly #sockets: Socket[] = [];
  readonly #closed: () => void;
  #pumps: readonly BytePump[] = [];
  #isUnanswered = false;

  /** @param inbound paused, and allowed to be half open */
  constructor(inbound: Socket, route: Route, closed: () => void) {
    this.route = route;
    this.#closed = closed;
    this.#adopt(inbound);
  }

  get gates(): Gate[] {
    return [...this.route.forth, ...this.route.back];
  }

  /** Connects to the receiver, and returns that connection if there is one. `port` is undefined if it is down. */
  open(port: number | undefined, host = LOOPBACK): Socket | undefined {
    const [inbound] = this.#sockets;
    if (inbound.destroyed) return undefined;
    if (isAnyCut(this.gates)) {
      this.#isUnanswered = true;
      inbound.resume();
    } else if (port === undefined) {
      this.reset();
    } else {
      const outbound = this.#adopt(connect({ host, port, noDelay: true, allowHalfOpen: true }));
      this.#pumps = [
        this.#pump(inbound, outbound, 'forth', 'back'),
        this.#pump(outbound, inbound, 'back', 'forth'),
      ];
      this.proceed();
    }
    return this.#sockets.at(1);
  }

  /** Acts on a change of the route or its gates. */
  proceed(): void {
    if (this.#isUnanswered && !isAnyCut(this.gates)) this.reset();
    for (const pump of this.#pumps) pump.proceed();
  }

  reset(): void {
    for (const socket of this.#sockets) {
      // A reset would wait for the handshake, which another machine may never answer.
      if (socket.connecting) socket.destroy();
      else breakOff(socket);
    }
  }

  #adopt(socket: Socket): Socket {
    this.#sockets.push(socket);
    // Every error of a socket ends in its 'close' event.
    socket.on('error', () => undefined);
    return socket.once('close', () => {
      if (this.#sockets.every(({ destroyed }) => destroyed)) this.#closed();
    });
  }

  #pump(source: Socket, sink: Socket, way: keyof Route, reverse: keyof Route): BytePump {
    let unacknowledged = 0;
    const late = (bytes: Buffer): Parcel[] => {
      const delayMs = Math.max(0, ...this.route[way].map((gate) => gate.drawDelayMs()));
      return [{ bytes, sent: bytes.length, delayMs, heldBackMs: 0 }];
    };
    const pump = new BytePump(source, sink, {
      isCut: () => {
        if (!isAnyCut(this.route[reverse])) unacknowledged = 0;
        return isAnyCut(this.route[way]) || unacknowledged >= WINDOW_BYTES;
      },
      bucket: () => this.route[way].find(({ bucket }) => bucket !== undefined)?.bucket,
      shape: late,
      // The end of the stream gets the same delay as its bytes.
      rest: () => late(Buffer.alloc(0)),
      left: (bytes) => {
        unacknowledged += bytes;
      },
      ended: () => {
        if (source.errored === null) sink.end();
        else breakOff(sink);
      },
    });
    source.once('error', () => pump.finish());
    return pump;
  }
}
