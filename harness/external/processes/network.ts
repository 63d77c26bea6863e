/**
 * The network between local processes: a proxy in front of each port of a node, and a gate for each link. A gate
 * applies the faults of its link.
 *
 * A connection passes the gates of all nodes that may have opened it, until a census (census.ts) finds the one that
 * did. A census takes milliseconds, so it is taken only around faults. Without a fault, all gates are alike.
 */
import { allLinks, linkName, type Link, type LinkShape, type Miss } from '../../cluster/cluster.ts';
import { Gate } from '../../cluster/links/gate.ts';
import { Relay, type Route } from '../../cluster/links/relay.ts';
import { HarnessError } from '../../base/errors.ts';
import { TcpProxy } from '../../cluster/links/tcp-proxy.ts';
import type { NodeId } from '../../node/program.ts';
import { createRandom } from '../../base/random.ts';
import { connectionName, type Census } from './census.ts';

/** The members of a replica set tell a driver their own addresses, and it leaves the one that it was given. */
const MONGODB_HINT = 'MongoDB needs `directConnection=true`';
const USE_OTHER_RUNTIME = 'use --runtime docker or sim';
const USE_REACH = `list every port in \`ports\` and give peers only \`reach\`, or ${USE_OTHER_RUNTIME}`;

export class ProxyNetwork {
  readonly #takeCensus: (everywhere: boolean) => Promise<Census>;
  readonly #gates: ReadonlyMap<string, Gate>;
  readonly #proxy = new TcpProxy<Relay>();
  /** Connections whose dialler is unknown. The whole machine is searched for each only once. */
  readonly #unidentified = new Map<
    Relay,
    { readonly name: string; readonly to: NodeId; wasSought: boolean }
  >();
  /** For each link, a connection that was seen to bypass the proxies. */
  readonly #bypasses = new Map<string, Census['direct'][number]>();
  readonly #proxyPorts = new Set<number>();
  #lastLookup = Promise.resolve();
  #nextLookup: Promise<void> | undefined;
  /** Whether a connection has passed a link. One that closed before a census found its dialler counts too. */
  #hasCarriedTraffic = false;
  /** A node that has bound a UDP socket to the port of a proxy. */
  #udpUser: NodeId | undefined;

  constructor(nodes: readonly NodeId[], seed: string, takeCensus: (everywhere: boolean) => Promise<Census>) {
    this.#takeCensus = takeCensus;
    const names = allLinks(nodes).map(linkName);
    this.#gates = new Map(names.map((name) => [name, new Gate(createRandom(seed).fork(`link ${name}`))]));
  }

  /** Why the faults of the links cannot have reached the nodes' traffic, if that is so. */
  findMiss(): Miss | undefined {
    const bypass = [...this.#bypasses.values()].at(0);
    if (bypass !== undefined) {
      const seen = `${bypass.from} connected to port ${bypass.port} of ${bypass.to} directly, bypassing the proxy`;
      return { why: `${seen} that injects network faults; ${USE_REACH} (${MONGODB_HINT})`, isBypassed: true };
    }
    if (this.#udpUser !== undefined) {
      const seen = `${this.#udpUser} receives UDP at its \`reach\` address, and the proxies carry only TCP`;
      return { why: `${seen}; ${USE_OTHER_RUNTIME}`, isBypassed: true };
    }
    if (this.#hasCarriedTraffic || [...this.#unidentified.keys()].some(({ gates }) => gates.length > 0))
      return undefined;
    return {
      why: `no node connected to the \`reach\` address of another over TCP, so the fault met no traffic; ${USE_REACH}`,
    };
  }

  /**
   * Opens a proxy before a port of the node `to`, and returns its own port.
   *
   * @param diallers the nodes that are given this address
   * @param port where the node listens; undefined while it is down
   */
  async proxy(diallers: readonly NodeId[], to: NodeId, port: () => number | undefined): Promise<number> {
    const route = this.#route(diallers, to);
    const proxyPort = await this.#proxy.listen((inbound) => {
      const relay = new Relay(inbound, route);
      const name = connectionName(inbound.remotePort, inbound.localPort);
      this.#unidentified.set(relay, { name, to, wasSought: false });
      void relay.closed.then(() => this.#markIdentified(relay));
      if (relay.gates.some(({ hasFault }) => hasFault))
        void this.#identifyDiallers().then(() => relay.open(port()));
      else relay.open(port());
      return relay;
    });
    this.#proxyPorts.add(proxyPort);
    return proxyPort;
  }

  /** For a proxy of another owner, which only `from` dials: puts its connections under the faults of their link. */
  attach(from: NodeId, to: NodeId): { route: Route; accepted: (relay: Relay) => void } {
    return {
      route: this.#route([from], to),
      accepted: (relay) => {
        this.#markIdentified(relay);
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
    await this.#identifyDiallers();
    for (const relay of open) if (relay.gates.some((gate) => gates.has(gate))) relay.reset();
  }

  async close(): Promise<void> {
    this.#proxy.close();
    await this.#lastLookup;
  }

  async #change(links: readonly Link[], change: Partial<Pick<Gate, 'isCut' | 'shape'>>): Promise<void> {
    const gates = links.map((link) => this.#gate(link));
    await this.#identifyDiallers();
    for (const gate of gates) Object.assign(gate, change);
    for (const relay of this.#proxy.connections) relay.proceed();
    // Connections may have arrived during the census.
    if (this.#unidentified.size > 0) await this.#identifyDiallers();
  }

  /** Finds out who opened each unknown connection. Calls that arrive during a lookup share the next lookup. */
  #identifyDiallers(): Promise<void> {
    this.#nextLookup ??= this.#lastLookup.then(async () => {
      this.#nextLookup = undefined;
      const fresh = [...this.#unidentified].filter(([, { wasSought }]) => !wasSought);
      await this.#lookUp({ everywhere: false });
      if (fresh.some(([relay]) => this.#unidentified.has(relay))) await this.#lookUp({ everywhere: true });
      for (const [, connection] of fresh) connection.wasSought = true;
    });
    this.#lastLookup = this.#nextLookup;
    return this.#nextLookup;
  }

  /** Takes one census: of the nodes and the harness, or with `everywhere`, of all processes of this machine. */
  async #lookUp({ everywhere }: { everywhere: boolean }): Promise<void> {
    const sought = [...this.#unidentified];
    // If the census fails, the connections keep all their gates.
    const census = await this.#takeCensus(everywhere).catch(() => undefined);
    for (const [relay, { name, to }] of sought) {
      const holder = census?.holders.get(name);
      if (holder === undefined) continue;
      relay.route = this.#route(holder.node === undefined ? [] : [holder.node], to);
      this.#markIdentified(relay);
      relay.proceed();
    }
    for (const direct of census?.direct ?? [])
      for (const name of allLinks([direct.from, direct.to]).map(linkName))
        if (this.#gates.has(name)) this.#bypasses.set(name, direct);
    this.#udpUser ??= census?.udp.find(({ port }) => this.#proxyPorts.has(port))?.node;
  }

  /** Call when the connection's route is final. That of a client, or of a node to itself, has no gates. */
  #markIdentified(relay: Relay): void {
    this.#unidentified.delete(relay);
    this.#hasCarriedTraffic ||= relay.gates.length > 0;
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
