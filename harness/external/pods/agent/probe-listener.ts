/**
 * Sends and receives our own traffic between the pods, to confirm link faults. Faults select packets by their addresses
 * alone, so they affect this traffic exactly as they affect the system's.
 *
 * Pings are datagrams, because they must test each direction separately. An idle TCP connection to each peer shows
 * resets, also on links on which the system has no connection at the moment.
 */
import { createSocket, type Socket } from 'node:dgram';
import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import type { JsonObject } from '../../../base/json.ts';
import { type PeerConnections, createDialCounts } from '../../../node/network/connections.ts';
import { HeardProbes, numberNonces, tallyProbes } from '../../../node/network/heard-probes.ts';
import type { NodeId } from '../../../node/program.ts';

const REDIAL_MS = 50;
/** Timeout of one connection attempt. The kernel's own backoff grows during a cut, and would reconnect late. */
const DIAL_MS = 1000;

const ignore = (): void => undefined;

interface Pings {
  readonly nonce: string;
  readonly times?: number;
}

class Peer {
  readonly ip: string;
  /** Each peer has its own socket, because a shared receive buffer would overflow when all peers ping at once. */
  readonly pings: Socket = createSocket({ type: 'udp4', reuseAddr: true }).on('error', ignore);
  readonly in = { opened: 0, open: 0, damaged: 0 };
  readonly out = { ...createDialCounts(), open: false };

  constructor(ip: string) {
    this.ip = ip;
  }

  async open(port: number): Promise<void> {
    await once(this.pings.bind(port), 'listening');
    this.pings.connect(port, this.ip);
    await once(this.pings, 'connect');
    this.#dial(port);
  }

  #dial(port: number): void {
    const { out } = this;
    out.dialled++;
    const socket = connect({ host: this.ip, port, timeout: DIAL_MS }, () => {
      socket.setTimeout(0);
      out.opened++;
      out.open = true;
    });
    socket.on('error', ignore).on('timeout', () => socket.destroy());
    socket.on('close', () => {
      out.ended[out.open ? 'broken' : 'unreachable']++;
      out.open = false;
      setTimeout(() => this.#dial(port), REDIAL_MS);
    });
  }
}

export class ProbeListener {
  readonly #peers: ReadonlyMap<NodeId, Peer>;
  readonly #heard = new HeardProbes();

  /** @param peers the addresses of the other nodes */
  constructor(peers: Readonly<Record<NodeId, string>>) {
    this.#peers = new Map(Object.entries(peers).map(([id, ip]) => [id, new Peer(ip)]));
  }

  /** @param port the same in all pods, for TCP and UDP */
  async open(port: number): Promise<void> {
    const server = createServer((socket) => {
      socket.on('error', ignore);
      const counts = [...this.#peers.values()].find(({ ip }) => ip === socket.remoteAddress)?.in;
      if (counts === undefined) return void socket.destroy();
      counts.opened++;
      counts.open++;
      socket.on('close', () => counts.open--);
    });
    await once(server.listen(port, '0.0.0.0'), 'listening');
    for (const [id, peer] of this.#peers) {
      peer.pings.on('message', (nonce) => this.#heard.remember(nonce.toString(), id));
      await peer.open(port);
    }
  }

  ping({ to, nonce, times = 1 }: Pings & { readonly to: NodeId }): JsonObject {
    const peer = this.#peers.get(to);
    if (peer === undefined) throw new RangeError(`there is no peer "${to}"`);
    for (const numbered of numberNonces(nonce, times)) peer.pings.send(numbered);
    return {};
  }

  heard({ nonce, times = 1 }: Pings): JsonObject {
    return tallyProbes(numberNonces(nonce, times).map((numbered) => this.#heard.find(numbered)));
  }

  connections(): Record<NodeId, PeerConnections> {
    return Object.fromEntries([...this.#peers].map(([id, peer]) => [id, { out: peer.out, in: peer.in }]));
  }
}
