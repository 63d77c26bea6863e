/**
 * UDP on the links of the simulated network. Each datagram travels alone, so it can be lost, doubled or overtaken. A
 * damaged one fails its checksum, and is lost too.
 */
import type { NodeId } from '../../node/program.ts';
import {
  type DatagramNetwork,
  type DatagramSocket,
  RECORD_BYTES,
} from '../builtins/network/datagram-socket.ts';
import { type Endpoint, isBroadcast, isMulticast } from '../builtins/network/endpoint.ts';
import type { LossReason } from '../observer.ts';
import { EVENT } from '../world.ts';
import { type Addresses, Ports } from './addresses.ts';
import type { Route, Routes } from './routes.ts';
import type { Tap } from './tap.ts';
import { Packet } from './tcp-end.ts';

export class SimUdp implements DatagramNetwork {
  /** Sockets with `reuseAddr` share a port. */
  readonly ports: Ports<Set<DatagramSocket>>;
  readonly #routes: Routes;
  readonly #findTap: () => Tap | undefined;
  /** The bytes that the running event has sent to each port. */
  #burst = { event: -1, bytes: new Map<string, number>() };

  constructor(routes: Routes, addresses: Addresses, findTap: () => Tap | undefined) {
    this.ports = new Ports(addresses);
    this.#routes = routes;
    this.#findTap = findTap;
  }

  bind(node: NodeId, wanted: number, socket: DatagramSocket): number | undefined {
    const sharing = this.ports.find(node, wanted);
    if (sharing === undefined) return this.ports.bind(node, wanted, new Set([socket]));
    if (![...sharing, socket].every(({ isShared }) => isShared)) return undefined;
    sharing.add(socket);
    return wanted;
  }

  release(node: NodeId, port: number, socket: DatagramSocket): void {
    const sharing = this.ports.find(node, port);
    sharing?.delete(socket);
    if (!sharing?.size) this.ports.release(node, port);
  }

  resolve(from: NodeId, address: string, port: number): Endpoint[] | undefined {
    if (isBroadcast(address) || isMulticast(address))
      return this.ports
        .listUsers(port)
        .map((node) => ({ node, address, port }))
        .filter((to) => this.#findSockets(to).length > 0);
    const to = this.ports.resolve(from, address, port);
    return to && [to];
  }

  send(node: NodeId, port: number, to: Endpoint, bytes: Buffer): void {
    const from = this.ports.describeSender(node, port, to);
    const route = this.#routes.find({ from: node, to: to.node });
    const isDuplicated =
      route.happens(this.#routes.settings.duplicates) || route.happens(route.shape().duplicate);
    this.#dispatch(route, from, to, bytes);
    if (isDuplicated) this.#dispatch(route, from, to, bytes);
  }

  #dispatch(route: Route, from: Endpoint, to: Endpoint, bytes: Buffer): void {
    const { world } = this.#routes;
    const [near, far] = this.#findTap()?.posted(from, to) ?? [];
    const packet = new Packet(bytes, world.now, near?.sent(bytes));
    const aheadBytes = this.#addToBurst(to, bytes);
    const arrive = (): void => {
      const sockets = this.#findSockets(to).filter((socket) => socket.accepts(from));
      const ready = sockets.filter(({ roomBytes }) => roomBytes >= aheadBytes);
      // Each receiver gets a copy, because it may change the bytes.
      const deliver = (): void => ready.forEach((socket) => socket.receive(Buffer.from(bytes), from));
      if (route.isCut()) far?.closed('cut');
      else if (ready.length === 0) far?.closed(sockets.length === 0 ? 'down' : 'overflow');
      else if (far === undefined) deliver();
      else far.receive(bytes, deliver);
      if (sockets.length === 0 && !route.isCut()) this.#sendPortUnreachable(from, to);
    };
    const lossReason = this.#findLossReason(route);
    if (lossReason !== undefined) far?.closed(lossReason);
    else world.after(route.travelMs(bytes.length), route.kind, arrive, route.subject, packet);
  }

  /**
   * Returns the bytes that this event has already sent to the port. A real receiver may read nothing until a burst is
   * over, and then loses the datagrams that exceed its buffer.
   */
  #addToBurst({ node, port }: Endpoint, { length }: Buffer): number {
    const { world } = this.#routes;
    if (this.#burst.event !== world.events) this.#burst = { event: world.events, bytes: new Map() };
    const name = `${node}:${port}`;
    const aheadBytes = this.#burst.bytes.get(name) ?? 0;
    this.#burst.bytes.set(name, aheadBytes + length + RECORD_BYTES);
    return aheadBytes;
  }

  #sendPortUnreachable(from: Endpoint, to: Endpoint): void {
    const { world, silent } = this.#routes;
    if (silent.has(to.node)) return;
    const back = this.#routes.find({ from: to.node, to: from.node });
    const arrive = (): void => this.#findSockets(from).at(0)?.refused(to);
    if (this.#findLossReason(back) === undefined)
      world.after(back.travelMs(0), EVENT.wait, arrive, back.subject);
  }

  #findLossReason(route: Route): LossReason | undefined {
    const { loss, corrupt } = route.shape();
    if (route.isCut()) return 'cut';
    if (route.happens(this.#routes.settings.loss) || route.happens(loss)) return 'lost';
    return route.happens(corrupt) ? 'damaged' : undefined;
  }

  #findSockets({ node, address, port }: Endpoint): DatagramSocket[] {
    const sockets = [...(this.ports.find(node, port) ?? [])];
    if (isMulticast(address)) return sockets.filter(({ groups }) => groups.has(address));
    // Of the sockets that share a port, only the latest gets a unicast datagram.
    return isBroadcast(address) ? sockets : sockets.slice(-1);
  }
}
