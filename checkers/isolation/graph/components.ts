/**
 * Finds the strongly connected components of a graph that contain a cycle (Tarjan 1972), in one pass of linear time and
 * without recursion.
 *
 * Some levels forbid only cycles of a certain form, for example without two anti-dependencies in a row. Whether an edge
 * may follow then depends on the edge before it. So a node is visited once for each state that the path can be in, and
 * the components consist of places: pairs of a node and a state.
 */
import { release } from '../columns.ts';
import { KIND_MASK, ONWARD, targetOf, type Graph } from './graph.ts';

/** Which edges may follow each other on a cycle. */
export interface Rules {
  /** For each state, a bit mask of the kinds of edges that may follow. */
  readonly allowed: readonly number[];
  /** For each kind of edge, the state after it. `ONWARD` keeps the state. */
  readonly after: readonly number[];
}

export const nodeOf = (place: number, { allowed }: Rules): number => Math.floor(place / allowed.length);

/** The place after an edge, or -1 if the edge may not follow. */
export function follow(place: number, edge: number, { allowed, after }: Rules): number {
  const states = allowed.length;
  const state = states === 1 ? 0 : place % states;
  const kind = edge & KIND_MASK;
  if (((allowed[state] >> kind) & 1) === 0) return -1;
  return states === 1 ? targetOf(edge) : targetOf(edge) * states + (kind === ONWARD ? state : after[kind]);
}

/** The value of `#low` for a place whose component is complete. */
const DONE = 0x7fffffff;

/** The places of each component that contains a cycle. */
export function cyclicComponents(graph: Graph, rules: Rules): readonly Int32Array[] {
  const size = graph.nodes * rules.allowed.length;
  const search = new ComponentSearch(graph, rules, size);
  for (let place = 0; place < size; place++) search.from(place);
  search.end();
  return search.found;
}

class ComponentSearch {
  readonly found: Int32Array[] = [];
  readonly #graph: Graph;
  readonly #rules: Rules;
  /** For each place, its number in the order of visits, from 1. `#low` is Tarjan's low link. */
  readonly #visited: Int32Array;
  readonly #low: Int32Array;
  /** The next edge of each place. */
  readonly #next: Int32Array;
  /** The stack of places whose component is incomplete. `#path` leads to the current place. */
  readonly #open: Int32Array;
  readonly #path: Int32Array;
  #openCount = 0;
  #depth = 0;
  #visits = 0;

  constructor(graph: Graph, rules: Rules, size: number) {
    this.#graph = graph;
    this.#rules = rules;
    this.#visited = new Int32Array(size);
    this.#low = new Int32Array(size);
    this.#next = new Int32Array(size);
    this.#open = new Int32Array(size);
    this.#path = new Int32Array(size);
  }

  from(start: number): void {
    if (this.#visited[start] > 0) return;
    const { starts, edges } = this.#graph;
    const states = this.#rules.allowed.length;
    const low = this.#low;
    const next = this.#next;
    this.#enter(start);
    while (this.#depth > 0) {
      const place = this.#path[this.#depth - 1];
      const node = states === 1 ? place : Math.floor(place / states);
      if (next[place] === starts[node + 1]) {
        this.#leave(place);
        continue;
      }
      const target = follow(place, edges[next[place]++], this.#rules);
      if (target === -1) continue;
      if (this.#visited[target] === 0) this.#enter(target);
      else if (low[target] < low[place]) low[place] = low[target];
    }
  }

  end(): void {
    release(this.#visited, this.#low, this.#next, this.#open, this.#path);
  }

  #enter(place: number): void {
    this.#visits += 1;
    this.#visited[place] = this.#low[place] = this.#visits;
    this.#next[place] = this.#graph.starts[nodeOf(place, this.#rules)];
    this.#open[this.#openCount++] = place;
    this.#path[this.#depth++] = place;
  }

  #leave(place: number): void {
    this.#depth -= 1;
    const reached = this.#low[place];
    if (this.#depth > 0) {
      const parent = this.#path[this.#depth - 1];
      if (reached < this.#low[parent]) this.#low[parent] = reached;
    }
    if (reached !== this.#visited[place]) return;
    // The place is the root of a component, which consists of all open places from it on.
    const end = this.#openCount;
    do this.#low[this.#open[--this.#openCount]] = DONE;
    while (this.#open[this.#openCount] !== place);
    if (end - this.#openCount > 1) this.found.push(this.#open.slice(this.#openCount, end));
  }
}
