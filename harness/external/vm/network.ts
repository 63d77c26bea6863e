/**
 * The links between the nodes, and the probes of links and ports.
 *
 * A fault gives a link a netem qdisc at the receiver's port of the bridge (guest/layout.ts). So it meets all IP packets
 * of the sender, of any protocol, and the sender's kernel does not notice. A cut loses all packets. A ping is a
 * datagram between the two namespaces, which takes the same way.
 */
import { getSystemErrorName } from 'node:util';
import { z } from 'zod';
import { HarnessError } from '../../base/errors.ts';
import type { JsonObject } from '../../base/json.ts';
import { asPromise } from '../../base/settle.ts';
import { NANOS_PER_MS } from '../../base/time.ts';
import { type Link, type LinkShape, type Parts, allLinks, linkName } from '../../cluster/cluster.ts';
import { requireNode } from '../../cluster/node-group.ts';
import { HeardProbes, numberNonces, tallyProbes } from '../../node/network/heard-probes.ts';
import type { NodeId } from '../../node/program.ts';
import { LISTENING, parsePort } from '../../platform/process/socket-table.ts';
import type { GuestFiles } from './guest/files.ts';
import type { Guest } from './guest/guest.ts';
import type { Slot } from './guest/layout.ts';
import { EPOLL, OPEN, SOCKET, packAddress, packInts, packLongs } from './guest/linux.ts';

/** Above the ports that the kernel picks for connections. */
export const PING_PORT = 65_001;
const PING = z.object({ to: z.string().optional(), nonce: z.string(), times: z.int().default(1) });
const UNCONNECTED = '07';
/** RTM_NEWQDISC as a request that creates or replaces, and is acknowledged. */
const NETLINK = { newQdisc: 36, flags: 0x505, headerBytes: 16 };
const ATTRIBUTE = { kind: 1, options: 2, rate: 6, latency: 10, jitter: 11 };
const ROOT_QDISC = 1 << 16;
const QUEUED_PACKETS_MAX = 100_000;
const UINT32_MAX = 2 ** 32 - 1;

interface Interface {
  readonly slot: Slot;
  readonly namespace: number;
  readonly pings: number;
}

export class GuestNetwork {
  readonly #guest: Guest;
  readonly #files: GuestFiles;
  readonly #interfaces = new Map<NodeId, Interface>();
  readonly #ownNamespace: number;
  readonly #netlink: number;
  readonly #cuts = new Set<string>();
  readonly #shapes = new Map<string, LinkShape>();
  readonly #drawLatencyMs: () => number;
  readonly #latenciesMs = new Map<string, number>();
  readonly #heard = new HeardProbes();

  readonly links: Required<Pick<Parts['links'], 'cut' | 'heal' | 'shape'>> = {
    cut: (links) => this.#change(links, (name) => this.#cuts.add(name)),
    heal: (links) => this.#change(links, (name) => this.#cuts.delete(name)),
    shape: (links, shape) => this.#change(links, (name) => this.#shapes.set(name, shape)),
  };

  /** @param drawLatencyMs picks the delay that a link has for the whole run */
  constructor(guest: Guest, files: GuestFiles, drawLatencyMs: () => number) {
    this.#drawLatencyMs = drawLatencyMs;
    this.#guest = guest;
    this.#files = files;
    this.#ownNamespace = files.open('/proc/self/ns/net');
    this.#netlink = guest.call('socket', SOCKET.netlink, SOCKET.datagram | OPEN.cloexec, 0);
  }

  add(node: NodeId, slot: Slot): void {
    const guest = this.#guest;
    const namespace = this.#files.open(slot.namespace);
    const type = SOCKET.datagram | OPEN.nonblock | OPEN.cloexec;
    const pings = this.#within(namespace, () => guest.call('socket', SOCKET.inet, type, 0));
    const address = packAddress(slot.address, PING_PORT);
    guest.call('bind', pings, address, address.length);
    guest.watch(pings, EPOLL.in, () => {
      for (let ping; typeof (ping = guest.read(pings)) !== 'number';) {
        const [from, nonce] = JSON.parse(ping.toString()) as [NodeId, string];
        this.#heard.remember(nonce, from);
      }
    });
    this.#interfaces.set(node, { slot, namespace, pings });
    for (const link of allLinks([...this.#interfaces.keys()]))
      if (link.from === node || link.to === node) this.#install(link);
  }

  /** The agent's calls in `work` are made in the node's namespace. */
  enter<T>(node: NodeId, work: () => T): T {
    return this.#within(requireNode(this.#interfaces, node).namespace, work);
  }

  /** Whether the node listens on this port, or has bound it for UDP. */
  isListening(node: NodeId, port: number): boolean {
    return ['tcp', 'tcp6', 'udp', 'udp6'].some((table) => this.listPorts(node, table).includes(port));
  }

  /** @param table a file of /proc/net */
  listPorts(node: NodeId, table: string): number[] {
    const text = this.enter(node, () => this.#files.readText(`/proc/thread-self/net/${table}`));
    const rows = text.split('\n').map((line) => line.trim().split(/ +/));
    const wanted = table.startsWith('tcp') ? LISTENING : UNCONNECTED;
    return rows.filter(([, , , state]) => state === wanted).map(([, local]) => parsePort(local));
  }

  /** Responds to the probes `ping` and `heard` of cluster/probe.ts. */
  probe(node: NodeId, name: string, body: JsonObject): JsonObject {
    if (name !== 'ping' && name !== 'heard') throw new Error(`a guest has no probe "${name}"`);
    const { to = node, nonce, times } = PING.parse(body);
    const nonces = numberNonces(nonce, times);
    if (name === 'heard') return tallyProbes(nonces.map((numbered) => this.#heard.find(numbered)));
    const address = packAddress(requireNode(this.#interfaces, to).slot.address, PING_PORT);
    const { pings } = requireNode(this.#interfaces, node);
    for (const numbered of nonces) {
      const ping = Buffer.from(JSON.stringify([node, numbered]));
      this.#guest.call('sendto', pings, ping, ping.length, 0, address, address.length);
    }
    return { sent: true };
  }

  #within<T>(namespace: number, work: () => T): T {
    this.#guest.call('setns', namespace, 0);
    try {
      return work();
    } finally {
      this.#guest.tryCall('setns', this.#ownNamespace, 0);
    }
  }

  #change(links: readonly Link[], update: (name: string) => void): Promise<void> {
    return asPromise(() => {
      for (const link of links) {
        update(linkName(link));
        this.#install(link);
      }
    });
  }

  #findShape(name: string): LinkShape {
    const { delayMs = 0, ...shape } = this.#shapes.get(name) ?? {};
    const latencyMs = this.#latenciesMs.getOrInsertComputed(name, this.#drawLatencyMs);
    return { ...shape, delayMs: latencyMs + delayMs, ...(this.#cuts.has(name) && { loss: 1 }) };
  }

  #install(link: Link): void {
    const { band } = requireNode(this.#interfaces, link.from).slot;
    const { portIndex } = requireNode(this.#interfaces, link.to).slot;
    // struct tcmsg: the family, the interface, the handle of the qdisc, its parent, and nothing.
    const place = packInts(0, portIndex, band << 16, ROOT_QDISC + band, 0);
    const body = Buffer.concat([
      place,
      packAttribute(ATTRIBUTE.kind, Buffer.from('netem\0')),
      packNetem(this.#findShape(linkName(link))),
    ]);
    const typeAndFlags = NETLINK.newQdisc | (NETLINK.flags << 16);
    const header = packInts(NETLINK.headerBytes + body.length, typeAndFlags, 0, 0);
    const request = Buffer.concat([header, body]);
    this.#guest.call('write', this.#netlink, request, request.length);
    const response = this.#guest.read(this.#netlink);
    const error = typeof response === 'number' ? response : response.readInt32LE(NETLINK.headerBytes);
    if (error !== 0)
      throw new HarnessError(
        `cannot change the link ${linkName(link)} in the guest: ${getSystemErrorName(error)}`,
      );
  }
}

function packNetem({ delayMs = 0, jitterMs = 0, loss = 0, rate = 0 }: LinkShape): Buffer {
  // netem adds or subtracts its jitter, whereas a shape's jitter only adds.
  const latencyNs = Math.round((delayMs + jitterMs / 2) * NANOS_PER_MS);
  const jitterNs = Math.round((jitterMs / 2) * NANOS_PER_MS);
  const options = Buffer.concat([
    // struct tc_netem_qopt: the latency, the limit, the loss, the gap, the duplicates and the jitter.
    packInts(0, QUEUED_PACKETS_MAX, Math.round(loss * UINT32_MAX), 0, 0, 0),
    packAttribute(ATTRIBUTE.latency, packLongs(latencyNs)),
    packAttribute(ATTRIBUTE.jitter, packLongs(jitterNs)),
    packAttribute(ATTRIBUTE.rate, packInts(Math.min(UINT32_MAX, Math.ceil(rate)), 0, 0, 0)),
  ]);
  return packAttribute(ATTRIBUTE.options, options);
}

/** `struct nlattr` with its content, padded to four bytes. */
function packAttribute(type: number, content: Buffer): Buffer {
  const length = 4 + content.length;
  return Buffer.concat([packInts(length | (type << 16)), content], Math.ceil(length / 4) * 4);
}
