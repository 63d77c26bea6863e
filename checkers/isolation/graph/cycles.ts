/**
 * Finds short cycles, as evidence. A breadth-first search from an edge gives the shortest cycle through it. It starts
 * from the edges that define the kind of cycle, such as its only anti-dependency.
 */
import { follow, nodeOf, type Rules } from './components.ts';
import { sequence, Ints } from '../columns.ts';
import { edgeOf, kindOf, ONWARD, targetOf, type Graph } from './graph.ts';

/** An edge between two transactions, with the junctions between them left out. */
export interface Dependency {
  readonly from: number;
  readonly to: number;
  readonly kind: number;
}

export type Cycle = readonly Dependency[];

export interface CyclicPart extends Graph {
  /** For each node, its number in the whole graph. */
  readonly original: Int32Array;
  readonly component: Int32Array;
  /** Original nodes from this number on are junctions. */
  readonly transactions: number;
}

const NONE = -1;

/** Cycles are searched for in rounds. Each round finds only cycles with fewer nodes than its limit. */
const CYCLE_LENGTH_LIMITS = [3, 4, 6, 10, 20, Infinity];
/** The most edges that one round may follow. The last round has no limit of its own. */
const ROUND_WORK_MAX = 2e6;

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
  for (let newNode = 0; newNode < original.length; newNode++) renamed[original[newNode]] = newNode;
  const starts = new Int32Array(original.length + 1);
  const edges = new Ints();
  for (let newNode = 0; newNode < original.length; newNode++) {
    const oldNode = original[newNode];
    for (let at = graph.starts[oldNode]; at < graph.starts[oldNode + 1]; at++) {
      const to = renamed[targetOf(graph.edges[at])];
      if (to === NONE || component[to] !== component[newNode]) continue;
      edges.push(edgeOf(to, kindOf(graph.edges[at])));
    }
    starts[newNode + 1] = edges.length;
  }
  return { nodes: original.length, starts, edges: edges.values, original, component, transactions };
}

/** The whole graph, for histories in which a cycle may be hidden anywhere. */
export function wholePart(graph: Graph, transactions: number): CyclicPart {
  const original = sequence(graph.nodes);
  return { ...graph, original, component: new Int32Array(graph.nodes), transactions };
}

/** A reusable search for cycles, with one limit on the work of all its uses. */
export class CycleSearch {
  readonly #part: CyclicPart;
  /** For each place, the last search that reached it, and the place and kind of edge that it came by. */
  readonly #reached: Int32Array;
  readonly #previous: Int32Array;
  readonly #edgeKind: Int32Array;
  readonly #queue: Int32Array;
  #searches = 0;
  /** Number of edges that may still be followed. */
  #workLeft: number;

  constructor(part: CyclicPart, work: number) {
    this.#part = part;
    // Rules have at most two states.
    const size = 2 * part.nodes;
    this.#reached = new Int32Array(size);
    this.#previous = new Int32Array(size);
    this.#edgeKind = new Int32Array(size);
    this.#queue = new Int32Array(size);
    this.#workLeft = work;
  }

  /** Whether the work reached its limit, so that a cycle may have been missed. */
  get isExhausted(): boolean {
    return this.#workLeft <= 0;
  }

  /**
   * A short cycle in a component that was found by `rules`. It begins with an edge of the kind `firstKind`, and its
   * other edges follow `restRules`. Undefined if there is none, or if the work reached its limit.
   */
  findIn(component: Int32Array, rules: Rules, firstKind: number, restRules = rules): Cycle | undefined {
    // Most components have a cycle of a few transactions. Looking for these everywhere first costs little.
    for (const limit of CYCLE_LENGTH_LIMITS) {
      const workLeftAtEnd = limit === Infinity ? 0 : this.#workLeft - ROUND_WORK_MAX;
      for (const { node, edge } of this.#edgesOfKind(component, rules, firstKind)) {
        const cycle = this.through(node, edge, restRules, limit);
        if (cycle !== undefined) return cycle;
        if (this.#workLeft <= workLeftAtEnd) break;
      }
    }
    return undefined;
  }

  /** The edges of this kind that the rules allow from the component's places. */
  *#edgesOfKind(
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
    // A place is `node * states + state`. Most rules have one state, and this hot loop then skips the divisions.
    const states = rules.allowed.length;
    const kind = kindOf(edge);
    const search = ++this.#searches;
    let end = 0;
    const enter = (place: number, from: number, edgeKind: number): void => {
      if (this.#reached[place] === search) return;
      this.#reached[place] = search;
      this.#previous[place] = from;
      this.#edgeKind[place] = edgeKind;
      this.#queue[end++] = place;
    };
    enter(targetOf(edge) * states + (states === 1 ? 0 : rules.after[kind]), NONE, kind);
    let depth = 1;
    let levelEnd = end;
    for (let next = 0; next < end && this.#workLeft > 0; next++) {
      if (next === levelEnd) {
        depth++;
        levelEnd = end;
      }
      if (depth >= limit) return undefined;
      const place = this.#queue[next];
      const state = states === 1 ? 0 : place % states;
      const current = states === 1 ? place : Math.floor(place / states);
      const allowed = rules.allowed[state];
      if (current === node) {
        // The path is back at its start. It is a cycle if the first edge may follow the last one.
        const canClose = states === 1 || ((allowed >> kind) & 1) === 1;
        if (canClose) return this.#traceCycle(node, place, states);
        continue;
      }
      this.#workLeft -= starts[current + 1] - starts[current];
      for (let at = starts[current]; at < starts[current + 1]; at++) {
        const edgeKind = kindOf(edges[at]);
        if (((allowed >> edgeKind) & 1) === 0) continue;
        const nextState = states === 1 || edgeKind === ONWARD ? state : rules.after[edgeKind];
        enter(targetOf(edges[at]) * states + nextState, place, edgeKind);
      }
    }
    return undefined;
  }

  /** Follows the path back from where it closed, and leaves out the junctions. */
  #traceCycle(node: number, last: number, states: number): Cycle {
    const { original, transactions } = this.#part;
    const steps: { node: number; kind: number }[] = [];
    for (let place = last; place !== NONE; place = this.#previous[place]) {
      steps.push({ node: Math.floor(place / states), kind: this.#edgeKind[place] });
    }
    const cycle: Dependency[] = [];
    let from = original[node];
    // A path through junctions has the kind of its first edge.
    let dependencyKind = ONWARD;
    for (const { node: next, kind } of steps.reverse()) {
      if (dependencyKind === ONWARD) dependencyKind = kind;
      if (original[next] >= transactions) continue;
      cycle.push({ from, to: original[next], kind: dependencyKind });
      from = original[next];
      dependencyKind = ONWARD;
    }
    return cycle;
  }
}
