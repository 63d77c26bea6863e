/**
 * A directed graph that keeps its nodes in a topological order while edges are added and removed. An edge that fits the
 * order costs nothing. Any other edge moves only nodes between its two ends, so the order is repaired locally. An edge
 * that would close a cycle is refused. Edges are removed last in, first out, as a backtracking search needs.
 *
 * Algorithm: Pearce and Kelly, "A Dynamic Topological Sort Algorithm for Directed Acyclic Graphs" (2006).
 */
import { DeadlineHeap } from '../../common/deadline-heap.ts';
import { Ints } from '../columns.ts';

const NONE = -1;

export class OrderedGraph {
  readonly nodes: number;
  /** For each node, its place in the order. */
  readonly place: Int32Array;
  /** The nodes that changed their places since the caller last emptied this list. */
  readonly moved = new Ints();
  readonly #from = new Ints();
  readonly #to = new Ints();
  readonly #label = new Ints();
  /** Adjacency lists as linked lists: each node's latest edge, and for each edge the one added before it. */
  readonly #lastOut: Int32Array;
  readonly #lastIn: Int32Array;
  readonly #earlierOut = new Ints();
  readonly #earlierIn = new Ints();
  readonly #nodeAt: Int32Array;
  /** The number of the latest search that reached the node. */
  readonly #reached: Int32Array;
  /** For each node that the latest path search reached, the length of the path and its last edge. */
  readonly #distance: Int32Array;
  readonly #reachedBy: Int32Array;
  #searches = 0;

  constructor(nodes: number) {
    this.nodes = nodes;
    this.place = Int32Array.from({ length: nodes }, (_, node) => node);
    this.#nodeAt = this.place.slice();
    this.#lastOut = new Int32Array(nodes).fill(NONE);
    this.#lastIn = new Int32Array(nodes).fill(NONE);
    this.#reached = new Int32Array(nodes);
    this.#distance = new Int32Array(nodes);
    this.#reachedBy = new Int32Array(nodes);
  }

  /** Number of edges. They are numbered in the order in which they were added. */
  get edges(): number {
    return this.#from.length;
  }

  from(edge: number): number {
    return this.#from.at(edge);
  }

  to(edge: number): number {
    return this.#to.at(edge);
  }

  label(edge: number): number {
    return this.#label.at(edge);
  }

  /** Adds an edge without repairing the order. This is for building the graph before `sort`; later, use `insert`. */
  add(from: number, to: number, label: number): void {
    const edge = this.#from.push(from);
    this.#to.push(to);
    this.#label.push(label);
    this.#earlierOut.push(this.#lastOut[from]);
    this.#earlierIn.push(this.#lastIn[to]);
    this.#lastOut[from] = edge;
    this.#lastIn[to] = edge;
  }

  /** Removes all edges from this number on. */
  truncate(edges: number): void {
    for (let edge = this.edges - 1; edge >= edges; edge--) {
      this.#lastOut[this.from(edge)] = this.#earlierOut.at(edge);
      this.#lastIn[this.to(edge)] = this.#earlierIn.at(edge);
    }
    for (const column of [this.#from, this.#to, this.#label, this.#earlierOut, this.#earlierIn]) {
      column.length = edges;
    }
  }

  /**
   * Sorts all nodes topologically, and breaks ties by the lowest rank. Returns the number of sorted nodes. The other
   * nodes are on cycles or reachable from them, and come last.
   */
  sort(rank: Int32Array): number {
    const inDegree = new Int32Array(this.nodes);
    for (let edge = 0; edge < this.edges; edge++) inDegree[this.to(edge)]++;
    const ready = new DeadlineHeap(rank);
    for (let node = 0; node < this.nodes; node++) if (inDegree[node] === 0) ready.push(node);
    let sorted = 0;
    for (let node = ready.pop(); node !== undefined; node = ready.pop()) {
      this.#put(node, sorted++);
      for (let edge = this.#lastOut[node]; edge !== NONE; edge = this.#earlierOut.at(edge)) {
        if (--inDegree[this.to(edge)] === 0) ready.push(this.to(edge));
      }
    }
    let place = sorted;
    for (let node = 0; node < this.nodes; node++) if (inDegree[node] > 0) this.#put(node, place++);
    return sorted;
  }

  /** Adds an edge and repairs the order. Returns false, and adds nothing, if the edge would close a cycle. */
  insert(from: number, to: number, label: number): boolean {
    if (this.place[from] >= this.place[to]) {
      // The edge leads backwards. Between its ends, the nodes that lead to `from` move before those that `to` leads to.
      const later = this.#reachableFrom(to, from);
      if (later === undefined) return false;
      this.#rearrange(this.#leadingTo(from, to), later);
    }
    this.add(from, to, label);
    return true;
  }

  /**
   * The edges of a shortest path, where free edges have no length. Undefined if there is no path. The graph must be
   * sorted.
   */
  path(from: number, to: number, isFree: (edge: number) => boolean): readonly number[] | undefined {
    const search = ++this.#searches;
    const lastPlace = this.place[to];
    this.#reached[from] = search;
    this.#distance[from] = 0;
    // A 0-1 breadth-first search: a free edge adds its target to the level that is being visited.
    let level = [from];
    for (let length = 0; level.length > 0; length++) {
      const next: number[] = [];
      for (const node of level) {
        if (node === to) return this.#tracePath(from, to);
        // A node is queued again when a shorter path to it turns up, and has then been visited already.
        if (this.#distance[node] < length) continue;
        for (let edge = this.#lastOut[node]; edge !== NONE; edge = this.#earlierOut.at(edge)) {
          const after = this.to(edge);
          if (this.place[after] > lastPlace) continue;
          const free = isFree(edge);
          const distance = free ? length : length + 1;
          if (this.#reached[after] === search && this.#distance[after] <= distance) continue;
          this.#reached[after] = search;
          this.#distance[after] = distance;
          this.#reachedBy[after] = edge;
          (free ? level : next).push(after);
        }
      }
      level = next;
    }
    return undefined;
  }

  #tracePath(from: number, to: number): readonly number[] {
    const path: number[] = [];
    for (let node = to; node !== from; node = this.from(this.#reachedBy[node]))
      path.push(this.#reachedBy[node]);
    return path.reverse();
  }

  #put(node: number, place: number): void {
    this.place[node] = place;
    this.#nodeAt[place] = node;
  }

  /** The places of the nodes that `start` leads to, as far as the place of `end`. Undefined if `end` is one of them. */
  #reachableFrom(start: number, end: number): Int32Array | undefined {
    const search = ++this.#searches;
    const lastPlace = this.place[end];
    if (start === end) return undefined;
    this.#reached[start] = search;
    const found = [start];
    for (const node of found) {
      for (let edge = this.#lastOut[node]; edge !== NONE; edge = this.#earlierOut.at(edge)) {
        const after = this.to(edge);
        if (after === end) return undefined;
        if (this.#reached[after] === search || this.place[after] > lastPlace) continue;
        this.#reached[after] = search;
        found.push(after);
      }
    }
    return this.#placesOf(found);
  }

  /** The places of the nodes that lead to `end`, as far back as the place of `start`. */
  #leadingTo(end: number, start: number): Int32Array {
    const search = ++this.#searches;
    const firstPlace = this.place[start];
    this.#reached[end] = search;
    const found = [end];
    for (const node of found) {
      for (let edge = this.#lastIn[node]; edge !== NONE; edge = this.#earlierIn.at(edge)) {
        const before = this.from(edge);
        if (this.#reached[before] === search || this.place[before] < firstPlace) continue;
        this.#reached[before] = search;
        found.push(before);
      }
    }
    return this.#placesOf(found);
  }

  #placesOf(nodes: readonly number[]): Int32Array {
    return Int32Array.from(nodes, (node) => this.place[node]).sort();
  }

  /** Reorders two groups of nodes within the places that they occupy, so that all of `first` precedes `second`. */
  #rearrange(first: Int32Array, second: Int32Array): void {
    const nodes = [...first, ...second].map((place) => this.#nodeAt[place]);
    const places = new Int32Array(nodes.length);
    places.set(first);
    places.set(second, first.length);
    places.sort();
    for (const [index, node] of nodes.entries()) {
      if (this.place[node] === places[index]) continue;
      this.#put(node, places[index]);
      this.moved.push(node);
    }
  }
}
