/**
 * Proves that some pairs of runs have no possible order, in a way that people can follow: by a cycle, or by a case
 * split with a cycle at the end of each case.
 *
 * An order that is forced is a case split too: the opposite order ends at once, with a cycle of its own. The proof is
 * built in rounds. Each round finds all orders that follow from those of the rounds before, until some pair has no
 * order left. So the proof has few nested cases. Cases that are not needed are left out.
 */
import type { Case, Refutation } from './problem.ts';
import { firstChoiceOf, opposite, pairOf } from './choices.ts';
import { choicesIn, type Polygraph } from './polygraph.ts';
import type { Pair } from './search.ts';

export interface Proof {
  readonly refutation: Refutation;
  /** The choices that its cycles need. */
  readonly needs: ReadonlySet<number>;
  readonly edges: number;
}

/** A forced order, with the proof that the opposite one is impossible. */
interface ForcedOrder {
  readonly choice: number;
  readonly againstOpposite: Proof;
}

/** The pairs of one round, by how many of their orders are possible: none, one or both. */
interface Round {
  readonly proofs: Proof[];
  readonly forced: ForcedOrder[];
  readonly open: number[];
}

/** Largest number of edges in a proof. A reader would not follow more. */
const EDGES_MAX = 500;
/** The most searches for a cycle that one proof may make. */
const PAIR_CHECKS_MAX = 20_000;

const shorter = (best: Proof, candidate: Proof): Proof => (best.edges <= candidate.edges ? best : candidate);

/** Builds proofs from these pairs. Its methods refer to a pair by its index. */
export class Prover {
  readonly #polygraph: Polygraph;
  readonly #pairs: readonly Pair[];
  readonly #remainingMs: () => number;
  #pairChecks = 0;

  constructor(polygraph: Polygraph, pairs: readonly Pair[], remainingMs: () => number) {
    this.#polygraph = polygraph;
    this.#pairs = pairs;
    this.#remainingMs = remainingMs;
  }

  /** Undefined if there is no proof, or if it would be too long or take too long. */
  prove(): Proof | undefined {
    const proof = this.#withTemporaryEdges(() => this.#proveFrom([...this.#pairs.keys()]));
    return proof !== undefined && proof.edges <= EDGES_MAX ? proof : undefined;
  }

  /** Removes the edges that `prove` has added, once it returns. */
  #withTemporaryEdges(prove: () => Proof | undefined): Proof | undefined {
    const { graph } = this.#polygraph;
    const { edges } = graph;
    const proof = prove();
    graph.truncate(edges);
    return proof;
  }

  /** Adds forced orders to the graph, round by round, until a pair has no order left or a case split is needed. */
  #proveFrom(pairs: readonly number[]): Proof | undefined {
    const added: ForcedOrder[] = [];
    let round = this.#checkPairs(pairs);
    while (round !== undefined) {
      if (round.proofs.length > 0)
        return round.proofs.map((proof) => this.#addNeededCases(proof, added)).reduce(shorter);
      if (round.forced.length === 0) {
        const proof = this.#branch(round.open);
        return proof && this.#addNeededCases(proof, added);
      }
      // Two forced orders of one round may contradict each other. The next round finds that.
      const refusedPairs: number[] = [];
      for (const forced of round.forced) {
        const isAdded = this.#order(forced.choice);
        if (isAdded) added.push(forced);
        else refusedPairs.push(pairOf(forced.choice));
      }
      round = this.#checkPairs([...refusedPairs, ...round.open]);
    }
    return undefined;
  }

  /** Tries both orders of each pair. Undefined if that takes too long. */
  #checkPairs(pairs: readonly number[]): Round | undefined {
    const round: Round = { proofs: [], forced: [], open: [] };
    for (const pair of pairs) {
      this.#pairChecks++;
      if (this.#pairChecks > PAIR_CHECKS_MAX || this.#remainingMs() <= 0) return undefined;
      const choice = firstChoiceOf(pair);
      const against = this.#refuteByCycle(choice);
      const againstOpposite = this.#refuteByCycle(opposite(choice));
      if (against !== undefined && againstOpposite !== undefined)
        round.proofs.push(this.#split(choice, against, againstOpposite));
      else if (against !== undefined)
        round.forced.push({ choice: opposite(choice), againstOpposite: against });
      else if (againstOpposite !== undefined) round.forced.push({ choice, againstOpposite });
      else round.open.push(pair);
    }
    return round;
  }

  /** Wraps the proof in a case split for each forced order that it needs, the latest one innermost. */
  #addNeededCases(proof: Proof, forced: readonly ForcedOrder[]): Proof {
    return forced.reduceRight((inner, { choice, againstOpposite }) => {
      return inner.needs.has(choice) ? this.#split(choice, inner, againstOpposite) : inner;
    }, proof);
  }

  /** Tries both orders of the first pair. */
  #branch(open: readonly number[]): Proof | undefined {
    if (open.length === 0) return undefined;
    const choice = firstChoiceOf(open[0]);
    const rest = open.slice(1);
    // A proof that does not need the assumed order holds without a case split.
    const against = this.#assume(choice, rest);
    if (against?.needs.has(choice) !== true) return against;
    const againstOpposite = this.#assume(opposite(choice), rest);
    if (againstOpposite?.needs.has(opposite(choice)) !== true) return againstOpposite;
    return this.#split(choice, against, againstOpposite);
  }

  #assume(choice: number, open: readonly number[]): Proof | undefined {
    return this.#withTemporaryEdges(() => {
      this.#order(choice);
      return this.#proveFrom(open);
    });
  }

  #order(choice: number): boolean {
    return this.#polygraph.order(...this.#runsOf(choice), choice);
  }

  #runsOf(choice: number): Pair {
    const pair = pairOf(choice);
    const [run, other] = this.#pairs[pair];
    return choice === firstChoiceOf(pair) ? [run, other] : [other, run];
  }

  #refuteByCycle(choice: number): Proof | undefined {
    const polygraph = this.#polygraph;
    const isFree = (edge: number): boolean => polygraph.reachesNoTransaction(polygraph.edgeAt(edge));
    const steps = polygraph.cycle(...this.#runsOf(choice), choice, isFree);
    if (steps === undefined) return undefined;
    const cycle = polygraph.dependencies(steps, (made) => this.#runsOf(made)[0]);
    return { refutation: { cycle }, needs: choicesIn(steps), edges: cycle.length };
  }

  #split(choice: number, proof: Proof, againstOpposite: Proof): Proof {
    const caseOf = (made: number, { refutation }: Proof): Case => {
      return { ...this.#polygraph.writersBetween(...this.#runsOf(made)), refutation };
    };
    const key = this.#polygraph.runs.key[this.#pairs[pairOf(choice)][0]];
    const needs = new Set([...proof.needs, ...againstOpposite.needs]);
    needs.delete(choice);
    needs.delete(opposite(choice));
    return {
      refutation: { key, cases: [caseOf(choice, proof), caseOf(opposite(choice), againstOpposite)] },
      needs,
      edges: proof.edges + againstOpposite.edges,
    };
  }
}
