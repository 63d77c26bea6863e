/**
 * The network between local processes: a proxy in front of each port of a node, and a gate for each link. A gate
 * applies the faults of its link.
 *
 * A connection passes the gates of all nodes that may have opened it, until a census (census.ts) finds the one that
 * did. A census takes milliseconds, so it is taken only around faults. Without a fault, all gates are alike.
 */
import { allLinks, linkName, type Link, type LinkShape } from '../../cluster/cluster.ts';
import { Gate } from '../../cluster/links/gate.ts';
import { Relay, type Route } from '../../cluster/links/relay.ts';
import { HarnessError } from '../../base/errors.ts';
import { TcpProxy } from '../../cluster/links/tcp-proxy.ts';
import type { NodeId } from '../../node/program.ts';
import { createRandom } from '../../base/random.ts';
import { connectionName, type Census } from './census.ts';

/** The members of a replica set tell a driver their own addresses, and it leaves the one that it was given. */
const MONGODB = 'MongoDB needs `directConnection=true`.';

export class ProxyNetwork {
  readonly #takeCensus: (everywhere: boolean) => Promise<Census>;
  readonly #gates: ReadonlyMap<string, Gate>;
  readonly #proxy = new TcpProxy<Relay>();
  /** Connections whose dialler is unknown. The whole machine is searched for each only once. */
  readonly #unknown = new Map<Relay, { readonly name: string; readonly to: NodeId; wasSought: boolean }>();
  /** For each link, a connection that was seen to bypass the proxies. */
  readonly #bypasses = new Map<string, Census['direct'][number]>();
  #lastLookup = Promise.resolve();
  #nextLookup: Promise<void> | undefined;
  #wasDialled = false;
  #wasStruck = false;

  constructor(nodes: readonly NodeId[], seed: string, takeCensus: (everywhere: boolean) => Promise<Census>) {
    this.#takeCensus = takeCensus;
    const names = allLinks(nodes).map(linkName);
    this.#gates = new Map(names.map((name) => [name, new Gate(createRandom(seed).fork(`link ${name}`))]));
  }

  /** Warnings about faults that cannot have reached the system. */
  get notes(): string[] {
    const remedy =
      'List every port in `ports`, and advertise and connect to `reach`, never `listen`; ' +
      'or use --runtime docker.';
    const bypass = [...this.#bypasses.values()].at(0);
    if (bypass !== undefined)
      return [
        `${bypass.from} connected to port ${bypass.port} of ${bypass.to} directly, bypassing the proxy that ` +
          `injects network faults. ${remedy} ${MONGODB}`,
      ];
    if (!this.#wasStruck || this.#wasDialled) return [];
    return [
      "No node connected to a `reach` address (splitbrain's proxy) over TCP, so network faults affected no " +
        `traffic. ${remedy}`,
    ];
  }

  /**
   * Opens a proxy before a port of the node `to`, and returns its own port.
   *
   * @param diallers the nodes that are given this address
   * @param port where the node listens; undefined while it is down
   */
  proxy(diallers: readonly NodeId[], to: NodeId, port: () => number | undefined): Promise<number> {
    const route = this.#route(diallers, to);
    return this.#proxy.listen((inbound) => {
      const relay = new Relay(inbound, route);
      const name = connectionName(inbound.remotePort, inbound.localPort);
      this.#wasDialled = true;
      this.#unknown.set(relay, { name, to, wasSought: false });
      void relay.closed.then(() => this.#unknown.delete(relay));
      if (relay.gates.some(({ hasFault }) => hasFault)) void this.#identify().then(() => relay.open(port()));
      else relay.open(port());
      return relay;
    });
  }

  /** For a proxy of another owner, which only `from` dials: puts its connections under the faults of their link. */
  attach(from: NodeId, to: NodeId): { route: Route; accepted: (relay: Relay) => void } {
    return {
      route: this.#route([from], to),
      accepted: (relay) => {
        this.#wasDialled = true;
        this.#proxy.track(relay);
      },
    };
  }

  /** Opens a proxy through the gate of one link alone, so that a ping tells the two directions apart. */
  pingProxy(link: Link, port: number): Promise<number> {
    return this.#proxy.listen((inbound) => {
      const relay = new Relay(inbound, { forth: [this.#gate(link)], back: [] });
      relay.open(port);
      return relay;
    });
  }

  isBypassed(link: Link): boolean {
    return this.#bypasses.has(linkName(link));
  }

  cut(links: readonly Link[]): Promise<void> {
    return this.#change(links, { isCut: true });
  }

  heal(links: readonly Link[]): Promise<void> {
    return this.#change(links, { isCut: false });
  }

  shape(links: readonly Link[], shape: LinkShape): Promise<void> {
    return this.#change(links, { shape });
  }

  async reset(links: readonly Link[]): Promise<void> {
    const gates = new Set(links.map((link) => this.#gate(link)));
    const open = [...this.#proxy.connections];
    this.#wasStruck ||= links.length > 0;
    await this.#identify();
    for (const relay of open) if (relay.gates.some((gate) => gates.has(gate))) relay.reset();
  }

  async close(): Promise<void> {
    this.#proxy.close();
    await this.#lastLookup;
  }

  async #change(links: readonly Link[], change: Partial<Pick<Gate, 'isCut' | 'shape'>>): Promise<void> {
    const gates = links.map((link) => this.#gate(link));
    await this.#identify();
    for (const gate of gates) Object.assign(gate, change);
    this.#wasStruck ||= gates.some(({ hasFault }) => hasFault);
    for (const relay of this.#proxy.connections) relay.proceed();
    // Connections may have arrived during the census.
    if (this.#unknown.size > 0) await this.#identify();
  }

  /** Finds out who opened each unknown connection. Calls that arrive during a lookup share the next lookup. */
  #identify(): Promise<void> {
    this.#nextLookup ??= this.#lastLookup.then(async () => {
      this.#nextLookup = undefined;
      const fresh = [...this.#unknown].filter(([, { wasSought }]) => !wasSought);
      await this.#lookUp(false);
      if (fresh.some(([relay]) => this.#unknown.has(relay))) await this.#lookUp(true);
      for (const [, connection] of fresh) connection.wasSought = true;
    });
    this.#lastLookup = this.#nextLookup;
    return this.#nextLookup;
  }

  async #lookUp(everywhere: boolean): Promise<void> {
    const sought = [...this.#unknown];
    // If the census fails, the connections keep all their gates.
    const census = await this.#takeCensus(everywhere).catch(() => undefined);
    for (const [relay, { name, to }] of sought) {
      const holder = census?.holders.get(name);
      if (holder === undefined) continue;
      this.#unknown.delete(relay);
      relay.route = this.#route(holder.node === undefined ? [] : [holder.node], to);
      relay.proceed();
    }
    for (const direct of census?.direct ?? [])
      for (const link of allLinks([direct.from, direct.to])) this.#bypasses.set(linkName(link), direct);
  }

  #route(diallers: readonly NodeId[], node: NodeId): Route {
    // A bystander has no links.
    const peers = diallers.filter((peer) => this.#gates.has(linkName({ from: peer, to: node })));
    return {
      forth: peers.map((peer) => this.#gate({ from: peer, to: node })),
      back: peers.map((peer) => this.#gate({ from: node, to: peer })),
    };
  }

  #gate(link: Link): Gate {
    const gate = this.#gates.get(linkName(link));
    if (gate === undefined) throw new HarnessError(`No link ${linkName(link)} in this cluster`);
    return gate;
  }
}
