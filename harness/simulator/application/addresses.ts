/**
 * Where an address and a port lead. Each node has its own address and its own ports, as a machine has, so a program
 * with a fixed port works. Loopback reaches other nodes too, as it does between local processes.
 */
import assert from 'node:assert';
import { LOOPBACK } from '../../cluster/ports.ts';
import type { NodeId } from '../../node/program.ts';
import { type Endpoint, SUBNET, isLoopback } from '../builtins/network/endpoint.ts';

/** The pseudo-node of the clients, the probes and the proxies. Faults of links do not affect it. */
export const HARNESS = 'harness';

const HARNESS_HOST_NUMBER = 254;
const FIRST_DECLARED_PORT = 20_001;
const EPHEMERAL = { first: 32_768, count: 28_000 };

export class Addresses {
  /** The owners of the ports that the harness has handed out, for TCP and UDP alike. */
  readonly declared = new Map<number, NodeId>();
  readonly #byNode = new Map<NodeId, string>([[HARNESS, `${SUBNET}.${HARNESS_HOST_NUMBER}`]]);
  readonly #byName = new Map<string, NodeId>();

  constructor(nodes: readonly NodeId[]) {
    assert(nodes.length < HARNESS_HOST_NUMBER, 'too many nodes for one subnet');
    for (const [index, node] of nodes.entries()) this.#byNode.set(node, `${SUBNET}.${index + 1}`);
    for (const [node, address] of this.#byNode)
      for (const name of [node.toLowerCase(), address, `::ffff:${address}`]) this.#byName.set(name, node);
  }

  get(node: NodeId): string {
    const address = this.#byNode.get(node);
    assert(address !== undefined, `${node} is not a node of the simulation`);
    return address;
  }

  findNode(name: string): NodeId | undefined {
    return this.#byName.get(name.toLowerCase());
  }

  declare(node: NodeId): number {
    const port = FIRST_DECLARED_PORT + this.declared.size;
    this.declared.set(port, node);
    return port;
  }
}

export class Ports<Listener> {
  readonly #addresses: Addresses;
  /** By port and node. A closed listener leaves `undefined`, so that loopback still leads to its node. */
  readonly #listeners = new Map<number, Map<NodeId, Listener | undefined>>();
  #ephemeralCount = 0;

  constructor(addresses: Addresses) {
    this.#addresses = addresses;
  }

  /** Binds the wanted port, or a free one if that is 0, and returns it. Undefined if the port is taken. */
  bind(host: NodeId, wanted: number, listener: Listener): number | undefined {
    const port = wanted === 0 ? this.pick() : wanted;
    // A port that is picked again no longer leads to its former user.
    if (wanted === 0) this.#listeners.delete(port);
    const node = this.#findOwner(host, port);
    if (this.find(node, port) !== undefined) return undefined;
    this.#listeners.getOrInsertComputed(port, () => new Map()).set(node, listener);
    return port;
  }

  release(host: NodeId, port: number): void {
    this.#listeners.get(port)?.set(this.#findOwner(host, port), undefined);
  }

  find(node: NodeId, port: number): Listener | undefined {
    return this.#listeners.get(port)?.get(node);
  }

  list(node: NodeId): number[] {
    return [...this.#listeners.keys()].filter((port) => this.find(node, port) !== undefined);
  }

  /** The nodes that have this port, or have had it. */
  listUsers(port: number): NodeId[] {
    return [...(this.#listeners.get(port)?.keys() ?? [])];
  }

  /** A port that no node uses, so that a reply through loopback finds it. */
  pick(): number {
    for (;;) {
      const port = EPHEMERAL.first + (this.#ephemeralCount++ % EPHEMERAL.count);
      if (this.listUsers(port).every((node) => this.find(node, port) === undefined)) return port;
    }
  }

  /** Where the name and the port lead from this node. Undefined if that is outside the simulation. */
  resolve(from: NodeId, name: string, port: number): Endpoint | undefined {
    if (!isLoopback(name)) {
      const node = this.#addresses.findNode(name);
      return node === undefined ? undefined : { node, address: this.#addresses.get(node), port };
    }
    // Loopback leads to the only node that uses the port. If several do, each reaches itself.
    const users = this.listUsers(port);
    const loopbackNode = users.length > 1 ? from : users.at(0);
    const node = this.#addresses.declared.get(port) ?? loopbackNode;
    return node === undefined ? undefined : { node, address: LOOPBACK, port };
  }

  describeSender(node: NodeId, port: number, to: Endpoint): Endpoint {
    return { node, address: to.address === LOOPBACK ? LOOPBACK : this.#addresses.get(node), port };
  }

  /** A proxy of the harness listens on a port that is declared for a node, and so counts as that node. */
  #findOwner(host: NodeId, port: number): NodeId {
    return host === HARNESS ? (this.#addresses.declared.get(port) ?? host) : host;
  }
}
