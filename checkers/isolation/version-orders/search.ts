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
import { Choices, type Clause } from './choices.ts';
import type { Polygraph } from './polygraph.ts';
import { TIMED_OUT } from '../../../harness/history/time-up.ts';

/** Two runs of versions of one key. */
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
  | { readonly valid: 'unknown'; readonly why: string };

const STEPS_BETWEEN_LOOKS = 32;
/** Largest number of choices and sources in the clauses that were learned. They take about half a gigabyte. */
const LEARNED_MAX = 2 ** 25;

export class Search {
  readonly #polygraph: Polygraph;
  readonly #choices: Choices;
  /** The runs in their current order, key by key, and each run's index in this list. */
  readonly #line: Int32Array;
  readonly #slot: Int32Array;
  /** A stack of the runs that may overlap with a neighbour. */
  readonly #open: number[] = [];
  readonly #isOpen: Uint8Array;
  /** The initial place of each node. */
  readonly #guess: Int32Array;
  /** The runs that depend on the place of each node. */
  readonly #bounds: Groups;
  readonly #boundOf: Int32Array;
  #contradiction: Clause | undefined;

  constructor(polygraph: Polygraph) {
    const { runs, graph } = polygraph;
    const count = runs.key.length;
    this.#polygraph = polygraph;
    this.#choices = new Choices(polygraph);
    this.#guess = graph.place.slice();
    this.#line = new Int32Array(count);
    this.#slot = new Int32Array(count);
    this.#isOpen = new Uint8Array(count);
    const [nodes, boundOf] = [new Ints(), new Ints()];
    for (let run = 0; run < count; run++) {
      for (const node of polygraph.boundsOf(run)) {
        nodes.push(node);
        boundOf.push(run);
      }
    }
    this.#bounds = groupBy(nodes.values, graph.nodes);
    this.#boundOf = boundOf.values;
    this.#lineUp();
  }

  /** After the time was up, another call continues the search. */
  run(remainingMs: () => number): Outcome {
    for (let step = 1; ; step++) {
      if (step % STEPS_BETWEEN_LOOKS === 0 && remainingMs() <= 0) return { valid: 'unknown', why: TIMED_OUT };
      if (this.#choices.learned > LEARNED_MAX)
        return { valid: 'unknown', why: 'the search needs too much memory' };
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
    return this.#line.subarray(first[key], first[key + 1]);
  }

  /** Sorts the runs of each key. The earliest run of all is looked at first. */
  #lineUp(): void {
    const { runs, graph } = this.#polygraph;
    const places = Int32Array.from(runs.key, (_, run) => Math.max(0, this.#polygraph.placeOf(run)));
    const order = groupBy(places, graph.nodes).places;
    const keys = Int32Array.from(order, (run) => runs.key[run]);
    for (const [slot, index] of groupBy(keys, runs.first.length).places.entries()) {
      this.#line[slot] = order[index];
      this.#slot[order[index]] = slot;
    }
    for (const run of order.reverse()) this.#reopen(run);
  }

  #reopen(run: number): void {
    if (this.#isOpen[run] === 1) return;
    this.#isOpen[run] = 1;
    this.#open.push(run);
  }

  /** Looks for two neighbours that overlap, and chooses which one comes first. Undefined if there are none. */
  #nextChoice(): number | undefined {
    this.#followMoves();
    for (let run = this.#open.pop(); run !== undefined; run = this.#open.pop()) {
      this.#isOpen[run] = 0;
      this.#moveInLine(run);
      const slot = this.#slot[run];
      for (const left of [slot - 1, slot]) {
        const [earlier, later] = [this.#line[left], this.#line[left + 1]];
        if (!this.#areNeighbours(left) || this.#polygraph.isBefore(earlier, later)) continue;
        this.#reopen(run);
        return this.#prefer(earlier, later);
      }
    }
    return undefined;
  }

  #followMoves(): void {
    const { moved } = this.#polygraph.graph;
    const { starts, places } = this.#bounds;
    for (const node of moved.values) {
      for (let place = starts[node]; place < starts[node + 1]; place++)
        this.#reopen(this.#boundOf[places[place]]);
    }
    moved.length = 0;
  }

  /** Whether the runs in this slot and the next one have the same key, and neither has its initial version. */
  #areNeighbours(slot: number): boolean {
    const { key, first } = this.#polygraph.runs;
    return slot >= 0 && slot + 1 < key.length && key[slot] === key[slot + 1] && slot > first[key[slot]];
  }

  #moveInLine(run: number): void {
    const start = this.#slot[run];
    while (this.#isWrong(this.#slot[run] - 1)) this.#swap(this.#slot[run] - 1);
    while (this.#isWrong(this.#slot[run])) this.#swap(this.#slot[run]);
    if (this.#slot[run] !== start) this.#reopen(this.#line[start]);
  }

  #isWrong(slot: number): boolean {
    const polygraph = this.#polygraph;
    if (!this.#areNeighbours(slot)) return false;
    return polygraph.placeOf(this.#line[slot]) > polygraph.placeOf(this.#line[slot + 1]);
  }

  #swap(slot: number): void {
    const [run, next] = [this.#line[slot], this.#line[slot + 1]];
    this.#line[slot] = next;
    this.#line[slot + 1] = run;
    this.#slot[next] = slot;
    this.#slot[run] = slot + 1;
  }

  /** Chooses the order of the two runs that is closer to the first guess. */
  #prefer(run: number, next: number): number {
    const polygraph = this.#polygraph;
    const keep = polygraph.overlap(run, next, this.#guess);
    const swap = polygraph.overlap(next, run, this.#guess);
    return keep <= swap ? this.#choices.of(run, next) : this.#choices.of(next, run);
  }

  #causesOf(contradiction: Clause): Causes {
    const clauses = new Set([contradiction]);
    const choices = new Set<number>();
    const assumed = new Set<number>();
    for (const clause of clauses) {
      for (const source of clause.sources) clauses.add(source);
      for (const txn of clause.assumed ?? []) assumed.add(txn);
      if (clause.sources.length === 0) for (const choice of clause.choices) choices.add(choice & ~1);
    }
    const pairs = [...choices].map((choice): Pair => {
      return [this.#choices.earlier(choice), this.#choices.earlier(choice + 1)];
    });
    return { pairs, assumed };
  }
}
