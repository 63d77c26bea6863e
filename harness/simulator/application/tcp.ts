/**
 * TCP on the links of the simulated network. As with local processes, every address is a port on loopback, and each
 * port belongs to a node. The faults stay within what TCP can show: a cut holds back bytes, SYN, FIN and RST until it
 * heals, and no delay reorders a connection.
 */
import { getOrInsert } from '../../base/collections.ts';
import { NANOS_PER_MS } from '../../base/time.ts';
import { type Link, linkName } from '../../cluster/cluster.ts';
import type { NodeId } from '../../node/program.ts';
import { subjectOf } from '../event-queue.ts';
import type { SimNetwork, StreamRoute } from '../network.ts';
import { type SimSettings, drawMs } from '../options.ts';
import type { Segment, SocketEnd } from '../builtins/network/stream-end.ts';
import { EVENT, type World } from '../world.ts';
import type { EndTap, PacketLabel, Tap } from './tap.ts';

/** The place of the clients, the probes and the proxies. No fault of a link reaches it. */
export const HARNESS = 'harness';

const FIRST_DECLARED_PORT = 20_001;
const EPHEMERAL = { first: 32_768, count: 28_000 };
/** The time between two sockets of one node. */
const LOCAL_MS = 0.005;
/** Node.js reads at most this much at once, so a program must expect longer messages in pieces. */
const SEGMENT_BYTES = 65_536;
/** The buffers of both ends together. A sender that is further ahead has to wait. */
const WINDOW_BYTES = 4 * SEGMENT_BYTES;

interface Port {
  readonly node: NodeId;
  accept: ((end: SocketEnd) => void) | undefined;
}

interface Direction extends StreamRoute {
  readonly kind: number;
  /** The ends that send this way, and are open or have segments left. */
  readonly senders: Set<TcpEnd>;
}

export class SimTcp {
  tap: Tap | undefined;
  readonly #world: World;
  readonly #network: SimNetwork;
  readonly #settings: SimSettings;
  /** The ports that are declared, or that anybody has ever listened on. */
  readonly #ports = new Map<number, Port>();
  readonly #declared = new Map<number, NodeId>();
  readonly #directions = new Map<string, Direction>();
  #ephemeral = 0;

  constructor(world: World, network: SimNetwork, settings: SimSettings) {
    this.#world = world;
    this.#network = network;
    this.#settings = settings;
  }

  /** Allocates a port that belongs to this node, even if another host listens on it. */
  declare(node: NodeId): number {
    const port = FIRST_DECLARED_PORT + this.#declared.size;
    this.#declared.set(port, node);
    this.#ports.set(port, { node, accept: undefined });
    return port;
  }

  /** Returns the port, which is a free one in place of 0. Undefined if the port is taken. */
  listen(node: NodeId, wanted: number, accept: Port['accept']): number | undefined {
    const port = wanted || this.#pickPort();
    if (this.#ports.get(port)?.accept !== undefined) return undefined;
    this.#ports.set(port, { node: this.#declared.get(port) ?? node, accept });
    return port;
  }

  stopListening(port: number): void {
    const found = this.#ports.get(port);
    if (found !== undefined) found.accept = undefined;
  }

  listeningPorts(node: NodeId): number[] {
    return [...this.#ports].flatMap(([port, found]) => (found.node === node && found.accept ? port : []));
  }

  /** Undefined if the simulation has no such port. */
  connect(from: NodeId, port: number): SocketEnd | undefined {
    const to = this.#ports.get(port)?.node;
    if (to === undefined) return undefined;
    const near = new TcpEnd(this.#world, this.#findDirection({ from, to }), this.#pickPort());
    const far = new TcpEnd(this.#world, this.#findDirection({ from: to, to: from }), port);
    near.peer = far;
    far.peer = near;
    if (this.tap !== undefined) [near.tap, far.tap] = this.tap.dialled({ from, to });
    far.receive = (segment) => {
      const accept = segment === 'open' ? this.#ports.get(port)?.accept : undefined;
      far.send(accept === undefined ? 'refused' : 'open');
      if (accept === undefined) far.close();
      else accept(far);
    };
    near.send('open');
    return near;
  }

  /** Call when these links have healed. */
  retransmit(links: readonly Link[]): void {
    for (const link of links) for (const end of this.#findDirection(link).senders) end.retransmit();
  }

  reset(links: readonly Link[]): void {
    for (const link of links)
      for (const end of this.#findDirection(link).senders) {
        end.breakOff();
        end.peer.breakOff();
      }
  }

  #pickPort(): number {
    for (;;) {
      const port = EPHEMERAL.first + (this.#ephemeral++ % EPHEMERAL.count);
      if (this.#ports.get(port)?.accept === undefined) return port;
    }
  }

  #findDirection(link: Link): Direction {
    const { from, to } = link;
    const name = linkName(link);
    return getOrInsert(this.#directions, name, (): Direction => {
      const plain = { senders: new Set<TcpEnd>(), subject: subjectOf(name), isCut: () => false };
      if (from === to) return { ...plain, kind: EVENT.wait, travelMs: () => LOCAL_MS };
      if (from !== HARNESS && to !== HARNESS)
        return { ...plain, kind: EVENT.message, ...this.#network.route(link) };
      const random = this.#world.place(`link/${name}`);
      const travelMs = (): number => drawMs(this.#settings.latencyMs, random.here());
      return { ...plain, kind: from === HARNESS ? EVENT.request : EVENT.reply, travelMs };
    });
  }
}

/** A segment on its way. It is the content of an event, so two runs can be compared by their bytes. */
class Packet {
  segment: Segment;
  readonly sentNs: number;

  constructor(segment: Segment, sentNs: number, label: PacketLabel | undefined) {
    this.segment = segment;
    this.sentNs = sentNs;
    if (label !== undefined) Object.assign(this, label);
  }

  toJSON(): string {
    return this.segment.toString('latin1');
  }
}

class TcpEnd implements SocketEnd {
  receive: SocketEnd['receive'] = () => undefined;
  drained: (() => void) | undefined;
  peer: TcpEnd = this;
  tap: EndTap | undefined;
  readonly port: number;
  readonly #world: World;
  readonly #direction: Direction;
  /** What this end has sent, and its peer has not received. An event delivers the oldest, whichever it was made for. */
  readonly #packets: Packet[] = [];
  #bytes = 0;
  /** The number of events that could not deliver. */
  #stalled = 0;
  #lastDueNs = 0;
  #sending: 'open' | 'ended' | 'reset' = 'open';
  #isReading = true;
  #isClosed = false;

  constructor(world: World, direction: Direction, port: number) {
    this.#world = world;
    this.#direction = direction;
    this.port = port;
    direction.senders.add(this);
  }

  get isFull(): boolean {
    return this.#bytes > WINDOW_BYTES;
  }

  send(segment: Segment): void {
    if (this.#sending === 'reset' || (this.#sending === 'ended' && segment !== 'reset')) return;
    const label = this.tap?.sent(segment);
    if (typeof segment === 'string') {
      if (segment !== 'open') this.#sending = segment === 'end' ? 'ended' : 'reset';
      this.#enqueue(segment, label);
      return;
    }
    this.#bytes += segment.length;
    const last = this.#packets.at(-1);
    // The writes of one event travel together, as they mostly do between real programs.
    if (last?.sentNs === this.#world.now && typeof last.segment !== 'string')
      if (last.segment.length + segment.length <= SEGMENT_BYTES) {
        last.segment = Buffer.concat([last.segment, segment]);
        return;
      }
    for (let at = 0; at < segment.length; at += SEGMENT_BYTES)
      this.#enqueue(segment.subarray(at, at + SEGMENT_BYTES), label);
  }

  setReading(isReading: boolean): void {
    this.#isReading = isReading;
    if (isReading) this.peer.retransmit();
  }

  close(): void {
    this.#isClosed = true;
    this.drained = undefined;
    this.tap?.closed();
    this.send('end');
    this.setReading(true);
    this.#forgetIfDone();
  }

  retransmit(): void {
    for (; this.#stalled > 0; this.#stalled--) this.#schedule(LOCAL_MS);
  }

  /** Loses what is on its way, and sends RST. */
  breakOff(): void {
    for (const packet of this.#packets) packet.segment = 'reset';
    this.#bytes = 0;
    this.send('reset');
  }

  #enqueue(segment: Segment, label: PacketLabel | undefined): void {
    const packet = new Packet(segment, this.#world.now, label);
    this.#packets.push(packet);
    this.#direction.senders.add(this);
    this.#schedule(this.#direction.travelMs(segment.length), packet);
  }

  #schedule(ms: number, packet?: Packet): void {
    const { now } = this.#world;
    const { kind, subject } = this.#direction;
    this.#lastDueNs = Math.max(this.#lastDueNs + 1, now + Math.ceil(ms * NANOS_PER_MS));
    this.#world.after((this.#lastDueNs - now) / NANOS_PER_MS, kind, this.#arrive, subject, packet);
  }

  readonly #arrive = (): void => {
    const { peer } = this;
    if (this.#direction.isCut() || (!peer.#isReading && this.#sending !== 'reset')) {
      this.#stalled++;
      return;
    }
    const [{ segment }] = this.#packets.splice(0, 1);
    if (typeof segment !== 'string') this.#bytes -= segment.length;
    if (!this.isFull) this.drained?.();
    this.#forgetIfDone();
    // An RST must get past bytes that the peer does not read, or a peer that only writes would wait for ever.
    if (this.#sending === 'reset') this.retransmit();
    if (!peer.#isClosed) peer.#deliver(segment);
    else if (typeof segment !== 'string') peer.send('reset');
  };

  #deliver(segment: Segment): void {
    if (this.tap === undefined) this.receive(segment);
    else this.tap.receive(segment, () => this.receive(segment));
  }

  #forgetIfDone(): void {
    if (this.#isClosed && this.#packets.length === 0) this.#direction.senders.delete(this);
  }
}
