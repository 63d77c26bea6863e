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
import { ASSUMED, choicesIn, isChoice, type Polygraph } from './polygraph.ts';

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

/** The pair of runs with the number n has the choices 2n and 2n + 1, one for each order. */
export const firstChoiceOf = (pair: number): number => 2 * pair;
export const pairOf = (choice: number): number => choice >> 1;
export const opposite = (choice: number): number => choice ^ 1;

export class Choices {
  readonly #polygraph: Polygraph;
  /** The first choice of each pair of runs that has come up. */
  readonly #firstChoices = new Map<number, number>();
  /** For each choice, the run that comes first. */
  readonly #earlier = new Ints();
  /** The choices made so far, in order. `#edges` has the number of edges in the graph before each. */
  readonly #made = new Ints();
  readonly #edges = new Ints();
  /** The positions of the free choices in `#made`. The other choices follow from the free ones. */
  readonly #decisions: number[] = [];
  /** The decision level of each choice: the latest free choice that it depends on, from 1 on. NONE if not made. */
  readonly #level = new Ints();
  /** The clause that forced each choice. A free choice has none. */
  readonly #reason: (Clause | undefined)[] = [];
  readonly #watching: Clause[][] = [];
  /** For each choice, the learned unit clause that forces it, if there is one. */
  readonly #unitClause: (Clause | undefined)[] = [];
  #propagated = 0;
  #learned = 0;

  constructor(polygraph: Polygraph) {
    this.#polygraph = polygraph;
  }

  /** Number of choices and sources in the clauses that were learned. */
  get learned(): number {
    return this.#learned;
  }

  /** The choice that puts `run` before `later`. */
  ordering(run: number, later: number): number {
    const low = Math.min(run, later);
    const high = Math.max(run, later);
    const pair = low * this.#polygraph.runs.key.length + high;
    let lowFirst = this.#firstChoices.get(pair);
    if (lowFirst === undefined) {
      lowFirst = this.#earlier.push(low);
      this.#earlier.push(high);
      this.#firstChoices.set(pair, lowFirst);
      for (const choice of [lowFirst, opposite(lowFirst)]) {
        this.#level.push(NONE);
        this.#watching[choice] = [];
      }
    }
    return run < later ? lowFirst : opposite(lowFirst);
  }

  runsOf(choice: number): readonly [run: number, later: number] {
    return [this.#earlier.at(choice), this.#earlier.at(opposite(choice))];
  }

  /** Makes a free choice. Returns the conflicting clause, if there is one. */
  choose(choice: number): Clause | undefined {
    this.#decisions.push(this.#made.length);
    return this.#make(choice, undefined) ?? this.#propagate();
  }

  /**
   * Undoes choices until the clause no longer conflicts with them, and propagates it. Returns the next conflict, if
   * there is one. An empty clause means that there is no order at all.
   */
  learn(contradiction: Clause): Clause | undefined {
    const clause = this.#analyse(contradiction);
    if (clause.choices.length === 0) return clause;
    if (clause !== contradiction) this.#keep(clause);
    // All choices of the clause are false. After the undo, the one with the highest level is open again, so the clause
    // forces it.
    const conclusion = clause.choices.reduce((latest, choice) =>
      this.#falseLevel(choice) > this.#falseLevel(latest) ? choice : latest,
    );
    // Undone choices that do not depend on that level still hold, and are made again.
    for (const choice of this.#undo(this.#falseLevel(conclusion))) {
      const next = this.#make(choice, this.#reason[choice]);
      if (next !== undefined) return next;
    }
    return this.#make(conclusion, clause) ?? this.#propagate();
  }

  /** The decision level at which the choice became false. NONE if it is not false. */
  #falseLevel(choice: number): number {
    return this.#level.at(opposite(choice));
  }

  /** Makes a choice and adds its edges. Returns the conflicting clause, if there is one. */
  #make(choice: number, reason: Clause | undefined): Clause | undefined {
    const { graph } = this.#polygraph;
    // A forced choice has the highest level among the choices that force it.
    let level = reason === undefined ? this.#decisions.length : 0;
    for (const other of reason?.choices ?? []) {
      if (other !== choice) level = Math.max(level, this.#falseLevel(other));
    }
    this.#made.push(choice);
    this.#edges.push(graph.edges);
    this.#level.set(choice, level);
    this.#reason[choice] = level === 0 && reason !== undefined ? this.#toUnitClause(choice, reason) : reason;
    const conflict = this.#unitClause[opposite(choice)];
    if (conflict !== undefined) return conflict;
    const run = this.#earlier.at(choice);
    const later = this.#earlier.at(opposite(choice));
    return this.#polygraph.order(run, later, choice) ? undefined : this.#conflictClause(choice, run, later);
  }

  /** The clause that explains why this choice is impossible together with the others. */
  #conflictClause(choice: number, run: number, later: number): Clause {
    const { graph } = this.#polygraph;
    // Edges that always hold cost nothing, so the shortest cycle gives the shortest clause.
    const isFree = (edge: number): boolean => {
      const label = graph.label(edge);
      return isChoice(label) ? this.#level.at(label) === 0 : label !== ASSUMED;
    };
    const cycle = this.#polygraph.cycle(run, later, choice, isFree);
    if (cycle === undefined) throw new Error('a rejected write order must create a dependency cycle');
    const choices = [...choicesIn(cycle)].map(opposite);
    const clause = { choices, sources: [], assumed: this.#polygraph.assumedIn(cycle) };
    if (choices.length === 1) this.#unitClause[choices[0]] = clause;
    return clause;
  }

  /** A unit clause for a choice that depends on no free choice. */
  #toUnitClause(choice: number, reason: Clause): Clause {
    if (reason.choices.length === 1) return reason;
    return { choices: [choice], sources: [reason, ...this.#levelZeroReasons(reason, choice)] };
  }

  /** The reasons for the clause's other choices that are false regardless of all free choices. */
  #levelZeroReasons({ choices }: Clause, except = NONE): Clause[] {
    return choices
      .filter((choice) => choice !== except && this.#falseLevel(choice) === 0)
      .flatMap((choice) => this.#reason[opposite(choice)] ?? []);
  }

  /**
   * Conflict analysis. Replaces the clause's choices by their reasons, until only one is left at the highest decision
   * level. That choice comes first in the learned clause.
   */
  #analyse(contradiction: Clause): Clause {
    const conflictLevel = contradiction.choices.reduce(
      (max, choice) => Math.max(max, this.#falseLevel(choice)),
      0,
    );
    const sources: Clause[] = [];
    const atConflictLevel = new Set<number>();
    const atLowerLevels = new Set<number>();
    const include = (clause: Clause, except = NONE): void => {
      sources.push(clause, ...this.#levelZeroReasons(clause, except));
      for (const choice of clause.choices) {
        const level = choice === except ? 0 : this.#falseLevel(choice);
        if (level === 0) continue;
        if (level === conflictLevel) atConflictLevel.add(choice);
        else atLowerLevels.add(choice);
      }
    };
    include(contradiction);
    for (let place = this.#made.length - 1; atConflictLevel.size > 1; place--) {
      const choice = this.#made.at(place);
      const reason = this.#reason[choice];
      const isInClause = atConflictLevel.delete(opposite(choice));
      if (isInClause && reason !== undefined) include(reason, choice);
    }
    if (sources.length === 1) return contradiction;
    return { choices: [...atConflictLevel, ...atLowerLevels], sources };
  }

  #keep(clause: Clause): void {
    const { choices, sources } = clause;
    this.#learned += choices.length + sources.length;
    if (choices.length === 1) this.#unitClause[choices[0]] = clause;
    else for (const choice of choices.slice(0, 2)) this.#watching[choice].push(clause);
  }

  /** Undoes the free choice at this decision level, and all later choices. Returns undone choices of lower levels. */
  #undo(level: number): readonly number[] {
    const first = this.#decisions[level - 1] ?? 0;
    const undone = [...this.#made.values.subarray(first)];
    const independent = undone.filter((choice) => this.#level.at(choice) < level);
    for (const choice of undone) this.#level.set(choice, NONE);
    this.#polygraph.graph.truncate(this.#edges.at(first));
    this.#made.length = first;
    this.#edges.length = first;
    this.#decisions.length = level - 1;
    this.#propagated = first;
    return independent;
  }

  /** Unit propagation: makes the choices that the learned clauses force. */
  #propagate(): Clause | undefined {
    while (this.#propagated < this.#made.length) {
      const falsified = opposite(this.#made.at(this.#propagated++));
      const watching = this.#watching[falsified];
      const clauses = watching.splice(0);
      for (const [index, clause] of clauses.entries()) {
        const contradiction = this.#updateWatch(clause, falsified);
        if (contradiction === undefined) continue;
        watching.push(...clauses.slice(index + 1));
        return contradiction;
      }
    }
    return undefined;
  }

  /** Watches another choice instead of the false one. If there is none, the clause is a unit or a conflict. */
  #updateWatch(clause: Clause, falsified: number): Clause | undefined {
    const { choices } = clause;
    // The falsified choice goes to index 1.
    if (choices[0] === falsified) [choices[0], choices[1]] = [choices[1], falsified];
    const [otherWatched] = choices;
    const isSatisfied = this.#level.at(otherWatched) !== NONE;
    const replacement = choices.findIndex((choice, index) => index > 1 && this.#falseLevel(choice) === NONE);
    if (!isSatisfied && replacement !== -1)
      [choices[1], choices[replacement]] = [choices[replacement], falsified];
    this.#watching[choices[1]].push(clause);
    if (isSatisfied || replacement !== -1) return undefined;
    const isUnit = this.#falseLevel(otherWatched) === NONE;
    return isUnit ? this.#make(otherWatched, clause) : clause;
  }
}
