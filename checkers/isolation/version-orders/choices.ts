/**
 * The choices of a search. A choice says which of two runs of versions (runs.ts) of one key comes first. The search
 * works like a SAT solver. A free choice is the solver's decision, and the other choices follow by unit propagation. A
 * conflict is a cycle in the polygraph (polygraph.ts). From each conflict, the search learns a clause that records
 * which choices exclude each other.
 *
 * After a conflict, the latest free choice that took part in it is undone, and all free choices after it (Nadel and
 * Ryvchin, "Chronological Backtracking", SAT 2018). A solver would usually jump back further. Here that would undo many
 * choices about unrelated transactions.
 */
import { Ints } from '../columns.ts';
import { ASSUMED, type Polygraph } from './polygraph.ts';

/** Choices of which at least one must hold. */
export interface Clause {
  /** The first two are the watched literals: the clause is visited when one of them becomes false. */
  readonly choices: number[];
  /** The clauses from which this one was derived. Empty if it comes straight from a cycle. */
  readonly sources: readonly Clause[];
  /** The transactions whose positions in the cycle are only assumed. */
  readonly assumed?: readonly number[];
}

const NONE = -1;

export class Choices {
  readonly #polygraph: Polygraph;
  /**
   * The number of each pair of runs that has come up. Its two choices are this number and the next one, so that
   * `choice ^ 1` is the opposite of a choice.
   */
  readonly #numbers = new Map<number, number>();
  /** For each choice, the run that comes first. */
  readonly #earlier = new Ints();
  /** The choices made so far, in order. `#edges` has the number of edges in the graph before each. */
  readonly #made = new Ints();
  readonly #edges = new Ints();
  /** The positions of the free choices in `#made`. The other choices follow from the free ones. */
  readonly #free: number[] = [];
  /**
   * For each choice that was made, its decision level: the latest free choice that it depends on, counted from 1.
   * Otherwise NONE.
   */
  readonly #depth = new Ints();
  readonly #reason: (Clause | undefined)[] = [];
  readonly #watching: Clause[][] = [];
  /** For each choice, the learned unit clause that forces it, if there is one. */
  readonly #certain: (Clause | undefined)[] = [];
  /** How many of the choices made have been propagated. */
  #settled = 0;
  #learned = 0;

  constructor(polygraph: Polygraph) {
    this.#polygraph = polygraph;
  }

  /** Number of choices and sources in the clauses that were learned. */
  get learned(): number {
    return this.#learned;
  }

  /** The choice that puts `run` before `later`. */
  of(run: number, later: number): number {
    const [low, high] = run < later ? [run, later] : [later, run];
    const pair = low * this.#polygraph.runs.key.length + high;
    let number = this.#numbers.get(pair);
    if (number === undefined) {
      number = this.#earlier.push(low);
      this.#earlier.push(high);
      this.#numbers.set(pair, number);
      for (const choice of [number, number + 1]) {
        this.#depth.push(NONE);
        this.#watching[choice] = [];
      }
    }
    return run < later ? number : number + 1;
  }

  earlier(choice: number): number {
    return this.#earlier.at(choice);
  }

  /** Makes a free choice. Returns the conflicting clause, if there is one. */
  choose(choice: number): Clause | undefined {
    this.#free.push(this.#made.length);
    return this.#make(choice, undefined) ?? this.#settle();
  }

  /**
   * Undoes choices until the clause no longer conflicts with them, and propagates it. Returns the next conflict, if
   * there is one. An empty clause means that there is no order at all.
   */
  learn(contradiction: Clause): Clause | undefined {
    const clause = this.#analyse(contradiction);
    if (clause.choices.length === 0) return clause;
    if (clause !== contradiction) this.#keep(clause);
    const conclusion = clause.choices.reduce((latest, choice) => {
      return this.#depth.at(choice ^ 1) > this.#depth.at(latest ^ 1) ? choice : latest;
    });
    for (const choice of this.#undo(this.#depth.at(conclusion ^ 1))) {
      const next = this.#make(choice, this.#reason[choice]);
      if (next !== undefined) return next;
    }
    return this.#make(conclusion, clause) ?? this.#settle();
  }

  #make(choice: number, reason: Clause | undefined): Clause | undefined {
    const { graph } = this.#polygraph;
    let depth = reason === undefined ? this.#free.length : 0;
    for (const other of reason?.choices ?? []) {
      if (other !== choice) depth = Math.max(depth, this.#depth.at(other ^ 1));
    }
    this.#made.push(choice);
    this.#edges.push(graph.edges);
    this.#depth.set(choice, depth);
    this.#reason[choice] = depth === 0 && reason !== undefined ? this.#alone(choice, reason) : reason;
    const opposite = this.#certain[choice ^ 1];
    if (opposite !== undefined) return opposite;
    const [run, later] = [this.earlier(choice), this.earlier(choice ^ 1)];
    return this.#polygraph.order(run, later, choice) ? undefined : this.#cycle(choice, run, later);
  }

  /** The clause that explains why this choice is impossible together with the others. */
  #cycle(choice: number, run: number, later: number): Clause {
    const { graph } = this.#polygraph;
    const isFree = (edge: number): boolean => {
      const label = graph.label(edge);
      return label < 0 ? label !== ASSUMED : this.#depth.at(label) === 0;
    };
    const cycle = this.#polygraph.cycle(run, later, choice, isFree);
    if (cycle === undefined) throw new Error('a rejected write order must create a dependency cycle');
    const chosen = new Set(cycle.map(({ label }) => label).filter((label) => label >= 0));
    const choices = [...chosen].map((wrong) => wrong ^ 1);
    const clause = { choices, sources: [], assumed: this.#polygraph.assumedIn(cycle) };
    if (choices.length === 1) this.#certain[choices[0]] = clause;
    return clause;
  }

  /** A unit clause for a choice that depends on no free choice. */
  #alone(choice: number, reason: Clause): Clause {
    if (reason.choices.length === 1) return reason;
    return { choices: [choice], sources: [reason, ...this.#reasons(reason, choice)] };
  }

  /** The reasons for the clause's other choices that are false regardless of all free choices. */
  #reasons({ choices }: Clause, except = NONE): Clause[] {
    return choices.flatMap((choice) => {
      const reason =
        choice !== except && this.#depth.at(choice ^ 1) === 0 ? this.#reason[choice ^ 1] : undefined;
      return reason ?? [];
    });
  }

  /**
   * Conflict analysis. Replaces the clause's choices by their reasons, until only one is left at the highest decision
   * level. That choice comes first in the learned clause.
   */
  #analyse(contradiction: Clause): Clause {
    const depth = contradiction.choices.reduce(
      (most, choice) => Math.max(most, this.#depth.at(choice ^ 1)),
      0,
    );
    const sources: Clause[] = [];
    const latest = new Set<number>();
    const others = new Set<number>();
    const include = (clause: Clause, except = NONE): void => {
      sources.push(clause, ...this.#reasons(clause, except));
      for (const choice of clause.choices) {
        const at = choice === except ? 0 : this.#depth.at(choice ^ 1);
        if (at > 0) (at === depth ? latest : others).add(choice);
      }
    };
    include(contradiction);
    for (let place = this.#made.length - 1; latest.size > 1; place--) {
      const choice = this.#made.at(place);
      const reason = this.#reason[choice];
      if (latest.delete(choice ^ 1) && reason !== undefined) include(reason, choice);
    }
    if (sources.length === 1) return contradiction;
    return { choices: [...latest, ...others], sources };
  }

  #keep(clause: Clause): void {
    const { choices, sources } = clause;
    this.#learned += choices.length + sources.length;
    if (choices.length === 1) this.#certain[choices[0]] = clause;
    else for (const choice of choices.slice(0, 2)) this.#watching[choice].push(clause);
  }

  /** Undoes the free choice at this decision level, and all later choices. Returns undone choices of lower levels. */
  #undo(depth: number): readonly number[] {
    const first = this.#free[depth - 1] ?? 0;
    const undone = [...this.#made.values.subarray(first)];
    const independent = undone.filter((choice) => this.#depth.at(choice) < depth);
    for (const choice of undone) this.#depth.set(choice, NONE);
    this.#polygraph.graph.truncate(this.#edges.at(first));
    this.#made.length = first;
    this.#edges.length = first;
    this.#free.length = depth - 1;
    this.#settled = first;
    return independent;
  }

  /** Unit propagation: makes the choices that the learned clauses force. */
  #settle(): Clause | undefined {
    while (this.#settled < this.#made.length) {
      const wrong = this.#made.at(this.#settled++) ^ 1;
      const watching = this.#watching[wrong];
      const clauses = watching.splice(0);
      for (const [index, clause] of clauses.entries()) {
        const contradiction = this.#look(clause, wrong);
        if (contradiction === undefined) continue;
        watching.push(...clauses.slice(index + 1));
        return contradiction;
      }
    }
    return undefined;
  }

  /**
   * Watches another choice of the clause instead of the false one. If there is none, the clause is a unit or a
   * conflict.
   */
  #look(clause: Clause, wrong: number): Clause | undefined {
    const { choices } = clause;
    if (choices[0] === wrong) [choices[0], choices[1]] = [choices[1], wrong];
    const [left] = choices;
    const isRight = this.#depth.at(left) !== NONE;
    const other = choices.findIndex((choice, index) => index > 1 && this.#depth.at(choice ^ 1) === NONE);
    if (!isRight && other !== -1) [choices[1], choices[other]] = [choices[other], wrong];
    this.#watching[choices[1]].push(clause);
    if (isRight || other !== -1) return undefined;
    return this.#depth.at(left ^ 1) === NONE ? this.#make(left, clause) : clause;
  }
}
