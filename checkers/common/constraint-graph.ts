/**
 * A graph of constraints, each with its reason: one node must come before another. If the graph has a cycle, there
 * is no order, and a short cycle with its reasons is the evidence.
 */

export interface Constraint<Reason> {
  readonly before: number;
  readonly after: number;
  readonly reason: Reason;
}

export interface CycleOptions<Reason> {
  /** Whether constraints with this reason may be part of the cycle. Default: all may. */
  readonly counts?: (reason: Reason) => boolean;
  /** Whether constraints with this reason add nothing to the length of a cycle. Default: none do. */
  readonly free?: (reason: Reason) => boolean;
}

const NONE = -1;
/** How many nodes of the first cycle are tried as the start of a shorter cycle. */
const CYCLES_COMPARED = 32;

/** A directed graph. Nodes are numbered from 0. */
export class ConstraintGraph<Reason> {
  /** For each node, the constraints in which it comes first. */
  readonly #outgoing: Constraint<Reason>[][];

  constructor(size: number) {
    this.#outgoing = Array.from({ length: size }, () => []);
  }

  addNode(): number {
    return this.#outgoing.push([]) - 1;
  }

  add(before: number, after: number, reason: Reason): void {
    this.#outgoing[before].push({ before, after, reason });
  }

  outgoing(node: number): readonly Constraint<Reason>[] {
    return this.#outgoing[node];
  }

  /** A topological order of the nodes. It leaves out nodes on cycles, and nodes that a cycle leads to. */
  order(counts: (reason: Reason) => boolean = () => true): readonly number[] {
    const awaited = new Int32Array(this.#outgoing.length);
    for (const constraints of this.#outgoing) {
      for (const { after, reason } of constraints) {
        if (counts(reason)) awaited[after]++;
      }
    }
    const order: number[] = [];
    for (const [node, count] of awaited.entries()) if (count === 0) order.push(node);
    for (const node of order) {
      for (const { after, reason } of this.outgoing(node)) {
        if (!counts(reason)) continue;
        if (--awaited[after] === 0) order.push(after);
      }
    }
    return order;
  }

  /**
   * A short cycle of the constraints that `counts` accepts. Undefined if there is none. `free` marks constraints that
   * are obvious to a reader. These do not add to the length of a cycle.
   */
  cycle({ counts = () => true, free = () => false }: CycleOptions<Reason> = {}):
    | readonly Constraint<Reason>[]
    | undefined {
    const order = this.order(counts);
    if (order.length === this.#outgoing.length) return undefined;
    const placed = new Uint8Array(this.#outgoing.length);
    for (const node of order) placed[node] = 1;
    const within = ({ after, reason }: Constraint<Reason>): boolean => placed[after] === 0 && counts(reason);
    const lengthOf = (cycle: readonly Constraint<Reason>[]): number =>
      cycle.filter(({ reason }) => !free(reason)).length;
    let shortest = this.#shortestCycle(this.#onCycle(placed, within), within, free);
    const starts = shortest.filter(({ reason }) => !free(reason)).slice(0, CYCLES_COMPARED);
    for (const { before } of starts) {
      const other = this.#shortestCycle(before, within, free);
      if (lengthOf(other) < lengthOf(shortest)) shortest = other;
    }
    return shortest;
  }

  /**
   * A node on a cycle. Every node that was not placed has a predecessor that was not placed either, so going back
   * leads into a cycle.
   */
  #onCycle(placed: Uint8Array, within: (constraint: Constraint<Reason>) => boolean): number {
    const before = new Int32Array(placed.length).fill(NONE);
    for (const [node, constraints] of this.#outgoing.entries()) {
      if (placed[node] === 1) continue;
      for (const constraint of constraints) if (within(constraint)) before[constraint.after] = node;
    }
    const seen = new Uint8Array(placed.length);
    let node = placed.indexOf(0);
    while (seen[node] === 0) {
      seen[node] = 1;
      node = before[node];
    }
    return node;
  }

  /** The shortest cycle through a node, by breadth-first search. */
  #shortestCycle(
    start: number,
    within: (constraint: Constraint<Reason>) => boolean,
    free: (reason: Reason) => boolean,
  ): readonly Constraint<Reason>[] {
    const reachedBy = new Map<number, Constraint<Reason>>();
    let level = this.outgoing(start).filter(within);
    while (level.length > 0) {
      const next: Constraint<Reason>[] = [];
      for (const constraint of level) {
        const { after } = constraint;
        if (reachedBy.has(after)) continue;
        reachedBy.set(after, constraint);
        if (after === start) return wayBack(start, reachedBy);
        for (const further of this.outgoing(after)) {
          if (within(further)) (free(further.reason) ? level : next).push(further);
        }
      }
      level = next;
    }
    return [];
  }
}

function wayBack<Reason>(
  start: number,
  reachedBy: ReadonlyMap<number, Constraint<Reason>>,
): readonly Constraint<Reason>[] {
  const cycle: Constraint<Reason>[] = [];
  let constraint = reachedBy.get(start);
  while (constraint !== undefined) {
    cycle.push(constraint);
    constraint = constraint.before === start ? undefined : reachedBy.get(constraint.before);
  }
  return cycle.reverse();
}
