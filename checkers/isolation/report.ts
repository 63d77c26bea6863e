/** Collects the anomalies of a history, groups those of one kind, and explains the first of each. */
import { getOrInsert } from '../../harness/base/collections.ts';
import { nameOf, type CycleName } from './anomalies.ts';
import type { Cycle, Dependency } from './graph/cycles.ts';
import type { Evidence } from './decide.ts';
import type { DependencyEvidence, Explainer, Naming, TransactionEvidence } from './explain.ts';
import { EXPLAINED, type FindingKind } from './findings.ts';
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
    const all = this.#kind(name, excludes);
    all.count += count;
    for (const { transactions, explanation, read } of examples) {
      const evidence = transactions.map((transaction, place) =>
        this.#explainer.transaction(transaction, `T${place + 1}`),
      );
      const excerpt = read && this.#explainer.quoteRead(transactions[0], read.key, read.value);
      if (excerpt !== undefined) evidence[0] = { ...evidence[0], text: excerpt };
      if (all.examples.length < EXPLAINED)
        all.examples.push({ explanation, transactions: evidence, cycle: [] });
    }
  }

  addCycle({ name, excludes }: CycleName, cycle: Cycle): void {
    const all = this.#kind(name, excludes);
    all.count += 1;
    if (all.examples.length < EXPLAINED) all.examples.push(this.#cycle(cycle));
  }

  /** Why the level does not hold: an anomaly that was added before, or else the evidence from decide.ts. */
  violation(level: Level, evidence: Evidence | undefined): Violation {
    const shown = this.anomalies.find(({ excludes }) =>
      excludes.some((one) => weakerThan(level).includes(one)),
    );
    if (shown !== undefined) return { level, anomaly: shown.name, example: shown.examples[0] };
    if (evidence === undefined) return { level, anomaly: 'no-version-order', example: SINGLE_MISS };
    if ('conclusions' in evidence) {
      const anomaly = LEVELS[level].forbids === 'causal' ? 'causality-violation' : 'fractured-read';
      return { level, anomaly, example: this.#cycle(evidence.cycle, evidence.conclusions) };
    }
    if ('cycle' in evidence) {
      const hasPhantom = evidence.cycle.some((dependency) => this.#explainer.isPhantom(dependency));
      const { name } = nameOf(evidence.cycle, this.#findOrder(level), hasPhantom);
      return { level, anomaly: name, example: this.#cycle(evidence.cycle) };
    }
    return this.#refuted(level, evidence);
  }

  /** The evidence against a level uses that level's order, even if the user asked for a weaker order. */
  #findOrder(level: Level): KnownOrder {
    return LEVELS[level].order === 'real-time' ? 'real-time' : this.#asked;
  }

  #cycle(cycle: Cycle, conclusions: readonly Conclusion[] = []): AnomalyExample {
    const names = new Names();
    const steps = withoutDetours(cycle, isOrder).map((dependency) => {
      const { from, to, kind } = dependency;
      const concluded = conclusions.find(({ earlier, later }) => earlier === from && later === to);
      if (kind !== CONCLUDED || concluded === undefined)
        return this.#explainer.dependency(dependency, names.of);
      return this.#explainer.conclusion(concluded, names.of);
    });
    return { explanation: inWords(steps), transactions: this.#transactions(names, steps), cycle: steps };
  }

  #kind(name: string, excludes: readonly Level[]): GrowingAnomaly {
    const id = `${name} ${excludes.join()}`;
    return getOrInsert(this.#anomalies, id, () => ({ name, excludes, count: 0, examples: [] }));
  }

  /** The named transactions, each cut down to the steps that these dependencies concern. */
  #transactions(names: Names, told: readonly DependencyEvidence[]): readonly TransactionEvidence[] {
    const keys = told.flatMap(({ key }) => (key === undefined ? [] : [key]));
    return [...names.all].map(([transaction, name]) => this.#explainer.transaction(transaction, name, keys));
  }

  #refuted(level: Level, { refutation, members, keys }: Refuted): Violation {
    const names = new Names();
    const told: DependencyEvidence[] = [];
    let hasPhantom = false;
    const steps = (cycle: RefutedCycle): readonly DependencyEvidence[] => {
      const found = withoutDetours(cycle, (kind) => kind === ORDER).map(({ from, to, kind, key }) => {
        const dependency = { from: members[from], to: members[to], kind: kind === ORDER ? SESSION : kind };
        const supposed = key === undefined ? undefined : keys[key];
        hasPhantom ||= this.#explainer.isPhantom(dependency, supposed);
        return this.#explainer.dependency(dependency, names.of, supposed);
      });
      told.push(...found);
      return found;
    };
    const inCase = (one: Refutation, depth: number): string => {
      if ('cycle' in one) return inWords(steps(one.cycle));
      const among = 'among' in one ? one.among.map((member) => names.of(members[member])) : [];
      if ('among' in one) return `what ${among.join(', ')} wrote has no possible order`;
      if (depth === CASES_DEEP) return 'every order of the other versions also creates a dependency cycle';
      const key = this.#explainer.nameOf(keys[one.key]);
      const [first, second] = one.cases.map(({ earlier, later, refutation: why }) => {
        const [before, after] = [names.of(members[earlier]), names.of(members[later])];
        return `if ${before} wrote ${key} before ${after}, then ${inCase(why, depth + 1)}`;
      });
      return `${first}. But ${second}`;
    };
    const explanation = inCase(refutation, 0);
    const isCycle = 'cycle' in refutation;
    const cycle = isCycle ? steps(refutation.cycle) : [];
    const anomaly = isCycle
      ? nameOf(refutation.cycle, this.#findOrder(level), hasPhantom).name
      : 'no-version-order';
    return { level, anomaly, example: { explanation, transactions: this.#transactions(names, told), cycle } };
  }
}

type Refuted = Extract<Evidence, { readonly refutation: Refutation }>;
type RefutedCycle = Extract<Refutation, { readonly cycle: unknown }>['cycle'];

/** The example for single-misses.ts, whose search keeps no record of the cycles that it met. */
const SINGLE_MISS: AnomalyExample = {
  explanation:
    'in every order of the writes, some transaction misses a write of another one on which it depends',
  transactions: [],
  cycle: [],
};

/** How many levels of nested cases are put into words. */
const CASES_DEEP = 2;

class Names {
  readonly all = new Map<number, string>();
  readonly of: Naming = (transaction) => {
    return getOrInsert(this.all, transaction, () => `T${this.all.size + 1}`);
  };
}

/** Merges consecutive time edges into one, which leaves out transactions that only lie between two others in time. */
function withoutDetours<Step extends Dependency>(
  cycle: readonly Step[],
  isTime: (kind: number) => boolean,
): readonly Step[] {
  const short: Step[] = [];
  for (const step of cycle) {
    const last = short.at(-1);
    if (last !== undefined && isTime(last.kind) && isTime(step.kind))
      short.splice(-1, 1, { ...last, to: step.to });
    else short.push(step);
  }
  return short;
}

function inWords(steps: readonly DependencyEvidence[]): string {
  return steps.map(({ from, to, why }) => `${from} comes before ${to} because ${why}`).join('; ');
}
