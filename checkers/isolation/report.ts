/** Collects the anomalies of a history, groups those of one kind, and explains the first of each. */
import { getOrInsert } from '../../harness/base/collections.ts';
import { classifyCycle, type CycleName } from './anomalies.ts';
import type { Cycle, Dependency } from './graph/cycles.ts';
import type { Evidence } from './decide.ts';
import type { DependencyEvidence, Explainer, Naming, TransactionEvidence } from './explain.ts';
import { EXAMPLES_MAX, type FindingKind } from './findings.ts';
import { CONCLUDED, isOrder, SESSION } from './graph/graph.ts';
import { LEVELS, weakerThan, type KnownOrder, type Level } from './levels.ts';
import { ORDER, type Refutation } from './version-orders/problem.ts';
import type { Conclusion } from './visibility/conclusions.ts';

/** An anomaly of one kind, and how often it was found. */
export interface Anomaly {
  /** The name that Jepsen's checker Elle uses, such as `G1a`, `G-single-item` or `lost-update`. */
  readonly name: string;
  /** The weakest isolation levels that forbid this anomaly. */
  readonly excludes: readonly Level[];
  /** How often the checker found this anomaly. */
  readonly count: number;
  /** Some of the occurrences, each with its transactions. */
  readonly examples: readonly AnomalyExample[];
}

export interface AnomalyExample {
  /** What happened, in full sentences. The transactions are called T1, T2 and so on. */
  readonly explanation: string;
  /** The transactions that the explanation mentions. */
  readonly transactions: readonly TransactionEvidence[];
  /** The dependencies that form the cycle, in order. Empty if the anomaly is not a cycle. */
  readonly cycle: readonly DependencyEvidence[];
}

/** An isolation level that the history violates, with an anomaly as evidence. */
export interface Violation {
  /** The level that the history violates. */
  readonly level: Level;
  /** The anomaly's name. It is `no-version-order` if every possible order of the writes gives a forbidden cycle. */
  readonly anomaly: string;
  /** One occurrence of the anomaly, with its transactions. */
  readonly example: AnomalyExample;
}

type GrowingAnomaly = Anomaly & { count: number; readonly examples: AnomalyExample[] };

export class AnomalyReport {
  readonly #explainer: Explainer;
  readonly #asked: KnownOrder;
  readonly #anomalies = new Map<string, GrowingAnomaly>();

  constructor(explainer: Explainer, asked: KnownOrder) {
    this.#explainer = explainer;
    this.#asked = asked;
  }

  get anomalies(): readonly Anomaly[] {
    return [...this.#anomalies.values()];
  }

  addFindings({ name, excludes, count, examples }: FindingKind): void {
    const anomaly = this.#getOrAddAnomaly(name, excludes);
    anomaly.count += count;
    for (const { transactions, explanation, read } of examples) {
      const evidence = transactions.map((transaction, place) =>
        this.#explainer.transaction(transaction, `T${place + 1}`),
      );
      const excerpt = read && this.#explainer.quoteRead(transactions[0], read.key, read.value);
      if (excerpt !== undefined) evidence[0] = { ...evidence[0], text: excerpt };
      if (anomaly.examples.length < EXAMPLES_MAX)
        anomaly.examples.push({ explanation, transactions: evidence, cycle: [] });
    }
  }

  addCycle({ name, excludes }: CycleName, cycle: Cycle): void {
    const anomaly = this.#getOrAddAnomaly(name, excludes);
    anomaly.count += 1;
    if (anomaly.examples.length < EXAMPLES_MAX) anomaly.examples.push(this.#describeCycle(cycle));
  }

  /** Why the level does not hold: an anomaly that was added before, or else the evidence from decide.ts. */
  violation(level: Level, evidence: Evidence | undefined): Violation {
    const shown = this.anomalies.find(({ excludes }) =>
      excludes.some((excluded) => weakerThan(level).includes(excluded)),
    );
    if (shown !== undefined) return { level, anomaly: shown.name, example: shown.examples[0] };
    // The search of single-misses.ts fails a level without leaving evidence.
    if (evidence === undefined) return { level, anomaly: 'no-version-order', example: SINGLE_MISS_EXAMPLE };
    if ('conclusions' in evidence) {
      const anomaly = LEVELS[level].forbids === 'causal' ? 'causality-violation' : 'fractured-read';
      return { level, anomaly, example: this.#describeCycle(evidence.cycle, evidence.conclusions) };
    }
    if ('cycle' in evidence) {
      const hasPhantom = evidence.cycle.some((dependency) => this.#explainer.isPhantom(dependency));
      const { name } = classifyCycle(evidence.cycle, this.#orderOfEvidence(level), hasPhantom);
      return { level, anomaly: name, example: this.#describeCycle(evidence.cycle) };
    }
    return this.#describeRefutation(level, evidence);
  }

  /** The evidence against a level uses that level's order, even if the user asked for a weaker order. */
  #orderOfEvidence(level: Level): KnownOrder {
    return LEVELS[level].order === 'real-time' ? 'real-time' : this.#asked;
  }

  #describeCycle(cycle: Cycle, conclusions: readonly Conclusion[] = []): AnomalyExample {
    const names = new Names();
    const steps = mergeTimeEdges(cycle, isOrder).map((dependency) => {
      const { from, to, kind } = dependency;
      const concluded = conclusions.find(({ earlier, later }) => earlier === from && later === to);
      if (kind !== CONCLUDED || concluded === undefined)
        return this.#explainer.dependency(dependency, names.nameOf);
      return this.#explainer.conclusion(concluded, names.nameOf);
    });
    const transactions = this.#describeTransactions(names, steps);
    return { explanation: inWords(steps), transactions, cycle: steps };
  }

  #getOrAddAnomaly(name: string, excludes: readonly Level[]): GrowingAnomaly {
    const id = `${name} ${excludes.join()}`;
    return getOrInsert(this.#anomalies, id, () => ({ name, excludes, count: 0, examples: [] }));
  }

  /** The named transactions, each cut down to the steps that these dependencies concern. */
  #describeTransactions(
    names: Names,
    mentioned: readonly DependencyEvidence[],
  ): readonly TransactionEvidence[] {
    const keys = mentioned.flatMap(({ key }) => (key === undefined ? [] : [key]));
    return [...names.byTransaction].map(([transaction, name]) =>
      this.#explainer.transaction(transaction, name, keys),
    );
  }

  /** Puts a refutation into words: one cycle, or nested cases that each end in a cycle. */
  #describeRefutation(level: Level, { refutation, members, keys }: Refuted): Violation {
    const names = new Names();
    const mentioned: DependencyEvidence[] = [];
    /** The edges of a cycle, with the history's numbers for transactions and keys. */
    const translate = (cycle: RefutedCycle): RefutedCycle =>
      mergeTimeEdges(cycle, (kind) => kind === ORDER).map(({ from, to, kind, key }) => {
        const edge = { from: members[from], to: members[to], kind: kind === ORDER ? SESSION : kind };
        return key === undefined ? edge : { ...edge, key: keys[key] };
      });
    const describeSteps = (cycle: RefutedCycle): readonly DependencyEvidence[] =>
      translate(cycle).map((edge) => this.#explainer.dependency(edge, names.nameOf, edge.key));
    const describeCase = (current: Refutation, depth: number): string => {
      if ('cycle' in current) {
        const steps = describeSteps(current.cycle);
        mentioned.push(...steps);
        return inWords(steps);
      }
      if ('among' in current) {
        const among = current.among.map((member) => names.nameOf(members[member]));
        return `what ${among.join(', ')} wrote has no possible order`;
      }
      if (depth === CASE_DEPTH_MAX)
        return 'every order of the other versions also creates a dependency cycle';
      const key = this.#explainer.nameOf(keys[current.key]);
      const [first, second] = current.cases.map(({ earlier, later, refutation: why }) => {
        const before = names.nameOf(members[earlier]);
        const after = names.nameOf(members[later]);
        return `if ${before} wrote ${key} before ${after}, then ${describeCase(why, depth + 1)}`;
      });
      return `${first}. But ${second}`;
    };
    const explanation = describeCase(refutation, 0);
    const example = { explanation, transactions: this.#describeTransactions(names, mentioned), cycle: [] };
    if (!('cycle' in refutation)) return { level, anomaly: 'no-version-order', example };
    const hasPhantom = translate(refutation.cycle).some((edge) => this.#explainer.isPhantom(edge, edge.key));
    const { name } = classifyCycle(refutation.cycle, this.#orderOfEvidence(level), hasPhantom);
    return { level, anomaly: name, example: { ...example, cycle: mentioned } };
  }
}

type Refuted = Extract<Evidence, { readonly refutation: Refutation }>;
type RefutedCycle = Extract<Refutation, { readonly cycle: unknown }>['cycle'];

const SINGLE_MISS_EXAMPLE: AnomalyExample = {
  explanation:
    'in every order of the writes, some transaction misses a write of another one on which it depends',
  transactions: [],
  cycle: [],
};

/** How many levels of nested cases are put into words. */
const CASE_DEPTH_MAX = 2;

/** Names transactions T1, T2, … in the order in which the text mentions them. */
class Names {
  readonly byTransaction = new Map<number, string>();
  readonly nameOf: Naming = (transaction) => {
    return getOrInsert(this.byTransaction, transaction, () => `T${this.byTransaction.size + 1}`);
  };
}

/** Merges consecutive time edges into one, which leaves out transactions that only lie between two others in time. */
function mergeTimeEdges<Step extends Dependency>(
  cycle: readonly Step[],
  isTime: (kind: number) => boolean,
): readonly Step[] {
  const merged: Step[] = [];
  for (const step of cycle) {
    const last = merged.at(-1);
    if (last !== undefined && isTime(last.kind) && isTime(step.kind))
      merged.splice(-1, 1, { ...last, to: step.to });
    else merged.push(step);
  }
  return merged;
}

function inWords(steps: readonly DependencyEvidence[]): string {
  return steps.map(({ from, to, why }) => `${from} comes before ${to} because ${why}`).join('; ');
}
