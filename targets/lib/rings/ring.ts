/**
 * Consistent hashing (Karger and others, "Consistent Hashing and Random Trees", STOC 1997). Each node has many points
 * on a ring of 32-bit numbers. A key belongs to the node at the first point from its own hash on; after the last point,
 * the ring wraps around. So a node that joins takes keys only for itself, and a node that leaves gives away only its
 * own.
 *
 * The points of a node depend only on its name. So all nodes that know the same members have the same ring, and a ring
 * is never changed: a new list of members makes a new one, within a few milliseconds.
 *
 * Random points cannot spread keys evenly. With 100 nodes and 160 points each, the node with the most keys usually has
 * 1.2 times the mean, and 1.3 times with some names. A second probe for each key brings that down to 1.1 (Appleton and
 * O'Reilly, "Multi-Probe Consistent Hashing", 2015). `BoundedLoads` sets a limit.
 */
import { fnv1a } from '../../../harness/base/fnv.ts';

/** A node on the ring. A node with twice the weight has twice the points, and so about twice the keys. */
export interface RingNode {
  /** The name that lookups return. Its hash decides the node's points on the ring. */
  readonly name: string;
  /** The node's relative share of the keys. Default: 1. */
  readonly weight?: number;
}

/** Maps a string to an integer from 0 to 2³² − 1. */
export type Hash = (text: string) => number;

export interface RingOptions {
  /** The number of points on the ring for a node with weight 1. More points spread keys more evenly. Default: 160. */
  readonly virtualNodes?: number;
  /** The hash function for keys and node names. Default: `hash32`. */
  readonly hash?: Hash;
  /** Returns the points of a node. Default: the hashes of `name#0`, `name#1` and so on. */
  readonly pointsOf?: (name: string, count: number) => readonly number[];
  /** The number of ring positions to try for each key (multi-probe hashing). The nearest node wins. Default: 1. */
  readonly probes?: number;
}

/** One search along the ring: its starting position, and the index of the next point to try. */
interface Probe {
  readonly from: number;
  at: number;
}

/** 32-bit FNV-1a, then mixed to spread similar texts over the whole range. */
export function hash32(text: string): number {
  return mix32(fnv1a(text));
}

/** The last step of MurmurHash3. It maps each 32-bit number to another one that looks random. */
export function mix32(number: number): number {
  let mixed = Math.imul(number ^ (number >>> 16), 0x85ebca6b);
  mixed = Math.imul(mixed ^ (mixed >>> 13), 0xc2b2ae35);
  return (mixed ^ (mixed >>> 16)) >>> 0;
}

function hashedPoints(name: string, count: number, hash: Hash): number[] {
  const points: number[] = [];
  // The default hash can continue from the name's hash, which avoids building a string for each point.
  const nameHash = fnv1a(`${name}#`);
  for (let index = 0; index < count; index++)
    points.push(hash === hash32 ? mix32(fnv1a(String(index), nameHash)) : hash(`${name}#${index}`));
  return points;
}

/**
 * A consistent hash ring, which maps keys to nodes so that few keys move when a node is added or removed.
 *
 * @example
 *   const ring = new HashRing(['n1', 'n2', { name: 'n3', weight: 2 }]);
 *   ring.ownerOf('user/17'); // 'n2'
 *   ring.ownersOf('user/17', 2); // ['n2', 'n3']: the owner, and the next node for a replica
 */
export class HashRing {
  /** The node names, in a fixed order. */
  readonly nodes: readonly string[];
  /** The number of virtual nodes (points on the ring) of each node. */
  readonly virtualNodes: ReadonlyMap<string, number>;
  readonly #hash: Hash;
  readonly #probes: number;
  /** The points in ascending order, and for each the index of its node. */
  readonly #points: Uint32Array;
  readonly #owners: Uint32Array;
  /** Number of nodes that have a point. A node with a tiny weight may have none. */
  readonly #nodesWithPoints: number;

  /** Throws a RangeError if a weight is negative or not a number. */
  constructor(nodes: readonly (string | RingNode)[], options: RingOptions = {}) {
    const { virtualNodes = 160, hash = hash32, probes = 1 } = options;
    const pointsOf = options.pointsOf ?? ((name: string, count: number) => hashedPoints(name, count, hash));
    const counts = nodes.map((node): [string, number] => {
      const { name, weight = 1 } = typeof node === 'string' ? { name: node } : node;
      if (!(weight >= 0 && weight < Infinity))
        throw new RangeError(`the weight of node ${name} must be a non-negative number, got ${weight}`);
      return [name, Math.round(weight * virtualNodes)];
    });
    // The same nodes give the same ring, in whatever order they are named.
    this.virtualNodes = new Map(counts.sort(([a], [b]) => (a < b ? -1 : 1)));
    this.nodes = [...this.virtualNodes.keys()];
    this.#hash = hash;
    this.#probes = probes;
    // Packs a point and its owner into one number, because typed arrays sort much faster than objects.
    const { length } = this.nodes;
    const pairs: number[] = [];
    let nodesWithPoints = 0;
    this.nodes.forEach((name, owner) => {
      const points = pointsOf(name, this.virtualNodes.get(name) ?? 0);
      for (const point of points) pairs.push(point * length + owner);
      if (points.length > 0) nodesWithPoints++;
    });
    const sorted = new Float64Array(pairs).sort();
    this.#points = new Uint32Array(sorted.length);
    this.#owners = new Uint32Array(sorted.length);
    for (let at = 0; at < sorted.length; at++) {
      this.#points[at] = Math.floor(sorted[at] / length);
      this.#owners[at] = sorted[at] - this.#points[at] * length;
    }
    this.#nodesWithPoints = nodesWithPoints;
  }

  /** The node to which the key belongs. Throws a RangeError if the ring is empty. */
  ownerOf(key: string): string {
    const owner = this.find(key, () => true);
    if (owner === undefined)
      throw new RangeError('cannot find the owner of a key: the hash ring has no nodes');
    return owner;
  }

  /** The first `count` distinct nodes on the ring from the key's position, in order; all nodes if there are fewer. */
  ownersOf(key: string, count: number): string[] {
    const found: string[] = [];
    const wanted = Math.min(count, this.#nodesWithPoints);
    if (wanted <= 0) return found;
    this.find(key, (node) => {
      if (!found.includes(node)) found.push(node);
      return found.length === wanted;
    });
    return found;
  }

  /**
   * The first node on the ring from the key's position for which `accepts` returns true, or undefined. `accepts` may be
   * called several times for one node.
   *
   * @example ring.find('user/17', (node) => isUp(node));
   */
  find(key: string, accepts: (node: string) => boolean): string | undefined {
    const hash = this.#hash(key);
    const probes: Probe[] = [];
    for (let probe = 0; probe < this.#probes; probe++) {
      const from = probe === 0 ? hash : mix32(hash + probe);
      probes.push({ from, at: this.#firstFrom(from) });
    }
    for (let left = this.#points.length * probes.length; left > 0; left--) {
      let nearest = probes[0];
      for (const probe of probes) if (this.#distance(probe) < this.#distance(nearest)) nearest = probe;
      if (nearest.at >= this.#points.length) return undefined;
      const node = this.nodes[this.#owners[nearest.at]];
      if (accepts(node)) return node;
      nearest.at = this.wrapped(nearest.at + 1);
    }
    return undefined;
  }

  #distance({ from, at }: Probe): number {
    return at < this.#points.length ? (this.#points[at] - from) >>> 0 : Infinity;
  }

  /** Wraps around after the last point. */
  protected wrapped(index: number): number {
    return index === this.#points.length ? 0 : index;
  }

  #firstFrom(point: number): number {
    // The search is written out, because every look-up runs it, and `lowerBound` is slower.
    let low = 0;
    let high = this.#points.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#points[middle] < point) low = middle + 1;
      else high = middle;
    }
    return this.wrapped(low);
  }
}
