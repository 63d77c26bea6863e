/**
 * Finds short cycles, as evidence. A breadth-first search from an edge gives the shortest cycle through it. It starts
 * from the edges that define the kind of cycle, such as its only anti-dependency.
 */
import { follow, nodeOf, type Rules } from './components.ts';
import { counting, Ints } from '../columns.ts';
import { edgeOf, kindOf, ONWARD, targetOf, type Graph } from './graph.ts';

/** An edge between two transactions, with the junctions between them left out. */
export interface Dependency {
  readonly from: number;
  readonly to: number;
  readonly kind: number;
}

export type Cycle = readonly Dependency[];

/** The part of a graph that lies on cycles. */
export interface CyclicPart extends Graph {
  /** For each node, its number in the whole graph. */
  readonly original: Int32Array;
  readonly component: Int32Array;
  /** Original nodes from this number on are junctions. */
  readonly transactions: number;
}

const NONE = -1;

/**
 * Cycles are searched for in rounds. Each round finds only cycles with fewer transactions and junctions than its limit.
 */
const LIMITS = [3, 4, 6, 10, 20, Infinity];
/** The most edges that one round may follow. The last round has no limit of its own. */
const ROUND_MAX = 2e6;

/** Keeps the nodes of these components, and the edges within each. */
export function cyclicPart(
  graph: Graph,
  components: readonly Int32Array[],
  transactions: number,
): CyclicPart {
  const original = new Int32Array(components.reduce((sum, { length }) => sum + length, 0));
  const component = new Int32Array(original.length);
  const renamed = new Int32Array(graph.nodes).fill(NONE);
  let node = 0;
  for (const [number, members] of components.entries()) {
    original.set(members, node);
    component.fill(number, node, node + members.length);
    node += members.length;
  }
  for (let name = 0; name < original.length; name++) renamed[original[name]] = name;
  const starts = new Int32Array(original.length + 1);
  const edges = new Ints();
  for (let name = 0; name < original.length; name++) {
    const old = original[name];
    for (let at = graph.starts[old]; at < graph.starts[old + 1]; at++) {
      const to = renamed[targetOf(graph.edges[at])];
      if (to === NONE || component[to] !== component[name]) continue;
      edges.push(edgeOf(to, kindOf(graph.edges[at])));
    }
    starts[name + 1] = edges.length;
  }
  return {
    nodes: original.length,
    starts,
    edges: edges.values,
    original,
    component,
    transactions,
  };
}

/** The whole graph, for histories in which a cycle may be hidden anywhere. */
export function wholePart(graph: Graph, transactions: number): CyclicPart {
  const original = counting(graph.nodes);
  return { ...graph, original, component: new Int32Array(graph.nodes), transactions };
}

/** A reusable search for cycles, with one limit on the work of all its uses. */
export class CycleSearch {
  readonly #part: CyclicPart;
  /** For each place, the last search that reached it, and the edge that this search took. */
  readonly #reached: Int32Array;
  readonly #from: Int32Array;
  readonly #by: Int32Array;
  readonly #queue: Int32Array;
  #searches = 0;
  /** Number of edges that may still be followed. */
  #left: number;

  constructor(part: CyclicPart, work: number) {
    this.#part = part;
    // Rules have at most two states.
    const size = 2 * part.nodes;
    this.#reached = new Int32Array(size);
    this.#from = new Int32Array(size);
    this.#by = new Int32Array(size);
    this.#queue = new Int32Array(size);
    this.#left = work;
  }

  /** Whether the work reached its limit, so that a cycle may have been missed. */
  get isExhausted(): boolean {
    return this.#left <= 0;
  }

  /**
   * A short cycle in a component that was found by `rules`. It begins with an edge of the kind `first`. Undefined if
   * there is none, or if the work reached its limit.
   *
   * @param rest rules for the other edges
   */
  in(component: Int32Array, rules: Rules, first: number, rest = rules): Cycle | undefined {
    // Most components have a cycle of a few transactions. Looking for these everywhere first costs little.
    for (const limit of LIMITS) {
      const end = limit === Infinity ? 0 : this.#left - ROUND_MAX;
      for (const { node, edge } of this.#edges(component, rules, first)) {
        const cycle = this.through(node, edge, rest, limit);
        if (cycle !== undefined) return cycle;
        if (this.#left <= end) break;
      }
    }
    return undefined;
  }

  /** The edges of this kind that the rules allow from the component's places. */
  *#edges(
    component: Int32Array,
    rules: Rules,
    kind: number,
  ): Generator<{ readonly node: number; readonly edge: number }, void> {
    const { starts, edges } = this.#part;
    for (const place of component) {
      const node = nodeOf(place, rules);
      for (let at = starts[node]; at < starts[node + 1]; at++) {
        if (kindOf(edges[at]) === kind && follow(place, edges[at], rules) !== NONE)
          yield { node, edge: edges[at] };
      }
    }
  }

  /**
   * The shortest cycle that begins with this edge. The rules also apply between its last and its first edge. Undefined
   * if no such cycle has fewer nodes than `limit`.
   */
  through(node: number, edge: number, rules: Rules, limit = Infinity): Cycle | undefined {
    const { starts, edges } = this.#part;
    const states = rules.allowed.length;
    const kind = kindOf(edge);
    const search = ++this.#searches;
    let end = 0;
    const enter = (place: number, from: number, by: number): void => {
      if (this.#reached[place] === search) return;
      this.#reached[place] = search;
      this.#from[place] = from;
      this.#by[place] = by;
      this.#queue[end++] = place;
    };
    enter(targetOf(edge) * states + (states === 1 ? 0 : rules.after[kind]), NONE, kind);
    let [depth, levelEnd] = [1, end];
    for (let next = 0; next < end && this.#left > 0; next++) {
      if (next === levelEnd) [depth, levelEnd] = [depth + 1, end];
      if (depth >= limit) return undefined;
      const place = this.#queue[next];
      const state = states === 1 ? 0 : place % states;
      const at = states === 1 ? place : Math.floor(place / states);
      if (at === node) {
        if (states === 1 || (rules.allowed[state] >> kind) % 2 === 1) return this.#cycle(node, place, states);
        continue;
      }
      const allowed = rules.allowed[state];
      this.#left -= starts[at + 1] - starts[at];
      for (let one = starts[at]; one < starts[at + 1]; one++) {
        const by = kindOf(edges[one]);
        if (((allowed >> by) & 1) === 0) continue;
        const after = states === 1 ? 0 : by === ONWARD ? state : rules.after[by];
        enter(targetOf(edges[one]) * states + after, place, by);
      }
    }
    return undefined;
  }

  /** Follows the path back from where it closed, and leaves out the junctions. */
  #cycle(node: number, last: number, states: number): Cycle {
    const { original, transactions } = this.#part;
    const steps: { node: number; kind: number }[] = [];
    for (let place = last; place !== NONE; place = this.#from[place]) {
      steps.push({ node: Math.floor(place / states), kind: this.#by[place] });
    }
    const cycle: Dependency[] = [];
    let from = original[node];
    let through = ONWARD;
    for (const { node: next, kind } of steps.reverse()) {
      if (through === ONWARD) through = kind;
      if (original[next] >= transactions) continue;
      cycle.push({ from, to: original[next], kind: through });
      [from, through] = [original[next], ONWARD];
    }
    return cycle;
  }
}
