/**
 * Searches for an order of the versions of each key that closes no cycle.
 *
 * The search keeps one total order of all moments, the starts and ends of transactions (polygraph.ts). This order
 * begins as the likely one, and implies an order of each key's runs of versions (runs.ts). Only where two neighbouring
 * runs overlap does the search choose which one comes first, and repair the order locally (ordered-graph.ts). Once no
 * runs overlap, the order is the answer. So the work depends on the mistakes of the first guess, and not on the number
 * of pairs. Undoing choices leaves the order as it is, so most undone choices still hold and need not be made again.
 */
import { groupBy, Ints, type Groups } from '../columns.ts';
import { Choices, firstChoiceOf, pairOf, type Clause } from './choices.ts';
import type { Polygraph } from './polygraph.ts';

export type Pair = readonly [run: number, other: number];

/** Why there is no order. */
interface Causes {
  /** Pairs of which at least one has no possible order, whatever the order of the others. */
  readonly pairs: readonly Pair[];
  /** The transactions whose assumed places are part of the contradiction. */
  readonly assumed: ReadonlySet<number>;
}

export type Outcome =
  | { readonly valid: true }
  | ({ readonly valid: false } & Causes)
  | { readonly valid: 'unknown' };

const STEPS_PER_CLOCK_CHECK = 32;
/** Largest number of choices and sources in the clauses that were learned. They take about half a gigabyte. */
const LEARNED_MAX = 2 ** 25;

export class Search {
  readonly #polygraph: Polygraph;
  readonly #choices: Choices;
  /** The runs in their current order, key by key, and each run's index in this list. */
  readonly #runAt: Int32Array;
  readonly #slotOf: Int32Array;
  /** A stack of the runs that may overlap with a neighbour. */
  readonly #unchecked: number[] = [];
  readonly #isUnchecked: Uint8Array;
  readonly #initialPlace: Int32Array;
  /** The bounds of all runs (`Polygraph.boundsOf`), grouped by node, and the run of each bound. */
  readonly #bounds: Groups;
  readonly #runOfBound: Int32Array;
  #contradiction: Clause | undefined;

  constructor(polygraph: Polygraph) {
    const { runs, graph } = polygraph;
    const count = runs.key.length;
    this.#polygraph = polygraph;
    this.#choices = new Choices(polygraph);
    this.#initialPlace = graph.place.slice();
    this.#runAt = new Int32Array(count);
    this.#slotOf = new Int32Array(count);
    this.#isUnchecked = new Uint8Array(count);
    const nodes = new Ints();
    const runOfBound = new Ints();
    for (let run = 0; run < count; run++) {
      for (const node of polygraph.boundsOf(run)) {
        nodes.push(node);
        runOfBound.push(run);
      }
    }
    this.#bounds = groupBy(nodes.values, graph.nodes);
    this.#runOfBound = runOfBound.values;
    this.#sortRuns();
  }

  /** After the time was up, another call continues the search. */
  run(remainingMs: () => number): Outcome {
    for (let step = 1; ; step++) {
      if (step % STEPS_PER_CLOCK_CHECK === 0 && remainingMs() <= 0) return { valid: 'unknown' };
      if (this.#choices.learned > LEARNED_MAX) return { valid: 'unknown' };
      if (this.#contradiction === undefined) {
        const choice = this.#nextChoice();
        if (choice === undefined) return { valid: true };
        this.#contradiction = this.#choices.choose(choice);
      } else {
        this.#contradiction = this.#choices.learn(this.#contradiction);
        if (this.#contradiction?.choices.length === 0)
          return { valid: false, ...this.#causesOf(this.#contradiction) };
      }
    }
  }

  orderOf(key: number): Int32Array {
    const { first } = this.#polygraph.runs;
    return this.#runAt.subarray(first[key], first[key + 1]);
  }

  /** Sorts the runs by place and then, stably, by key. The earliest run ends up on top of the stack. */
  #sortRuns(): void {
    const { runs, graph } = this.#polygraph;
    const places = Int32Array.from(runs.key, (_, run) => Math.max(0, this.#polygraph.placeOf(run)));
    const order = groupBy(places, graph.nodes).places;
    const keys = Int32Array.from(order, (run) => runs.key[run]);
    for (const [slot, index] of groupBy(keys, runs.first.length).places.entries()) {
      this.#runAt[slot] = order[index];
      this.#slotOf[order[index]] = slot;
    }
    for (const run of order.reverse()) this.#markUnchecked(run);
  }

  #markUnchecked(run: number): void {
    if (this.#isUnchecked[run] === 1) return;
    this.#isUnchecked[run] = 1;
    this.#unchecked.push(run);
  }

  /** Looks for two neighbours that overlap, and chooses which one comes first. Undefined if there are none. */
  #nextChoice(): number | undefined {
    this.#markMovedRuns();
    for (let run = this.#unchecked.pop(); run !== undefined; run = this.#unchecked.pop()) {
      this.#isUnchecked[run] = 0;
      this.#moveToSlot(run);
      const slot = this.#slotOf[run];
      // The run may overlap with the run before it or with the run after it.
      for (const left of [slot - 1, slot]) {
        const earlier = this.#runAt[left];
        const later = this.#runAt[left + 1];
        if (!this.#areNeighbours(left) || this.#polygraph.isBefore(earlier, later)) continue;
        this.#markUnchecked(run);
        return this.#chooseOrder(earlier, later);
      }
    }
    return undefined;
  }

  #markMovedRuns(): void {
    const { moved } = this.#polygraph.graph;
    const { starts, places } = this.#bounds;
    for (const node of moved.values) {
      for (let place = starts[node]; place < starts[node + 1]; place++)
        this.#markUnchecked(this.#runOfBound[places[place]]);
    }
    moved.length = 0;
  }

  /** Whether the runs in this slot and the next one have the same key, and neither has its initial version. */
  #areNeighbours(slot: number): boolean {
    const { key, first } = this.#polygraph.runs;
    // Runs and slots are both numbered key by key, so `key` can be indexed by a slot too.
    return slot >= 0 && slot + 1 < key.length && key[slot] === key[slot + 1] && slot > first[key[slot]];
  }

  /** Moves the run to its slot, as in an insertion sort. The run that takes over its old slot is checked too. */
  #moveToSlot(run: number): void {
    const start = this.#slotOf[run];
    while (this.#isOutOfOrder(this.#slotOf[run] - 1)) this.#swap(this.#slotOf[run] - 1);
    while (this.#isOutOfOrder(this.#slotOf[run])) this.#swap(this.#slotOf[run]);
    if (this.#slotOf[run] !== start) this.#markUnchecked(this.#runAt[start]);
  }

  #isOutOfOrder(slot: number): boolean {
    const polygraph = this.#polygraph;
    if (!this.#areNeighbours(slot)) return false;
    return polygraph.placeOf(this.#runAt[slot]) > polygraph.placeOf(this.#runAt[slot + 1]);
  }

  #swap(slot: number): void {
    const run = this.#runAt[slot];
    const next = this.#runAt[slot + 1];
    this.#runAt[slot] = next;
    this.#runAt[slot + 1] = run;
    this.#slotOf[next] = slot;
    this.#slotOf[run] = slot + 1;
  }

  /** Chooses the order of the two runs that is closer to the first guess. */
  #chooseOrder(run: number, next: number): number {
    const polygraph = this.#polygraph;
    const keep = polygraph.overlap(run, next, this.#initialPlace);
    const swap = polygraph.overlap(next, run, this.#initialPlace);
    return keep <= swap ? this.#choices.ordering(run, next) : this.#choices.ordering(next, run);
  }

  #causesOf(contradiction: Clause): Causes {
    const clauses = new Set([contradiction]);
    const pairNumbers = new Set<number>();
    const assumed = new Set<number>();
    for (const clause of clauses) {
      for (const source of clause.sources) clauses.add(source);
      for (const transaction of clause.assumed ?? []) assumed.add(transaction);
      const comesFromCycle = clause.sources.length === 0;
      if (comesFromCycle) for (const choice of clause.choices) pairNumbers.add(pairOf(choice));
    }
    const pairs = [...pairNumbers].map((pair) => this.#choices.runsOf(firstChoiceOf(pair)));
    return { pairs, assumed };
  }
}
