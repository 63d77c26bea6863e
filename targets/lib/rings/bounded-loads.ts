/**
 * Consistent hashing with bounded loads (Mirrokni, Thorup and Zadimoghaddam, 2016). No node gets more than 1 + ε times
 * its share of what is assigned at the moment, rounded up. If the owner of a key is full, the next node on the ring
 * with room takes it. So a hot key spreads over several nodes, and most other keys stay where they are.
 */
import type { HashRing } from './ring.ts';

/**
 * Consistent hashing with bounded loads: assigns a key to the next node on the ring that is not overloaded.
 *
 * @example
 *   const loads = new BoundedLoads(new HashRing(['n1', 'n2', 'n3']), 0.25);
 *   const node = loads.assign('user/17');
 *   await send(node, request);
 *   loads.release(node);
 */
export class BoundedLoads {
  readonly #epsilon: number;
  readonly #loads = new Map<string, number>();
  #ring: HashRing;
  /** The load and the number of virtual nodes of the whole ring. */
  #total = 0;
  #virtualNodes = 0;

  constructor(ring: HashRing, epsilon: number) {
    this.#epsilon = epsilon;
    this.#ring = ring;
    this.changeTo(ring);
  }

  /** Switches to a different ring. Nodes that are not on it keep their load until it is released. */
  changeTo(ring: HashRing): void {
    const sum = (numbers: readonly number[]): number => numbers.reduce((total, each) => total + each, 0);
    this.#ring = ring;
    this.#total = sum(ring.nodes.map((node) => this.loadOf(node)));
    this.#virtualNodes = sum([...ring.virtualNodes.values()]);
  }

  loadOf(node: string): number {
    return this.#loads.get(node) ?? 0;
  }

  /** Assigns one unit of load to a node, and returns the node. Throws a RangeError if the ring is empty. */
  assign(key: string): string {
    const node = this.#ring.find(key, (each) => this.hasRoom(each));
    if (node === undefined) throw new RangeError('cannot assign a key: the hash ring has no nodes');
    this.#add(node, 1);
    return node;
  }

  /** Removes one unit of load from the node. Call it once for each `assign`. */
  release(node: string): void {
    if (this.loadOf(node) === 0)
      throw new RangeError(
        `cannot release ${node}, because it has no load; call release() only once for each assign()`,
      );
    this.#add(node, -1);
  }

  /** Whether the node can take one more unit of load. Some node always can, because the nodes' shares add up to 1. */
  protected hasRoom(node: string): boolean {
    const points = this.#ring.virtualNodes.get(node) ?? 0;
    const capacity = Math.ceil(((1 + this.#epsilon) * (this.#total + 1) * points) / this.#virtualNodes);
    return this.loadOf(node) < capacity;
  }

  #add(node: string, load: number): void {
    this.#loads.set(node, this.loadOf(node) + load);
    if (this.#ring.virtualNodes.has(node)) this.#total += load;
  }
}
