/**
 * Answers link probes (cluster/probe.ts) on behalf of the nodes. A ping is a line on a real connection, and takes the
 * same path as the system's bytes: through a relay and the gate of its link. Where the nodes were seen to bypass the
 * proxies, the pings do so too. A fault of that link then stays unconfirmed.
 */
import { connect, createServer, type Socket } from 'node:net';
import { createInterface } from 'node:readline';
import { allLinks, linkName, type Link } from '../../cluster/cluster.ts';
import { listenOnLoopback, LOOPBACK } from '../../cluster/ports.ts';
import type { JsonObject } from '../../base/json.ts';
import type { PeerConnections } from '../../node/network/connections.ts';
import { HeardProbes } from '../../node/network/heard-probes.ts';
import type { NodeId } from '../../node/program.ts';
import type { ProxyNetwork } from './network.ts';

/** The sending end of one link. */
interface Line {
  readonly proxyPort: number;
  connection?: { readonly socket: Socket; readonly port: number };
  dialled: number;
  broken: number;
}

export class Pings {
  readonly #nodes: readonly NodeId[];
  readonly #network: ProxyNetwork;
  readonly #lines = new Map<string, Line>();
  readonly #heard = new HeardProbes();
  readonly #receiver = createServer((socket) => {
    createInterface(socket.on('error', () => undefined))
      .on('error', () => undefined)
      .on('line', (line) => this.#heard.remember(line.slice(line.indexOf(' ') + 1), line.split(' ', 1)[0]));
  });
  #receiverPort = 0;

  constructor(nodes: readonly NodeId[], network: ProxyNetwork) {
    this.#nodes = nodes;
    this.#network = network;
  }

  async open(): Promise<void> {
    this.#receiverPort = await listenOnLoopback(this.#receiver);
    for (const link of allLinks(this.#nodes)) {
      const proxyPort = await this.#network.pingProxy(link, this.#receiverPort);
      this.#lines.set(linkName(link), { proxyPort, dialled: 0, broken: 0 });
    }
  }

  send(link: Link, nonce: string, times: number): void {
    const line = this.#line(link);
    const port = this.#network.isBypassed(link) ? this.#receiverPort : line.proxyPort;
    if (line.connection?.port !== port || !line.connection.socket.writable) {
      line.connection?.socket.destroy();
      const socket = connect({ host: LOOPBACK, port, noDelay: true }).on('error', () => line.broken++);
      line.connection = { socket, port };
      line.dialled++;
    }
    line.connection.socket.write(`${link.from} ${nonce}\n`.repeat(times));
  }

  heard(nonce: string): JsonObject {
    const found = this.#heard.find(nonce);
    if (found === undefined) return { heard: false };
    return { heard: true, from: found.from, probes: found.times, copies: found.times };
  }

  connections(node: NodeId): Record<NodeId, PeerConnections> {
    const isOpen = ({ connection }: Line): boolean => connection?.socket.writable === true;
    const countsWith = (peer: NodeId): PeerConnections => {
      const [out, back] = allLinks([node, peer]).map((link) => this.#line(link));
      const ended = { unresolved: 0, unreachable: 0, silent: 0, closed: 0, broken: out.broken };
      return {
        out: { dialled: out.dialled, opened: out.dialled, open: isOpen(out), ended },
        in: { opened: back.dialled, open: Number(isOpen(back)), damaged: 0 },
      };
    };
    return Object.fromEntries(
      this.#nodes.filter((peer) => peer !== node).map((peer) => [peer, countsWith(peer)]),
    );
  }

  close(): void {
    for (const { connection } of this.#lines.values()) connection?.socket.destroy();
    this.#lines.clear();
    this.#receiver.close();
  }

  #line(link: Link): Line {
    const line = this.#lines.get(linkName(link));
    if (line === undefined) throw new Error(`there is no link ${linkName(link)}`);
    return line;
  }
}
