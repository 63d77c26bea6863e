/**
 * Rendezvous hashing, also called highest random weight (Thaler and Ravishankar, 1998). Each pair of a key and a node
 * has a random score, and the key belongs to the node with the highest one. Keys are spread almost evenly, and a change
 * of members moves as few as possible. But each look-up asks all nodes, so it suits few nodes.
 */
import { hash32, mix32, type Hash, type RingNode } from './ring.ts';

/**
 * Rendezvous (highest random weight) hashing: maps each key to the nodes with the highest scores for that key.
 *
 * @example new Rendezvous(['n1', { name: 'n2', weight: 2 }]).ownersOf('user/17', 2)
 */
export class Rendezvous {
  readonly #hash: Hash;
  readonly #nodes: readonly { readonly name: string; readonly weight: number; readonly seed: number }[];

  constructor(nodes: readonly (string | RingNode)[], hash: Hash = hash32) {
    this.#hash = hash;
    this.#nodes = nodes
      .map((node) => (typeof node === 'string' ? { name: node } : node))
      .map(({ name, weight = 1 }) => ({ name, weight, seed: hash(name) }));
  }

  /** The node to which the key belongs. Throws a RangeError if there are no nodes. */
  ownerOf(key: string): string {
    const hash = this.#hash(key);
    let owner: string | undefined;
    let highest = -Infinity;
    for (const { name, weight, seed } of this.#nodes) {
      const score = scoreOf(hash, seed, weight);
      if (score > highest) {
        owner = name;
        highest = score;
      }
    }
    if (owner === undefined)
      throw new RangeError('cannot find the owner of a key: the Rendezvous hash has no nodes');
    return owner;
  }

  /** The `count` nodes with the highest scores, in order: all nodes if there are fewer. */
  ownersOf(key: string, count: number): string[] {
    const hash = this.#hash(key);
    return this.#nodes
      .map(({ name, weight, seed }) => ({ name, score: scoreOf(hash, seed, weight) }))
      .sort((a, b) => b.score - a.score)
      .slice(0, count)
      .map(({ name }) => name);
  }
}

/** With these scores, a node wins with a probability in proportion to its weight. */
function scoreOf(key: number, node: number, weight: number): number {
  const uniform = (mix32(key ^ node) + 0.5) / 2 ** 32;
  return -weight / Math.log(uniform);
}
