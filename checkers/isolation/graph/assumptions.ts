/**
 * Orders of versions that follow from what the user knows about the system. Reads of registers do not tell in which
 * order the values were written. But if each key is linearizable, for example, then the value that a transaction reads
 * is at least as new as every value that was read or written before the transaction began.
 *
 * The assumptions give pairs of versions, the earlier one first. If these contradict each other, that is an anomaly of
 * its own (`cyclic-versions`), and the contradicting pairs are left out.
 */
import { addTo } from '../../../harness/base/collections.ts';
import { show } from '../../../harness/history/words.ts';
import { cyclicComponents } from './components.ts';
import type { Footprints } from './footprints.ts';
import { GraphBuilder, RW, WW } from './graph.ts';
import { nameOfKey } from '../versions/read-findings.ts';
import { rulesOf } from './rules.ts';
import { NEVER, type Transactions } from '../versions/transactions.ts';
import { NO_WRITER } from '../versions/versions.ts';

/** What the user knows about the order of a register's values. */
export interface Assumptions {
  /** True if a transaction that reads a key and then writes that key always replaces the value that it read. */
  readonly writesFollowReads?: boolean;
  /** True if each key is sequentially consistent, so that no process reads an older value after a newer value. */
  readonly sequentialKeys?: boolean;
  /** True if each key is linearizable, so that no transaction misses a version that was complete before it began. */
  readonly linearizableKeys?: boolean;
  /** The order in which some or all transactions took effect, such as `[1, 3, 2]`. 1 is the first to be invoked. */
  readonly transactionOrder?: readonly number[];
}

/** The most versions that the explanation of a contradiction names. */
const SHOWN_MAX = 8;

export type VersionPair = readonly [earlier: number, later: number];

/**
 * The first and the last version of a key that a transaction read or wrote. Only an external read counts: one that is
 * the transaction's first step on the key. A read after its own write may show a version that came later.
 */
interface KeyAccess {
  readonly transaction: number;
  readonly first: number;
  readonly last: number;
}

/** The pairs of versions whose order follows from the assumptions. Adds contradictions to the findings. */
export function findAssumedOrder(
  transactions: Transactions,
  footprints: Footprints,
  assumptions: Assumptions,
): readonly VersionPair[] {
  const pairs = assumedPairs(transactions, footprints, assumptions);
  return pairs.length === 0 ? pairs : reportAndDropContradictions(transactions, footprints, pairs);
}

export function addAssumed(
  graph: GraphBuilder,
  { versions }: Footprints,
  pairs: readonly VersionPair[],
): void {
  if (pairs.length === 0) return;
  const readers = new Map<number, number[]>();
  for (const [read, version] of versions.seen.entries()) addTo(readers, version, versions.reader[read]);
  for (const [earlier, later] of pairs) {
    const from = versions.writer[earlier];
    const to = versions.writer[later];
    if (to === NO_WRITER) continue;
    if (from !== NO_WRITER) graph.add(from, to, WW);
    graph.addAll(readers.get(earlier) ?? [], [to], RW);
  }
}

function assumedPairs(
  transactions: Transactions,
  footprints: Footprints,
  { writesFollowReads, sequentialKeys, linearizableKeys, transactionOrder }: Assumptions,
): readonly VersionPair[] {
  const pairs: VersionPair[] = [];
  const add = (earlier: number, later: number): void => {
    if (earlier !== later) pairs.push([earlier, later]);
  };
  const hasAssumption =
    [writesFollowReads, sequentialKeys, linearizableKeys].includes(true) || transactionOrder !== undefined;
  if (!hasAssumption) return pairs;
  const ranks = new Map(transactionOrder?.map((number, rank) => [number - 1, rank]));
  for (const accesses of listAccessesByKey(transactions, footprints)) {
    if (writesFollowReads === true) for (const { first, last } of accesses) add(first, last);
    if (sequentialKeys === true) addSessions(transactions, accesses, add);
    if (linearizableKeys === true) addRealTime(transactions, accesses, add);
    // `transactionOrder` orders the versions that the listed transactions wrote.
    const rankOf = ({ transaction }: KeyAccess): number => ranks.get(transaction) as number;
    const writes = accesses.filter(
      ({ transaction, last }) => footprints.versions.writer[last] === transaction,
    );
    const listed = writes
      .filter(({ transaction }) => ranks.has(transaction))
      .sort((a, b) => rankOf(a) - rankOf(b));
    for (let at = 1; at < listed.length; at++) add(listed[at - 1].last, listed[at].last);
    // The initial version precedes all others.
    const initial = footprints.versions.first[footprints.keyOf[accesses[0].first]];
    for (const { first } of accesses) add(initial, first);
  }
  return pairs;
}

/** For each key, the transactions that read or wrote it, in order of invocation. */
function listAccessesByKey(
  transactions: Transactions,
  footprints: Footprints,
): Iterable<readonly KeyAccess[]> {
  const byKey = new Map<number, KeyAccess[]>();
  const { seen, readStep } = footprints.versions;
  for (let transaction = 0; transaction < transactions.length; transaction++) {
    const accessByKey = new Map<number, KeyAccess>();
    const firstSteps = firstStepsOf(transactions, transaction);
    for (const read of footprints.readsOf(transaction)) {
      const version = seen[read];
      const key = footprints.keyOf[version];
      // A predicate read does not count as a step on the keys that it sees.
      const isExternal = readStep[read] <= (firstSteps.get(key) ?? Infinity);
      if (isExternal && !accessByKey.has(key))
        accessByKey.set(key, { transaction, first: version, last: version });
    }
    for (const version of footprints.writesOf(transaction)) {
      const key = footprints.keyOf[version];
      accessByKey.set(key, { transaction, first: accessByKey.get(key)?.first ?? version, last: version });
    }
    for (const [key, access] of accessByKey) addTo(byKey, key, access);
  }
  return byKey.values();
}

/** The transaction's first step on each key. */
function firstStepsOf({ firstStep, endStep, steps }: Transactions, transaction: number): Map<number, number> {
  const first = new Map<number, number>();
  for (let step = endStep.at(transaction) - 1; step >= firstStep.at(transaction); step--) {
    first.set(steps.key.at(step), step);
  }
  return first;
}

type AddPair = (earlier: number, later: number) => void;

function addSessions(transactions: Transactions, accesses: readonly KeyAccess[], add: AddPair): void {
  const latest = new Map<number, number>();
  for (const { transaction, first, last } of accesses) {
    const process = transactions.process.at(transaction);
    const before = latest.get(process);
    if (before !== undefined) add(before, first);
    latest.set(process, last);
  }
}

/**
 * Orders versions by real time. Each transaction needs pairs only with the latest ones that had returned before it
 * began. The pairs with earlier transactions follow by transitivity.
 */
function addRealTime(transactions: Transactions, accesses: readonly KeyAccess[], add: AddPair): void {
  const { process, returned } = transactions;
  /** The accesses that have returned, without those that precede another one of them. */
  let frontier: KeyAccess[] = [];
  const open: KeyAccess[] = [];
  for (const access of accesses) {
    const now = transactions.began(access.transaction);
    const justReturned = open.filter(({ transaction }) => returned.at(transaction) < now);
    for (const finished of justReturned) {
      open.splice(open.indexOf(finished), 1);
      const began = transactions.began(finished.transaction);
      frontier = frontier.filter(({ transaction }) => returned.at(transaction) >= began);
    }
    frontier = [...frontier, ...justReturned];
    for (const { last } of frontier) add(last, access.first);
    // With a coarse clock, the process's previous transaction may still count as open.
    const sameProcess = open.findLast(
      ({ transaction }) => process.at(transaction) === process.at(access.transaction),
    );
    if (sameProcess !== undefined) add(sameProcess.last, access.first);
    if (returned.at(access.transaction) !== NEVER) open.push(access);
  }
}

function reportAndDropContradictions(
  { findings, keys }: Transactions,
  { versions, keyOf }: Footprints,
  pairs: readonly VersionPair[],
): readonly VersionPair[] {
  const builder = new GraphBuilder(versions.writer.length);
  for (const [earlier, later] of pairs) builder.add(earlier, later, WW);
  const contradictory = new Set<number>();
  for (const component of cyclicComponents(builder.end(), rulesOf('writes', 'none'))) {
    for (const version of component) contradictory.add(version);
    const writers = [...component]
      .map((version) => versions.writer[version])
      .filter((writer) => writer !== NO_WRITER);
    findings.add('cyclic-versions', ['read-uncommitted'], writers.slice(0, SHOWN_MAX), () => {
      const values = [...component.subarray(0, SHOWN_MAX)].map((version) => show(versions.valueOf(version)));
      const name = nameOfKey(keys.at(keyOf[component[0]]));
      return `in the assumed order, each of the values ${values.join(', ')} of ${name} came before the others`;
    });
  }
  return pairs.filter(([earlier, later]) => !contradictory.has(earlier) || !contradictory.has(later));
}
