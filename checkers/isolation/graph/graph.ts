/**
 * The graph of dependencies between transactions, as columns of integers.
 *
 * Some relations are many to many: every transaction that returned comes before every one that was invoked later. To
 * keep the number of edges linear, such edges meet in junctions: auxiliary nodes that are not transactions. The edge
 * into a junction has the relation's kind, and the edge out of it is `ONWARD`.
 */
import { Ints, release, sortedBy, startsOf } from '../columns.ts';

/** One transaction wrote a version, and the other wrote a later one. */
export const WW = 0;
/** One transaction read what the other had written. */
export const WR = 1;
/** One transaction read a version, and the other wrote a later one. */
export const RW = 2;
/** The same process invoked one transaction after the other had returned. */
export const SESSION = 3;
/** One transaction had returned before the other was invoked. */
export const REAL_TIME = 4;
/** An edge out of a junction. */
export const ONWARD = 5;
/** One transaction's version must be earlier than the other's, because of what a third one read (visibility/). */
export const CONCLUDED = 6;

/**
 * Like WW, but one of the transactions has an unknown outcome. A read of its write proves that it committed, except at
 * levels that allow dirty reads.
 */
export const WW_UNSURE = 7;

/** Whether an edge of this kind tells when transactions happened, and nothing about what they did. */
export const isOrder = (kind: number): boolean => kind === SESSION || kind === REAL_TIME;

/** An edge holds its target and its kind in one integer. */
const KIND_BITS = 3;
export const KIND_MASK = (1 << KIND_BITS) - 1;

export const edgeOf = (target: number, kind: number): number => (target << KIND_BITS) | kind;
export const targetOf = (edge: number): number => edge >>> KIND_BITS;
export const kindOf = (edge: number): number => edge & KIND_MASK;

export interface Graph {
  /** Transactions first, then junctions. */
  readonly nodes: number;
  /** Where the edges of each node start, followed by the number of edges. */
  readonly starts: Int32Array;
  /** Read these with `targetOf` and `kindOf`. */
  readonly edges: Int32Array;
}

/** A copy of the graph, with a further edge from each node of `from` to the one at the same place of `to`. */
export function withEdges(graph: Graph, from: Int32Array, to: Int32Array, kind: number): Graph {
  const { nodes } = graph;
  const starts = startsOf(from, nodes);
  // `starts` first counts only the new edges. The loop adds the old counts, one node ahead of the copying.
  const edges = new Int32Array(graph.edges.length + from.length);
  const next = new Int32Array(nodes);
  for (let node = 0; node < nodes; node++) {
    let place = starts[node];
    for (let at = graph.starts[node]; at < graph.starts[node + 1]; at++) edges[place++] = graph.edges[at];
    next[node] = place;
    starts[node + 1] += graph.starts[node + 1];
  }
  for (let at = 0; at < from.length; at++) edges[next[from[at]]++] = edgeOf(to[at], kind);
  release(next);
  return { nodes, starts, edges };
}

/** Collects edges in any order. */
export class GraphBuilder {
  #nodes: number;
  readonly #from: Ints;
  readonly #edges: Ints;

  constructor(nodes: number, edges = 0) {
    this.#nodes = nodes;
    this.#from = new Ints(edges);
    this.#edges = new Ints(edges);
  }

  addJunction(): number {
    return this.#nodes++;
  }

  add(from: number, to: number, kind: number): void {
    if (from === to) return;
    this.#from.push(from);
    this.#edges.push(edgeOf(to, kind));
  }

  /** Adds an edge from each of `from` to each of `to`, but none from a transaction to itself. */
  addAll(from: readonly number[], to: readonly number[], kind: number): void {
    // Junctions pay only if direct edges would be many more.
    if (from.length * to.length <= 2 * (from.length + to.length)) {
      for (const source of from) for (const target of to) this.add(source, target, kind);
    } else this.#addThroughJunctions(from, to, kind);
  }

  /** The builder cannot be used afterwards. */
  end(): Graph {
    const nodes = this.#nodes;
    const from = this.#from.values;
    const starts = startsOf(from, nodes);
    const edges = sortedBy(from, starts, this.#edges.values);
    release(from, this.#edges.values);
    return { nodes, starts, edges };
  }

  /**
   * Connects many nodes to many targets with a linear number of edges. Each target gets two junctions: one leads to the
   * targets up to it, the other to the targets from it on. A node that is itself a target uses the junctions of its two
   * neighbours, so it gets no path to itself.
   */
  #addThroughJunctions(from: readonly number[], to: readonly number[], kind: number): void {
    const upTo = to.map(() => this.addJunction());
    const fromThere = to.map(() => this.addJunction());
    for (const [place, node] of to.entries()) {
      this.add(upTo[place], node, ONWARD);
      this.add(fromThere[place], node, ONWARD);
      if (place === 0) continue;
      this.add(upTo[place], upTo[place - 1], ONWARD);
      this.add(fromThere[place - 1], fromThere[place], ONWARD);
    }
    const places = new Map(to.map((node, place) => [node, place]));
    for (const node of from) {
      const place = places.get(node);
      if (place === undefined) {
        this.add(node, upTo[to.length - 1], kind);
        continue;
      }
      if (place > 0) this.add(node, upTo[place - 1], kind);
      if (place < to.length - 1) this.add(node, fromThere[place + 1], kind);
    }
  }
}
