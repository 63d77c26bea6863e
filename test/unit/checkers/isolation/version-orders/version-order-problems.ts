/**
 * Problems for the search for version orders: from transactions in short notation, or drawn at random. A second opinion
 * decides small problems by the definitions alone: it tries all orders, and has no graph in common with the search.
 */
import assert from 'node:assert/strict';
import type {
  Dependency,
  Refutation,
  VersionOrderProblem,
} from '../../../../../checkers/isolation/version-orders/index.ts';
import { ORDER, RW, WR, WW } from '../../../../../checkers/isolation/version-orders/index.ts';
import type { Random } from '../../../../../harness/base/random.ts';

export type Forbids = VersionOrderProblem['forbids'];

export const KINDS_OF_CYCLES: readonly Forbids[] = ['all', 'separate-rw', 'prefix'];

/** A transaction that reads values and writes others. Each value is written once to its key; 0 is the initial one. */
export interface Transaction {
  /** Transactions of one session are in order. Without a session, only reads and writes order a transaction. */
  readonly session?: number;
  /** What it read before it wrote to the key itself. */
  readonly reads: readonly (readonly [key: string, value: number])[];
  /** What it wrote last to each key. */
  readonly writes: readonly (readonly [key: string, value: number])[];
}

/** One session after another, each a list of transactions such as `rx0 wy1`: reads 0 from x, writes 1 to y. */
export function sessions(...lists: readonly (readonly string[])[]): Transaction[] {
  return lists.flatMap((list, session) =>
    list.map((text) => {
      const steps = [...text.matchAll(/([rw])([a-z])(\d+)/g)].map(([, f, key, value]) => ({
        f,
        key,
        value: Number(value),
      }));
      const of = (wanted: string) =>
        steps.filter(({ f }) => f === wanted).map(({ key, value }) => [key, value] as const);
      return { session, reads: of('r'), writes: of('w') };
    }),
  );
}

/** An edge that holds in any case. */
type Edge = readonly [from: number, to: number, kind: number];

/**
 * The problem of these transactions. Further ORDER edges may lead through junctions, which have the numbers after the
 * transactions.
 */
export function problemOf(
  transactions: readonly Transaction[],
  forbids: Forbids,
  order: readonly Edge[] = [],
  likely = Int32Array.from(transactions, (_, txn) => txn),
): VersionOrderProblem {
  const edges = [...order];
  const keys = new Map<string, { writers: number[]; readers: number[][]; initial: number[] }>();
  const versions = new Map<string, number>();
  const keyOf = (name: string) => {
    const known = keys.get(name);
    if (known !== undefined) return known;
    const key = { writers: [], readers: [], initial: [] };
    keys.set(name, key);
    return key;
  };
  const latest = new Map<number, number>();
  for (const [txn, { session, writes }] of transactions.entries()) {
    for (const [name, value] of writes) {
      const key = keyOf(name);
      versions.set(`${name} ${value}`, key.writers.push(txn) - 1);
      key.readers.push([]);
    }
    if (session === undefined) continue;
    const before = latest.get(session);
    if (before !== undefined) edges.push([before, txn, ORDER]);
    latest.set(session, txn);
  }
  for (const [txn, { reads }] of transactions.entries()) {
    for (const [name, value] of reads) {
      const key = keyOf(name);
      const version = versions.get(`${name} ${value}`);
      if (version === undefined && value !== 0)
        throw new Error(`transaction ${txn} read ${value}, never written`);
      if (version !== undefined) edges.push([key.writers[version], txn, WR]);
      (version === undefined ? key.initial : key.readers[version]).push(txn);
    }
  }
  return {
    nodes: edges.reduce((most, [from, to]) => Math.max(most, from + 1, to + 1), transactions.length),
    transactions: transactions.length,
    from: Int32Array.from(edges, ([from]) => from),
    to: Int32Array.from(edges, ([, to]) => to),
    kind: Uint8Array.from(edges, ([, , kind]) => kind),
    keys: [...keys.values()].map(({ writers, readers, initial }) => ({
      writers: Int32Array.from(writers),
      readers: readers.map((txns) => Int32Array.from(txns)),
      initial: Int32Array.from(initial),
    })),
    forbids,
    likely,
  };
}

/**
 * A few transactions, as if a careless database had performed them one after another: some reads are stale, or see
 * versions to come. Some problems have junctions, and most have sessions.
 */
export function drawProblem(random: Random, forbids: Forbids): VersionOrderProblem {
  const count = 2 + random.int(6);
  const keys = ['x', 'y', 'z'].slice(0, 1 + random.int(3));
  const sessionCount = random.int(4);
  const careless = random.pick([0, 0.1, 0.3, 0.6]);
  const written = new Map(keys.map((key) => [key, [0]]));
  const drafts = Array.from({ length: count }, (_, txn) => {
    const writes = keys.filter((key) => (written.get(key)?.length ?? 0) < 5 && random.chance(0.45));
    for (const key of writes) written.get(key)?.push(txn + 1);
    return { writes, session: sessionCount === 0 ? undefined : random.int(sessionCount) };
  });
  const transactions = drafts.map(({ writes, session }, txn) => {
    const reads = keys.flatMap((key) => {
      const all = written.get(key) ?? [];
      const seen = all.filter((value) => value <= txn).at(-1) ?? 0;
      const value = random.chance(careless) ? random.pick(all) : seen;
      return random.chance(0.5) && value !== txn + 1 ? [[key, value] as const] : [];
    });
    return { session, reads, writes: writes.map((key) => [key, txn + 1] as const) };
  });
  const order: Edge[] = [];
  for (let junction = count; random.chance(0.3); junction++) {
    const middle = random.int(count);
    order.push(
      [random.int(middle + 1), junction, ORDER],
      [junction, middle + random.int(count - middle), ORDER],
    );
    if (junction > count) order.push([junction - 1, junction, ORDER]);
  }
  const sound = order.filter(([from, to]) => from !== to);
  return problemOf(
    transactions,
    forbids,
    sound,
    Int32Array.from(random.shuffle(drafts.map((_, txn) => txn))),
  );
}

/** For each transaction the set of those that it leads to, as bits. */
type Relation = readonly number[];

function relation(size: number, edges: Iterable<readonly [number, number]>): number[] {
  const sets = new Array<number>(size).fill(0);
  for (const [from, to] of edges) sets[from] |= 1 << to;
  return sets;
}

const union = (...relations: readonly Relation[]): number[] =>
  relations[0].map((_, txn) => relations.reduce((set, sets) => set | sets[txn], 0));

const compose = (a: Relation, b: Relation): number[] =>
  a.map((set) => b.reduce((reached, next, middle) => (set & (1 << middle) ? reached | next : reached), 0));

function closure(sets: Relation): number[] {
  const closed = [...sets];
  for (let middle = 0; middle < closed.length; middle++) {
    for (let txn = 0; txn < closed.length; txn++)
      if (closed[txn] & (1 << middle)) closed[txn] |= closed[middle];
  }
  return closed;
}

function* edgesOf(
  { from, to, kind }: VersionOrderProblem,
  wanted: number,
): Generator<readonly [number, number]> {
  for (const [edge, source] of from.entries()) if (kind[edge] === wanted) yield [source, to[edge]];
}

/** Whether these orders of the writers close no forbidden cycle, by the definition of each level. */
export function allows(problem: VersionOrderProblem, orders: readonly (readonly number[])[]): boolean {
  const { nodes, transactions, keys, forbids } = problem;
  assert.ok(nodes < 32, 'there are too many transactions for sets of bits');
  const writes = relation(nodes, edgesOf(problem, WW));
  const missed = relation(nodes, edgesOf(problem, RW));
  for (const [key, { writers, readers, initial }] of keys.entries()) {
    let later = 0;
    for (const writer of orders[key].toReversed()) {
      writes[writer] |= later;
      for (const reader of readers[writers.indexOf(writer)]) missed[reader] |= later & ~(1 << reader);
      later |= 1 << writer;
    }
    for (const reader of initial) missed[reader] |= later & ~(1 << reader);
  }
  // Real time may lead through junctions. Paths between transactions count, not the junctions themselves.
  const order = closure(relation(nodes, edgesOf(problem, ORDER)));
  const isTransaction = (1 << transactions) - 1;
  const seen = union(relation(nodes, edgesOf(problem, WR)), order).map((set, txn) =>
    txn < transactions ? set & isTransaction : 0,
  );
  const through = {
    all: () => union(seen, writes, missed),
    'separate-rw': () => union(seen, writes, compose(union(seen, writes), missed)),
    prefix: () => union(seen, writes, compose(seen, missed)),
  }[forbids]();
  return closure(through).every((set, txn) => (set & (1 << txn)) === 0);
}

function* permutations(items: readonly number[]): Generator<readonly number[]> {
  if (items.length === 0) yield [];
  for (const [index, item] of items.entries()) {
    for (const rest of permutations(items.toSpliced(index, 1))) yield [item, ...rest];
  }
}

/** Whether any orders of the writers close no forbidden cycle. Tries them all. */
export function isPossible(
  problem: VersionOrderProblem,
  chosen: readonly (readonly number[])[] = [],
): boolean {
  const key = problem.keys.at(chosen.length);
  if (chosen.length === problem.keys.length || key === undefined) return allows(problem, chosen);
  for (const order of permutations([...key.writers]))
    if (isPossible(problem, [...chosen, order])) return true;
  return false;
}

/** A pair of transactions: the first one's version of the key came before the second one's. */
type Assumed = readonly [key: number, earlier: number, later: number];

/** Throws if the refutation proves nothing: a cycle that is not forbidden, or cases that do not exclude each other. */
export function verify(
  problem: VersionOrderProblem,
  refutation: Refutation,
  assumed: readonly Assumed[] = [],
): void {
  if ('cycle' in refutation) return verifyCycle(problem, refutation.cycle, assumed);
  assert.ok('cases' in refutation, 'the refutation only names transactions');
  const { key, cases } = refutation;
  const [one, other] = cases;
  assert.ok(follows(problem, key, other.later, one.earlier), 'the cases leave a gap');
  assert.ok(follows(problem, key, one.later, other.earlier), 'the cases leave a gap');
  for (const { earlier, later, refutation: rest } of cases)
    verify(problem, rest, [...assumed, [key, earlier, later]]);
}

/**
 * Whether the versions of these transactions are the same, or the first one was read and replaced, and so on up to the
 * last one. At levels without lost updates, no version comes between them.
 */
function follows({ keys, forbids }: VersionOrderProblem, key: number, first: number, last: number): boolean {
  if (first === last || forbids === 'prefix') return first === last;
  const { writers, readers } = keys[key];
  const next = readers[writers.indexOf(first)].find((reader) => writers.includes(reader));
  return next !== undefined && follows({ keys, forbids } as VersionOrderProblem, key, next, last);
}

/** Whether the first one's version comes first in any case. */
function isKnownOrder(problem: VersionOrderProblem, key: number, earlier: number, later: number): boolean {
  const { writers, readers, initial } = problem.keys[key];
  if (readers[writers.indexOf(earlier)].includes(later)) return true;
  const second = initial.find((reader) => writers.includes(reader));
  return (
    second !== undefined && follows(problem, key, second, earlier) && !follows(problem, key, later, earlier)
  );
}

function verifyCycle(
  problem: VersionOrderProblem,
  cycle: readonly Dependency[],
  assumed: readonly Assumed[],
): void {
  const { forbids, keys } = problem;
  const isKnown = ({ from, to, kind }: Dependency) => {
    const reached = new Set([from]);
    for (const node of reached) {
      if (node !== from && (kind !== ORDER || node < problem.transactions)) continue;
      for (const [source, next] of edgesOf(problem, kind)) if (source === node) reached.add(next);
    }
    return reached.has(to);
  };
  const isEarlier = (key: number, a: number, b: number) =>
    isKnownOrder(problem, key, a, b) || assumed.some((pair) => pair.join() === [key, a, b].join());
  const follow = (edge: Dependency) => {
    if (edge.key === undefined) return isKnown(edge);
    const { writers, readers, initial } = keys[edge.key];
    if (edge.kind === WW) return isEarlier(edge.key, edge.from, edge.to);
    if (initial.includes(edge.from)) return writers.includes(edge.to);
    return readers.some(
      (txns, at) => txns.includes(edge.from) && isEarlier(edge.key ?? 0, writers[at], edge.to),
    );
  };
  for (const [place, edge] of cycle.entries()) {
    const next = cycle[(place + 1) % cycle.length];
    const text = `${JSON.stringify(edge)} in ${JSON.stringify(cycle)}, given ${JSON.stringify(assumed)}`;
    assert.equal(edge.to, next.from, `the cycle is violated after ${text}`);
    assert.ok(follow(edge), `no reason for ${text}`);
    const isAllowed = {
      all: false,
      'separate-rw': edge.kind === RW,
      prefix: edge.kind === RW || edge.kind === WW,
    }[forbids];
    assert.ok(next.kind !== RW || !isAllowed, `the cycle is allowed because of ${text}`);
  }
}
