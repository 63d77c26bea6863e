/** A graph of ordering constraints, each with its reason. If no order exists, a short cycle is the evidence. */

export interface Constraint<Reason> {
  readonly before: number;
  readonly after: number;
  readonly reason: Reason;
}

export interface CycleOptions<Reason> {
  /** Whether constraints with this reason may be part of the cycle. Default: all may. */
  readonly counts?: (reason: Reason) => boolean;
  /** Whether constraints with this reason are obvious, and add nothing to a cycle's length. Default: none are. */
  readonly free?: (reason: Reason) => boolean;
}

const NONE = -1;
/** How many nodes of the first cycle are tried as the start of a shorter cycle. */
const CYCLES_COMPARED = 32;

/** Nodes are numbered from 0. */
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
    const inDegree = new Int32Array(this.#outgoing.length);
    for (const constraints of this.#outgoing) {
      for (const { after, reason } of constraints) {
        if (counts(reason)) inDegree[after]++;
      }
    }
    const order: number[] = [];
    for (const [node, count] of inDegree.entries()) if (count === 0) order.push(node);
    for (const node of order) {
      for (const { after, reason } of this.outgoing(node)) {
        if (!counts(reason)) continue;
        if (--inDegree[after] === 0) order.push(after);
      }
    }
    return order;
  }

  /** A short cycle, though not always the shortest. Undefined if there is none. */
  cycle({ counts = () => true, free = () => false }: CycleOptions<Reason> = {}):
    | readonly Constraint<Reason>[]
    | undefined {
    const order = this.order(counts);
    if (order.length === this.#outgoing.length) return undefined;
    const placed = new Uint8Array(this.#outgoing.length);
    for (const node of order) placed[node] = 1;
    const isUsable = ({ after, reason }: Constraint<Reason>): boolean =>
      placed[after] === 0 && counts(reason);
    const lengthOf = (cycle: readonly Constraint<Reason>[]): number =>
      cycle.filter(({ reason }) => !free(reason)).length;
    let shortest = this.#shortestCycle(this.#findNodeOnCycle(placed, isUsable), isUsable, free);
    const starts = shortest.filter(({ reason }) => !free(reason)).slice(0, CYCLES_COMPARED);
    for (const { before } of starts) {
      const other = this.#shortestCycle(before, isUsable, free);
      if (lengthOf(other) < lengthOf(shortest)) shortest = other;
    }
    return shortest;
  }

  /** Every unplaced node has an unplaced predecessor, so following predecessors leads into a cycle. */
  #findNodeOnCycle(placed: Uint8Array, isUsable: (constraint: Constraint<Reason>) => boolean): number {
    const before = new Int32Array(placed.length).fill(NONE);
    for (const [node, constraints] of this.#outgoing.entries()) {
      if (placed[node] === 1) continue;
      for (const constraint of constraints) if (isUsable(constraint)) before[constraint.after] = node;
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
    isUsable: (constraint: Constraint<Reason>) => boolean,
    free: (reason: Reason) => boolean,
  ): readonly Constraint<Reason>[] {
    const reachedBy = new Map<number, Constraint<Reason>>();
    let level = this.outgoing(start).filter(isUsable);
    while (level.length > 0) {
      const next: Constraint<Reason>[] = [];
      for (const constraint of level) {
        const { after } = constraint;
        if (reachedBy.has(after)) continue;
        reachedBy.set(after, constraint);
        if (after === start) return traceCycle(start, reachedBy);
        for (const further of this.outgoing(after)) {
          if (!isUsable(further)) continue;
          // A free constraint adds no length, so it joins the level that this loop is visiting.
          if (free(further.reason)) level.push(further);
          else next.push(further);
        }
      }
      level = next;
    }
    return [];
  }
}

function traceCycle<Reason>(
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
