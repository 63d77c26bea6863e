/**
 * Messages between real nodes, over TCP. Each directed link is its own connection: the sender dials it, and only
 * acknowledgements come back. So a fault can cut one direction and leave the other alone. Dropping packets could not
 * do that, because it would also drop the acknowledgements of the other direction. The trade-off: no fault loses
 * acknowledgements alone.
 *
 * TCP repairs loss and reordering, although the program's contract allows both. Messages are still lost when a
 * connection breaks or a queue is full.
 */
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { createServer, type LookupFunction, type Server, type Socket } from 'node:net';
import type { Json } from '../../base/json.ts';
import { parseAddress, type NodeConfig } from '../config.ts';
import type { PeerConnections } from './connections.ts';
import { encodeFrame, FRAME } from './frames.ts';
import { HeardProbes, type HeardProbe } from './heard-probes.ts';
import { readConnection } from './incoming-connection.ts';
import { PeerLink } from './peer-link.ts';
import type { MessageHandler, NodeId, NodeLog, NodeNetwork } from '../program.ts';

export type NetworkConfig = Pick<NodeConfig, 'id' | 'peers' | 'host' | 'peerPort' | 'hostsFile'>;

export async function startNetwork(config: NetworkConfig, log: NodeLog): Promise<PeerNetwork> {
  const network = new PeerNetwork(config, log);
  await network.open();
  return network;
}

interface IncomingCounts {
  opened: number;
  open: number;
  damaged: number;
}

export class PeerNetwork implements NodeNetwork {
  readonly #config: NetworkConfig;
  readonly #log: NodeLog;
  readonly #server: Server;
  readonly #links = new Map<NodeId, PeerLink>();
  readonly #incoming = new Set<Socket>();
  readonly #received = new Map<NodeId, IncomingCounts>();
  readonly #probes = new HeardProbes();
  #handler: MessageHandler | undefined;

  constructor(config: NetworkConfig, log: NodeLog) {
    this.#config = config;
    this.#log = log;
    this.#server = createServer({ noDelay: true }, (socket) => this.#accept(socket));
  }

  async open(): Promise<void> {
    const { id: from, host, peerPort, peers, hostsFile } = this.#config;
    const lookup = hostsFile === undefined ? {} : { lookup: createHostsLookup(hostsFile) };
    this.#server.listen(peerPort, host);
    await once(this.#server, 'listening');
    for (const [to, text] of Object.entries(peers)) {
      const destination = { ...parseAddress(text, `peers.${to}`), ...lookup };
      this.#links.set(to, new PeerLink({ from, to, destination, log: this.#log }));
    }
  }

  send(to: NodeId, message: Json, bytes?: Uint8Array): void {
    this.#linkTo(to).send(encodeFrame(FRAME.message, message, bytes));
  }

  receive(handler: MessageHandler): void {
    this.#handler = handler;
  }

  /** Sends a probe on the same connection as the program's messages. Throws if the node is unknown. */
  probe(to: NodeId, nonce: string): void {
    this.#linkTo(to).send(encodeFrame(FRAME.probe, { nonce }));
  }

  heard(nonce: string): HeardProbe | undefined {
    return this.#probes.find(nonce);
  }

  connections(): Record<NodeId, PeerConnections> {
    const connections: Record<NodeId, PeerConnections> = {};
    for (const [peer, link] of this.#links)
      connections[peer] = { out: link.connections(), in: { ...this.#getCounts(peer) } };
    return connections;
  }

  /** Closes the connection to a peer gracefully, and dials a new one. Returns false if none is open. */
  hangUp(to: NodeId): boolean {
    return this.#linkTo(to).hangUp();
  }

  async close(): Promise<void> {
    for (const link of this.#links.values()) link.close();
    for (const socket of this.#incoming) socket.destroy();
    await new Promise((resolve) => this.#server.close(resolve));
  }

  #linkTo(to: NodeId): PeerLink {
    const link = this.#links.get(to);
    if (link !== undefined) return link;
    throw new Error(
      `no peer '${to}'; the peers of ${this.#config.id} are ${[...this.#links.keys()].join(', ')}`,
    );
  }

  #accept(socket: Socket): void {
    this.#incoming.add(socket);
    socket.on('close', () => this.#incoming.delete(socket));
    readConnection(socket, {
      expects: (from, to): from is NodeId =>
        to === this.#config.id && typeof from === 'string' && Object.hasOwn(this.#config.peers, from),
      opened: (from) => {
        this.#getCounts(from).opened++;
        this.#getCounts(from).open++;
      },
      ended: (from) => this.#getCounts(from).open--,
      message: (...message) => this.#handler?.(...message),
      probe: (from, nonce) => this.#probes.remember(nonce, from),
      refused: (peer, reason, damaged) => {
        if (peer !== undefined && damaged) this.#getCounts(peer).damaged++;
        this.#log.warn('peer-refused', { peer: peer ?? 'unknown', reason });
      },
    });
  }

  #getCounts(peer: NodeId): IncomingCounts {
    return this.#received.getOrInsert(peer, { opened: 0, open: 0, damaged: 0 });
  }
}

/**
 * A lookup function for `net.connect` that finds addresses in a file with the format of /etc/hosts and reads it again
 * each time. Some runtimes cannot remove a name from the system's resolver for one node only, so they remove it from
 * that node's own file. A missing name fails with ENOTFOUND, as it does in the system's resolver.
 */
function createHostsLookup(file: string): LookupFunction {
  return (name, options, callback) => {
    void resolveHost(file, name).then((address) => {
      if (address instanceof Error) callback(address, '', 0);
      else if (options.all === true) callback(null, [{ address, family: 4 }]);
      else callback(null, address, 4);
    });
  };
}

async function resolveHost(file: string, name: string): Promise<string | Error> {
  const text = await readFile(file, 'utf8').catch(() => '');
  const entries = text.split('\n').map((line) => line.trim().split(/\s+/));
  const address = entries.find(([, ...names]) => names.includes(name))?.[0];
  const fields = { code: 'ENOTFOUND', syscall: 'getaddrinfo' };
  return address ?? Object.assign(new Error(`getaddrinfo ENOTFOUND: no ${name} in ${file}`), fields);
}
