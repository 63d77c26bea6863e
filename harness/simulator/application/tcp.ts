/** TCP on the links of the simulated network: listeners, and the faults of connections. See also tcp-end.ts. */
import { type Link, linkName } from '../../cluster/cluster.ts';
import type { NodeId } from '../../node/program.ts';
import type { Endpoint } from '../builtins/network/endpoint.ts';
import type { SocketEnd } from '../builtins/network/stream-end.ts';
import { Addresses, HARNESS, Ports } from './addresses.ts';
import { Pieces } from './pieces.ts';
import type { Routes } from './routes.ts';
import type { Tap } from './tap.ts';
import { type Direction, TcpEnd } from './tcp-end.ts';
import { SimUdp } from './udp.ts';

export { HARNESS };

interface Listener {
  readonly host: NodeId;
  readonly accept: (end: SocketEnd) => void;
}

function respondToDial(end: TcpEnd, listener: Listener | undefined): void {
  end.isReadByProgram = listener?.host !== HARNESS;
  end.send(listener === undefined ? 'refused' : 'open');
  if (listener === undefined) end.close();
  else listener.accept(end);
}

export class SimTcp {
  tap: Tap | undefined;
  /** Present if the nodes run in a virtual machine (`World.peer`), and only the harness is simulated here. */
  dialPeer: ((remote: Endpoint) => SocketEnd) | undefined;
  readonly udp: SimUdp;
  readonly #routes: Routes;
  readonly #addresses: Addresses;
  readonly #ports: Ports<Listener>;
  readonly #directions = new Map<string, Direction>();

  constructor(routes: Routes, nodes: readonly NodeId[]) {
    this.#routes = routes;
    this.#addresses = new Addresses(nodes);
    this.#ports = new Ports(this.#addresses);
    this.udp = new SimUdp(routes, this.#addresses, () => this.tap);
  }

  address(node: NodeId): string {
    return this.#addresses.get(node);
  }

  lookUp(name: string): string | undefined {
    const node = this.#addresses.findNode(name);
    return node === undefined ? undefined : this.address(node);
  }

  /** Whether a fault keeps `from` from resolving this name or address. */
  isHidden(from: NodeId, name: string): boolean {
    const to = this.#addresses.findNode(name);
    return to !== undefined && this.#routes.find({ from, to }).shape().unresolved === true;
  }

  /** Allocates a port that leads to this node from anywhere, even if the harness listens on it. */
  declare(node: NodeId): number {
    return this.#addresses.declare(node);
  }

  listen(node: NodeId, wanted: number, accept: Listener['accept']): number | undefined {
    return this.#ports.bind(node, wanted, { host: node, accept });
  }

  stopListening(node: NodeId, port: number): void {
    this.#ports.release(node, port);
  }

  /** Includes the bound ports of UDP. */
  listeningPorts(node: NodeId): number[] {
    return [...new Set([...this.#ports.list(node), ...this.udp.ports.list(node)])];
  }

  /** Dials, and returns the near end of the connection. Undefined if the address is outside the simulation. */
  connect(from: NodeId, port: number, name = 'localhost'): SocketEnd | undefined {
    const remote = this.#ports.resolve(from, name, port);
    if (remote === undefined) return undefined;
    const to = remote.node;
    if (this.dialPeer !== undefined && to !== HARNESS) return this.dialPeer(remote);
    const local = this.#ports.describeSender(from, this.#ports.pick(), remote);
    const near = new TcpEnd(this.#routes.world, this.#findDirection({ from, to }), local);
    near.hasDialled = true;
    near.isReadByProgram = from !== HARNESS;
    const createPeer = (): TcpEnd => {
      const far = new TcpEnd(this.#routes.world, this.#findDirection({ from: to, to: from }), remote);
      far.peer = near;
      near.peer = far;
      return far;
    };
    if (this.isHidden(from, to)) {
      near.isUnreachable = true;
      createPeer().closeSilently();
      near.abort({ sendsFin: false });
      return near;
    }
    near.renewPeer = () => {
      const far = createPeer();
      if (this.tap !== undefined) [near.tap, far.tap] = this.tap.dialled({ from, to });
      // A listener that accepts the connection replaces this handler.
      far.receive = (segment) =>
        respondToDial(far, segment === 'open' ? this.#ports.find(to, port) : undefined);
    };
    near.renewPeer();
    near.send('open');
    return near;
  }

  /** Call just before a power cut ends the node's host. The machine sends nothing, not even an RST, until it boots. */
  cutPower(node: NodeId): void {
    this.#routes.silent.add(node);
    for (const end of this.#listEnds()) if (end.local.node === node) end.closeSilently();
  }

  boot(node: NodeId): void {
    if (!this.#routes.silent.delete(node)) return;
    for (const end of this.#listEnds()) if (end.peer.local.node === node) end.resumeStalled();
    for (const end of this.#listEnds()) end.retryAwaited();
  }

  reactToFault(): void {
    for (const end of this.#listEnds()) end.reactToFault();
  }

  retransmit(links: readonly Link[]): void {
    for (const link of links) for (const end of this.#findDirection(link).senders) end.resumeStalled();
    for (const end of this.#listEnds()) end.retryAwaited();
  }

  reset(links: readonly Link[]): void {
    for (const link of links) for (const end of this.#findDirection(link).senders) end.resetBothEnds();
  }

  /** Each link's receiver silently drops the connections that its sender has dialled. */
  dropAtReceivers(links: readonly Link[]): void {
    for (const link of links) for (const end of this.#listDialled(link)) end.peer.abort({ sendsFin: false });
  }

  /** The link's sender closes the connections that it has dialled. */
  closeDialled(link: Link): void {
    for (const end of this.#listDialled(link)) end.abort({ sendsFin: true });
  }

  *#listEnds(): Iterable<TcpEnd> {
    for (const { senders } of this.#directions.values()) yield* senders;
  }

  #listDialled(link: Link): TcpEnd[] {
    return [...this.#findDirection(link).senders].filter(({ hasDialled }) => hasDialled);
  }

  #findDirection(link: Link): Direction {
    const name = linkName(link);
    return this.#directions.getOrInsertComputed(name, (): Direction => {
      const { world, settings, silent } = this.#routes;
      const pieces =
        settings.splits || settings.joins ? new Pieces(settings, world.place(`reads/${name}`)) : undefined;
      const route = this.#routes.find(link);
      const isCut = (): boolean => route.isCut() || silent.has(link.to);
      return { ...route, isCut, senders: new Set(), pieces };
    });
  }
}
