/**
 * Proves that some pairs of runs have no possible order, in a way that people can follow: by a cycle, or by a case
 * split with a cycle at the end of each case.
 *
 * An order that is forced is a case split too: the opposite order ends at once, with a cycle of its own. The proof is
 * built in rounds. Each round finds all orders that follow from those of the rounds before, until some pair has no
 * order left. So the proof has few nested cases. Cases that are not needed are left out.
 */
import type { Case, Refutation } from './problem.ts';
import type { Polygraph } from './polygraph.ts';
import type { Pair } from './search.ts';

/** A proof that may depend on some choices. */
export interface Proof {
  readonly refutation: Refutation;
  /** The choices that its cycles need. */
  readonly needs: ReadonlySet<number>;
  /** Number of edges in its cycles. */
  readonly edges: number;
}

/** A forced order, with the proof that the opposite one is impossible. */
interface Conclusion {
  readonly choice: number;
  readonly opposite: Proof;
}

/** Largest number of edges in a proof. A reader would not follow more. */
const EDGES_MAX = 500;
/** The most searches for a cycle that one proof may make. */
const PAIR_CHECKS_MAX = 20_000;

const shorter = (best: Proof | undefined, candidate: Proof): Proof =>
  best !== undefined && best.edges <= candidate.edges ? best : candidate;

/**
 * Builds proofs from these pairs. The number of a choice is twice the index of its pair, plus one if the second run
 * comes first.
 */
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
    const proof = this.#proveFrom(this.#pairs.map((_, index) => index));
    return proof !== undefined && proof.edges <= EDGES_MAX ? proof : undefined;
  }

  #proveFrom(pairs: readonly number[]): Proof | undefined {
    const { graph } = this.#polygraph;
    const { edges } = graph;
    const known: Conclusion[] = [];
    let proof: Proof | undefined;
    let open = pairs;
    for (;;) {
      const round = this.#checkPairs(open);
      if (round === undefined) break;
      for (const found of round.proofs) proof = shorter(proof, this.#addNeededCases(found, known));
      if (proof !== undefined) break;
      if (round.conclusions.length === 0) {
        const found = this.#branch(round.open);
        proof = found && this.#addNeededCases(found, known);
        break;
      }
      // Two conclusions of one round may contradict each other. The next round finds that.
      const refused: Conclusion[] = [];
      for (const conclusion of round.conclusions) {
        const isAdded = this.#order(conclusion.choice);
        if (isAdded) known.push(conclusion);
        else refused.push(conclusion);
      }
      open = [...refused.map(({ choice }) => choice >> 1), ...round.open];
    }
    graph.truncate(edges);
    return proof;
  }

  /** Tries both orders of each pair, to find forced orders and pairs without any. Undefined if that takes too long. */
  #checkPairs(
    pairs: readonly number[],
  ): { proofs: Proof[]; conclusions: Conclusion[]; open: number[] } | undefined {
    const round = { proofs: [] as Proof[], conclusions: [] as Conclusion[], open: [] as number[] };
    for (const pair of pairs) {
      this.#pairChecks++;
      if (this.#pairChecks > PAIR_CHECKS_MAX || this.#remainingMs() <= 0) return undefined;
      const choice = 2 * pair;
      const against = this.#cycle(choice);
      const againstOpposite = this.#cycle(choice + 1);
      if (against !== undefined && againstOpposite !== undefined)
        round.proofs.push(this.#split(choice, against, againstOpposite));
      else if (against !== undefined) round.conclusions.push({ choice: choice + 1, opposite: against });
      else if (againstOpposite !== undefined) round.conclusions.push({ choice, opposite: againstOpposite });
      else round.open.push(pair);
    }
    return round;
  }

  /** Adds the cases for the conclusions that a proof needs. */
  #addNeededCases(proof: Proof, known: readonly Conclusion[]): Proof {
    return known.reduceRight((rest, { choice, opposite }) => {
      return rest.needs.has(choice) ? this.#split(choice, rest, opposite) : rest;
    }, proof);
  }

  /** Tries both orders of the first pair. */
  #branch(open: readonly number[]): Proof | undefined {
    if (open.length === 0) return undefined;
    const choice = 2 * open[0];
    const rest = open.slice(1);
    // A proof that does not need the assumed order holds without a case split.
    const against = this.#assume(choice, rest);
    if (against?.needs.has(choice) !== true) return against;
    const againstOpposite = this.#assume(choice + 1, rest);
    if (againstOpposite?.needs.has(choice + 1) !== true) return againstOpposite;
    return this.#split(choice, against, againstOpposite);
  }

  #assume(choice: number, open: readonly number[]): Proof | undefined {
    const { edges } = this.#polygraph.graph;
    this.#order(choice);
    const proof = this.#proveFrom(open);
    this.#polygraph.graph.truncate(edges);
    return proof;
  }

  #order(choice: number): boolean {
    return this.#polygraph.order(...this.#runsOf(choice), choice);
  }

  #runsOf(choice: number): Pair {
    const [run, other] = this.#pairs[choice >> 1];
    return choice % 2 === 0 ? [run, other] : [other, run];
  }

  /** The proof that a choice is impossible, if it closes a cycle. */
  #cycle(choice: number): Proof | undefined {
    const polygraph = this.#polygraph;
    const isFree = (edge: number): boolean => polygraph.isPartial(polygraph.stepOf(edge));
    const steps = polygraph.cycle(...this.#runsOf(choice), choice, isFree);
    if (steps === undefined) return undefined;
    const cycle = polygraph.dependencies(steps, (made) => this.#runsOf(made)[0]);
    const needs = new Set(steps.map(({ label }) => label).filter((label) => label >= 0));
    return { refutation: { cycle }, needs, edges: cycle.length };
  }

  /** Joins the proof that assumes a choice with the proof that assumes its opposite. */
  #split(choice: number, proof: Proof, opposite: Proof): Proof {
    const caseOf = (made: number, { refutation }: Proof): Case => {
      return { ...this.#polygraph.writersBetween(...this.#runsOf(made)), refutation };
    };
    const key = this.#polygraph.runs.key[this.#pairs[choice >> 1][0]];
    const needs = new Set([...proof.needs, ...opposite.needs]);
    needs.delete(choice);
    needs.delete(choice ^ 1);
    return {
      refutation: { key, cases: [caseOf(choice, proof), caseOf(choice ^ 1, opposite)] },
      needs,
      edges: proof.edges + opposite.edges,
    };
  }
}
