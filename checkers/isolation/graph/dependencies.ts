/**
 * Builds the graph of dependencies from the versions of the keys and from the order of the transactions. The number of
 * edges is linear in the number of steps.
 */
import { addAssumed, type VersionPair } from './assumptions.ts';
import type { Footprints } from './footprints.ts';
import { GraphBuilder, ONWARD, REAL_TIME, RW, SESSION, WR, WW, WW_UNSURE, type Graph } from './graph.ts';
import { NEVER, type Transactions } from '../versions/transactions.ts';
import { NO_WRITER, type Versions } from '../versions/versions.ts';

const NONE = -1;

/** Builds the graph. `isTimed` is true if the history tells which transactions returned before others were invoked. */
export function dependencies(
  transactions: Transactions,
  footprints: Footprints,
  assumed: readonly VersionPair[],
  isTimed: boolean,
): Graph {
  const { reader, writer } = footprints.versions;
  // A read has up to two edges, and a transaction up to three for its session and real time.
  const expected = 2 * reader.length + writer.length + 3 * transactions.length;
  const graph = new GraphBuilder(transactions.length, expected);
  addVersions(graph, transactions, footprints.versions);
  addAssumed(graph, footprints, assumed);
  addSessions(graph, transactions);
  if (isTimed) addRealTime(graph, transactions);
  return graph.end();
}

/**
 * The graph of registers for the weak levels, which forbid no cycle for its anti-dependencies alone. It leaves these
 * out, because each reader of an initial value has one to every writer of that key.
 */
export function readsFrom(transactions: Transactions, { reads }: Footprints, isTimed: boolean): Graph {
  const { starts, source } = reads;
  const graph = new GraphBuilder(transactions.length, source.length + 4 * transactions.length);
  for (let reader = 0, read = 0; reader < transactions.length; reader++) {
    for (; read < starts[reader + 1]; read++)
      if (source[read] !== NO_WRITER) graph.add(source[read], reader, WR);
  }
  addSessions(graph, transactions);
  if (isTimed) addRealTime(graph, transactions);
  return graph.end();
}

function addVersions(graph: GraphBuilder, transactions: Transactions, versions: Versions): void {
  const { keys, first, ordered, writer } = versions;
  /** For each ordered version, the writer of the latest version up to it, and the first writer after it. */
  const latestWriter = new Int32Array(writer.length).fill(NO_WRITER);
  const nextWriter = new Int32Array(writer.length).fill(NO_WRITER);
  for (let key = 0; key < keys; key++) {
    const order = new WriteOrder(graph, transactions);
    for (let version = first[key]; version < ordered[key]; version++) {
      if (writer[version] !== NO_WRITER) order.add([writer[version]]);
      latestWriter[version] = order.latest;
    }
    for (let version = ordered[key] - 2; version >= first[key]; version--) {
      nextWriter[version] = writer[version + 1] === NO_WRITER ? nextWriter[version + 1] : writer[version + 1];
    }
    const unordered = [...writer.subarray(ordered[key], first[key + 1])].filter((id) => id !== NO_WRITER);
    if (unordered.length > 0) order.add(unordered);
    addReads(graph, versions, key, { latestWriter, nextWriter, unordered });
  }
}

/** Adds the edges between the writers of a key, one after another. */
class WriteOrder {
  readonly #graph: GraphBuilder;
  readonly #transactions: Transactions;
  latest = NO_WRITER;
  /** The latest writer that certainly committed. */
  #committed = NO_WRITER;

  constructor(graph: GraphBuilder, transactions: Transactions) {
    this.#graph = graph;
    this.#transactions = transactions;
  }

  /** Adds the next writer, or all later writers if their order is unknown. */
  add(writers: readonly number[]): void {
    const { returned } = this.#transactions;
    // A crashed writer may have aborted, so its edge is unsure, and the last committed writer needs an edge too.
    const isSure = this.latest === this.#committed;
    if (this.latest !== NO_WRITER) this.#graph.addAll([this.latest], writers, isSure ? WW : WW_UNSURE);
    if (!isSure && this.#committed !== NO_WRITER) this.#graph.addAll([this.#committed], writers, WW);
    this.latest = writers[0];
    if (returned.at(this.latest) !== NEVER) this.#committed = this.latest;
  }
}

interface KeyWriters {
  readonly latestWriter: Int32Array;
  readonly nextWriter: Int32Array;
  /** The writers of versions whose order is unknown. */
  readonly unordered: readonly number[];
}

function addReads(
  graph: GraphBuilder,
  { ordered, writer, firstRead, reader, seen }: Versions,
  key: number,
  { latestWriter, nextWriter, unordered }: KeyWriters,
): void {
  // Readers of the last ordered version precede all unordered writers.
  const lastOrderedReaders: number[] = [];
  const unorderedReaders = new Map<number, number[]>();
  for (let read = firstRead[key]; read < firstRead[key + 1]; read++) {
    const transaction = reader[read];
    const version = seen[read];
    const isOrdered = version < ordered[key];
    const source = isOrdered ? latestWriter[version] : writer[version];
    if (source !== NO_WRITER) graph.add(source, transaction, WR);
    if (isOrdered && nextWriter[version] !== NO_WRITER) graph.add(transaction, nextWriter[version], RW);
    else if (unordered.length > 0) {
      const readers = isOrdered ? lastOrderedReaders : unorderedReaders.getOrInsert(version, []);
      // A transaction may read a version several times, one after another.
      if (readers.at(-1) !== transaction) readers.push(transaction);
    }
  }
  graph.addAll(lastOrderedReaders, unordered, RW);
  if (unorderedReaders.size > 0) addReplacements(graph, new Set(unordered), unorderedReaders);
}

/** A transaction that read a version and wrote the key replaced that version, so it comes after all its readers. */
function addReplacements(
  graph: GraphBuilder,
  writers: ReadonlySet<number>,
  readers: ReadonlyMap<number, readonly number[]>,
): void {
  for (const transactions of readers.values()) {
    const replacing = transactions.filter((transaction) => writers.has(transaction));
    if (replacing.length > 0) graph.addAll(transactions, replacing, RW);
  }
}

/** Each process performs one transaction after another. It may go on after one whose outcome is unknown. */
function addSessions(graph: GraphBuilder, transactions: Transactions): void {
  const latest = new Map<number, number>();
  for (let transaction = 0; transaction < transactions.length; transaction++) {
    if (!transactions.tookEffect(transaction)) continue;
    const process = transactions.process.at(transaction);
    const earlier = latest.get(process);
    if (earlier !== undefined) graph.add(earlier, transaction, SESSION);
    if (transactions.returned.at(transaction) !== NEVER) latest.set(process, transaction);
  }
}

/**
 * Adds the real-time edges. All transactions that return between two invocations lead to one junction. That junction
 * leads to the transactions that are invoked next, and to the next junction. Where equal times leave out an edge
 * within a process, the edge of its session remains.
 */
function addRealTime(graph: GraphBuilder, transactions: Transactions): void {
  let junction = NONE;
  let returned: number[] = [];
  for (const event of indexEvents(transactions)) {
    if (event === NO_EVENT) continue;
    if (isReturn(event)) {
      returned.push(transactionOf(event));
      continue;
    }
    const invoked = transactionOf(event);
    const began = transactions.began(invoked);
    // With a coarse clock, a return can come first in the history without being earlier in time. It then waits for the
    // next junction.
    if (returned.length > 0 && transactions.returned.at(returned[0]) < began) {
      const next = graph.addJunction();
      if (junction !== NONE) graph.add(junction, next, ONWARD);
      const tied: number[] = [];
      for (const transaction of returned) {
        if (transactions.returned.at(transaction) < began) graph.add(transaction, next, REAL_TIME);
        else tied.push(transaction);
      }
      junction = next;
      returned = tied;
    }
    if (junction !== NONE) graph.add(junction, invoked, ONWARD);
  }
}

/** An event is one integer, so that a history needs no objects: positive for an invocation, negative for a return. */
const NO_EVENT = 0;
const invocationOf = (transaction: number): number => transaction + 1;
const returnOf = (transaction: number): number => -(transaction + 1);
const isReturn = (event: number): boolean => event < 0;
const transactionOf = (event: number): number => Math.abs(event) - 1;

/** The event at each index of the history. */
function indexEvents(transactions: Transactions): Int32Array {
  const { invoked, returned, length } = transactions;
  let last = 0;
  for (const column of [invoked, returned]) {
    for (let transaction = 0; transaction < length; transaction++) {
      const index = column.at(transaction);
      if (index > last && index !== NEVER) last = index;
    }
  }
  const events = new Int32Array(last + 1);
  for (let transaction = 0; transaction < length; transaction++) {
    if (!transactions.tookEffect(transaction)) continue;
    events[invoked.at(transaction)] = invocationOf(transaction);
    if (returned.at(transaction) !== NEVER) events[returned.at(transaction)] = returnOf(transaction);
  }
  return events;
}
