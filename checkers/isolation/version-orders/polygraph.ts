/**
 * The order of moments that a level requires: what is known of it, and what follows from an order of versions. Every
 * transaction reads at one moment, its start, and writes at another, its end. Cycles of moments correspond exactly to
 * the forbidden cycles of transactions. The edges depend on the pattern that the level forbids:
 *
 *   all           start and end are the same moment;
 *   separate-rw   wr, order and ww lead from end to start, and rw from start to end;
 *   prefix        the same, but ww leads from end to end, so writers of one key may overlap.
 *
 * This is the generalised polygraph of PolySI (Huang et al., "Efficient Black-box Checking of Snapshot Isolation in
 * Databases", VLDB 2023), with runs of versions instead of versions. All readers of a run's last version lead to one
 * more node, so that each choice between two runs adds one or two edges, however many transactions read them.
 */
import { ORDER, RW, WW, type Dependency, type VersionOrderProblem } from './problem.ts';
import { OrderedGraph } from './ordered-graph.ts';
import { INITIAL, type Runs } from './runs.ts';

/**
 * An edge's label is one integer:
 *
 * 0 and above      the number of the choice that added the edge
 * INTERNAL         an edge between the moments of one transaction, or to an auxiliary node
 * ASSUMED          an edge that only the assumed order requires
 * KNOWN - kind     a certain edge of the problem, of the kind WW, WR, RW or ORDER
 * KEYED and below  a certain edge that follows from the versions of a key (`keyedLabel`)
 */
const INTERNAL = -1;
export const ASSUMED = -2;
const KNOWN = -3;
const KEYED = KNOWN - ORDER - 1;

const NONE = -1;

export const isChoice = (label: number): boolean => label >= 0;

export function choicesIn(cycle: readonly LabelledEdge[]): ReadonlySet<number> {
  return new Set(cycle.map(({ label }) => label).filter(isChoice));
}

export interface LabelledEdge {
  readonly from: number;
  readonly to: number;
  readonly label: number;
}

/** An order of transactions that is only assumed. */
export interface Assumption {
  /** Transactions that are at least twice this far apart in the likely order are assumed to keep that order. */
  readonly slack: number;
  /** Transactions to which this does not apply. */
  readonly exempt: ReadonlySet<number>;
}

const NO_ASSUMPTION: Assumption = { slack: Infinity, exempt: new Set() };

/**
 * The nodes are, in this order: the problem's nodes, where a transaction's node is its end; the start of each
 * transaction, unless start and end are the same; one node for the readers of each run; and one for each period.
 */
export class Polygraph {
  readonly graph: OrderedGraph;
  readonly runs: Runs;
  /** For each run, the node that must precede the next run's first write: its last version's readers, or its writer. */
  readonly #exit: Int32Array;
  /** The transactions that wrote the first and the last version of each run. */
  readonly #firstWriter: Int32Array;
  readonly #lastWriter: Int32Array;
  readonly #problem: VersionOrderProblem;
  /** Number of nodes that are moments, not groups of readers. */
  readonly #moments: number;

  constructor(problem: VersionOrderProblem, runs: Runs, assumption: Assumption = NO_ASSUMPTION) {
    const { nodes, transactions, forbids } = problem;
    this.#problem = problem;
    this.runs = runs;
    const count = runs.key.length;
    this.#moments = forbids === 'all' ? nodes : nodes + transactions;
    const periods = assumption.slack === Infinity ? 0 : Math.ceil(transactions / assumption.slack) + 2;
    this.graph = new OrderedGraph(this.#moments + count + periods);
    this.#exit = new Int32Array(count);
    this.#firstWriter = new Int32Array(count);
    this.#lastWriter = new Int32Array(count);
    if (forbids !== 'all')
      for (let transaction = 0; transaction < transactions; transaction++)
        this.graph.add(nodes + transaction, transaction, INTERNAL);
    this.#addKnown();
    if (periods > 0) this.#addPeriods(assumption);
    for (let run = 0; run < count; run++) this.#addRun(run);
    for (const first of runs.first.subarray(0, -1)) this.#addInitial(first);
  }

  /** Sorts the moments in a likely order. Returns their number, without those on a cycle or reachable from one. */
  sort(): number {
    const { nodes, transactions, likely, forbids } = this.#problem;
    // A node with the rank -1 comes as early as its edges allow.
    const rank = new Int32Array(this.graph.nodes).fill(-1);
    for (let transaction = 0; transaction < transactions; transaction++) {
      rank[transaction] = likely[transaction];
      if (forbids === 'separate-rw') rank[nodes + transaction] = likely[transaction];
    }
    return this.graph.sort(rank);
  }

  placeOf(run: number): number {
    return this.graph.place[this.#firstWriter[run]];
  }

  /** By how many places `run` ends after `later` begins. */
  overlap(run: number, later: number, place: Int32Array): number {
    return place[this.#exit[run]] - place[this.#firstWriter[later]];
  }

  /** The nodes whose places decide whether the run overlaps with another one. Empty if it has the initial version. */
  boundsOf(run: number): readonly number[] {
    const first = this.#firstWriter[run];
    if (first === NONE) return [];
    const exit = this.#exit[run];
    return this.#writersMayNotOverlap
      ? [first, this.#start(first), this.#lastWriter[run], exit]
      : [first, exit];
  }

  isBefore(run: number, later: number): boolean {
    const { place } = this.graph;
    if (place[this.#exit[run]] > place[this.#firstWriter[later]]) return false;
    return (
      !this.#writersMayNotOverlap ||
      place[this.#lastWriter[run]] < place[this.#start(this.#firstWriter[later])]
    );
  }

  /** Requires one run to come before another. Returns false, and changes nothing, if this is impossible. */
  order(run: number, later: number, choice: number): boolean {
    const { edges } = this.graph;
    for (const [from, to] of this.#edgesBetween(run, later)) {
      if (this.graph.insert(from, to, choice)) continue;
      this.graph.truncate(edges);
      return false;
    }
    return true;
  }

  /** A short cycle that putting `run` before `later` would close. Free edges add nothing to its length. */
  cycle(
    run: number,
    later: number,
    choice: number,
    isFree: (edge: number) => boolean,
  ): readonly LabelledEdge[] | undefined {
    let shortest: readonly LabelledEdge[] | undefined;
    let least = Infinity;
    for (const [from, to] of this.#edgesBetween(run, later)) {
      const path = this.graph.path(to, from, isFree);
      const length = path?.filter((edge) => !isFree(edge)).length ?? Infinity;
      if (path === undefined || length >= least) continue;
      least = length;
      shortest = [{ from, to, label: choice }, ...path.map((edge) => this.edgeAt(edge))];
    }
    return shortest;
  }

  edgeAt(edge: number): LabelledEdge {
    const { graph } = this;
    return { from: graph.from(edge), to: graph.to(edge), label: graph.label(edge) };
  }

  /** Whether the edge stays within one transaction, or leads to a junction or a group of readers. */
  reachesNoTransaction({ to, label }: LabelledEdge): boolean {
    return label === INTERNAL || this.#transactionAt(to) === NONE;
  }

  /** The transactions whose places in a cycle are only assumed. */
  assumedIn(cycle: readonly LabelledEdge[]): readonly number[] {
    const assumed = cycle.filter(({ label }) => label === ASSUMED);
    // One end of such an edge is a period, which gives NONE, so the maximum is the transaction at the other end.
    return assumed.map(({ from, to }) => Math.max(this.#transactionAt(from), this.#transactionAt(to)));
  }

  /** The cycle of transactions that a cycle of moments stands for. `runOf` gives the earlier run of a choice. */
  dependencies(
    cycle: readonly LabelledEdge[],
    runOf: (choice: number) => number = () => NONE,
  ): readonly Dependency[] {
    const start = cycle.findIndex(({ from }) => this.#transactionAt(from) !== NONE);
    const steps = [...cycle.slice(start), ...cycle.slice(0, start)];
    const dependencies: Dependency[] = [];
    let from = this.#transactionAt(steps[0].from);
    for (const step of steps) {
      if (this.reachesNoTransaction(step)) continue;
      const to = this.#transactionAt(step.to);
      dependencies.push({ from, to, ...this.#decodeLabel(step, runOf) });
      from = to;
    }
    return dependencies;
  }

  /** The transactions that wrote the last version of one run and the first version of another. */
  writersBetween(run: number, later: number): { readonly earlier: number; readonly later: number } {
    return { earlier: this.#lastWriter[run], later: this.#firstWriter[later] };
  }

  /** The pairs of runs of one key that these transactions wrote or read, without the initial runs. */
  pairsNear(transactions: ReadonlySet<number>): readonly (readonly [run: number, other: number])[] {
    const { key, first, starts, versions } = this.runs;
    const isNear = (run: number): boolean => {
      const { writers } = this.#problem.keys[key[run]];
      return versions.subarray(starts[run], starts[run + 1]).some((version) => {
        if (version !== INITIAL && transactions.has(writers[version])) return true;
        return this.#readers(key[run], version).some((reader) => transactions.has(reader));
      });
    };
    const near = [...key.keys()].filter((run) => run !== first[key[run]] && isNear(run));
    return Map.groupBy(near, (run) => key[run])
      .values()
      .flatMap((runs) => runs.flatMap((run, at) => runs.slice(at + 1).map((other) => [run, other] as const)))
      .toArray();
  }

  #decodeLabel(
    { from, label }: LabelledEdge,
    runOf: (choice: number) => number,
  ): Pick<Dependency, 'kind' | 'key'> {
    if (isChoice(label)) {
      const run = runOf(label);
      return { kind: from === this.#lastWriter[run] ? WW : RW, key: this.runs.key[run] };
    }
    if (label > KEYED) return { kind: KNOWN - label };
    return parseKeyedLabel(label);
  }

  #transactionAt(node: number): number {
    const { nodes, transactions } = this.#problem;
    if (node < transactions) return node;
    return node >= nodes && node < this.#moments ? node - nodes : NONE;
  }

  get #writersMayNotOverlap(): boolean {
    return this.#problem.forbids === 'separate-rw';
  }

  #start(transaction: number): number {
    const { nodes, transactions, forbids } = this.#problem;
    return forbids === 'all' || transaction >= transactions ? transaction : nodes + transaction;
  }

  /** The edges that put `run` before `later`: from its readers (rw), and from its last writer (ww) if needed. */
  #edgesBetween(run: number, later: number): readonly (readonly [from: number, to: number])[] {
    const last = this.#lastWriter[run];
    const next = this.#firstWriter[later];
    const exit = this.#exit[run];
    // An initial version that no transaction read or replaced constrains nothing.
    if (exit === NONE) return [];
    if (!this.#writersMayNotOverlap || last === NONE) return [[exit, next]];
    const writeEdge = [last, this.#start(next)] as const;
    return exit === last ? [writeEdge] : [writeEdge, [exit, next]];
  }

  #addKnown(): void {
    const { from, to, kind, forbids } = this.#problem;
    for (let edge = 0; edge < from.length; edge++) {
      const source = kind[edge] === RW ? this.#start(from[edge]) : from[edge];
      const toEnd = kind[edge] === RW || (kind[edge] === WW && forbids === 'prefix');
      this.graph.add(source, toEnd ? to[edge] : this.#start(to[edge]), KNOWN - kind[edge]);
    }
  }

  /** Cuts the likely order into periods of `slack` places, and assumes that period n comes before period n + 2. */
  #addPeriods({ slack, exempt }: Assumption): void {
    const { transactions, likely, earliest = likely } = this.#problem;
    const first = this.#moments + this.runs.key.length;
    for (let node = first + 1; node < this.graph.nodes; node++) this.graph.add(node - 1, node, INTERNAL);
    for (let transaction = 0; transaction < transactions; transaction++) {
      if (exempt.has(transaction)) continue;
      this.graph.add(first + Math.floor(earliest[transaction] / slack), this.#start(transaction), ASSUMED);
      this.graph.add(transaction, first + Math.floor(likely[transaction] / slack) + 2, ASSUMED);
    }
  }

  /** Adds the edges within a run: all readers of a version come before the next version. */
  #addRun(run: number): void {
    const { runs } = this;
    const key = runs.key[run];
    const { writers } = this.#problem.keys[key];
    const versions = runs.versions.subarray(runs.starts[run], runs.starts[run + 1]);
    for (let index = 1; index < versions.length; index++) {
      const next = writers[versions[index]];
      for (const reader of this.#readers(key, versions[index - 1])) {
        if (reader !== next) this.graph.add(this.#start(reader), next, keyedLabel(RW, key));
      }
    }
    const last = versions[versions.length - 1];
    this.#firstWriter[run] = versions[0] === INITIAL ? NONE : writers[versions[0]];
    this.#lastWriter[run] = last === INITIAL ? NONE : writers[last];
    this.#exit[run] = this.#joinReaders(run, this.#readers(key, last), this.#lastWriter[run]);
  }

  /** Returns a node that comes after all readers of a version. Adds such a node if there are several readers. */
  #joinReaders(run: number, readers: readonly number[], writer: number): number {
    if (readers.length === 0) return writer;
    if (readers.length === 1) return this.#start(readers[0]);
    const node = this.#moments + run;
    for (const reader of readers) this.graph.add(this.#start(reader), node, INTERNAL);
    return node;
  }

  #readers(key: number, version: number): readonly number[] {
    const { initial, readers } = this.#problem.keys[key];
    return version === INITIAL ? initial : readers[version];
  }

  /** The run with the initial version comes before all others of its key. */
  #addInitial(first: number): void {
    const { key } = this.runs;
    for (let run = first + 1; run < key.length && key[run] === key[first]; run++) {
      for (const [from, to] of this.#edgesBetween(first, run)) {
        this.graph.add(from, to, keyedLabel(from === this.#lastWriter[first] ? WW : RW, key[first]));
      }
    }
  }
}

/** Each key has two labels, counted down from KEYED: one for its ww edges, and one for its rw edges. */
function keyedLabel(kind: typeof WW | typeof RW, key: number): number {
  return KEYED - 2 * key - (kind === WW ? 0 : 1);
}

function parseKeyedLabel(label: number): Pick<Dependency, 'kind' | 'key'> {
  const offset = KEYED - label;
  return { kind: offset % 2 === 0 ? WW : RW, key: Math.floor(offset / 2) };
}
