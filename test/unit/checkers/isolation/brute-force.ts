/**
 * An oracle for isolation levels. It tries the orders in which the transactions may have committed, and checks the
 * definition of a level on each. There are no graphs and no cycles, so it shares no idea with the checker that it
 * tests. It is for histories of about six transactions.
 *
 * All definitions have the form of the axioms of Biswas and Enea ("On the Complexity of Checking Transactional
 * Consistency", 2019): a read must not return a version that is older than one of a transaction in sight. The levels
 * differ in which transactions are in sight. Adya's levels have this form too. For example, a cycle with one
 * anti-dependency is a read that misses a version of a transaction on which the reader depends.
 */
import { LEVELS, levels, type KnownOrder, type Level } from '../../../../checkers/isolation/levels.ts';
import type { History } from '../../../../harness/history/operation.ts';
import { committedIn, inventsValue, isKnownBefore, type Transaction } from './committed.ts';
import * as evidence from './reads.ts';
import type { Read, Transactions } from './reads.ts';

/** A transaction that has its place in the commit order. */
interface Placed {
  readonly reads: readonly Read[];
  readonly earlier: Transactions;
  /** Those whose versions it read, and those that the known order has before it. */
  readonly met: Transactions;
  /** The earlier ones that wrote a key that it writes too. */
  readonly replaced: Transactions;
  /** For each step, the others that write what the steps before it wrote. */
  readonly rivalsBefore: readonly Transactions[];
  /** Those that the known order has before it. */
  readonly known: Transactions;
  readonly isUpdate: boolean;
}

/** The union of what is given for each transaction of a set. */
function union(set: Transactions, give: (transaction: number) => Transactions): Transactions {
  let all = 0;
  for (let transaction = 0; set >> transaction > 0; transaction++)
    if ((set >> transaction) & 1) all |= give(transaction);
  return all;
}

/** The transactions of the set, and all that committed before one of them. */
const prefix = (placed: readonly Placed[], set: Transactions): Transactions =>
  union(set, (transaction) => (1 << transaction) | placed[transaction].earlier);

/** The transactions that lead to this one, step by step. */
const past = (placed: readonly Placed[], from: number, step: (at: Placed) => Transactions): Transactions =>
  union(step(placed[from]), (transaction) => (1 << transaction) | past(placed, transaction, step));

type Sight = (placed: readonly Placed[], read: Read) => Transactions;

const nothing: Sight = () => 0;
const readBefore: Sight = (placed, { reader, at }) =>
  placed[reader].reads.reduce((set, read) => (read.at < at ? set | (1 << read.writer) : set), 0);
const met: Sight = (placed, { reader }) => placed[reader].met;
const causes: Sight = (placed, { reader }) => past(placed, reader, (at) => at.met);
const dependencies: Sight = (placed, { reader }) => past(placed, reader, (at) => at.met | at.replaced);
const consistentPrefix: Sight = (placed, { reader }) => prefix(placed, placed[reader].met);
const snapshot: Sight = (placed, { reader }) => prefix(placed, placed[reader].met | placed[reader].replaced);
const everything: Sight = (placed, { reader }) => placed[reader].earlier;
const dependenciesSoFar: Sight = (placed, read) => {
  const { earlier, rivalsBefore, known } = placed[read.reader];
  const direct = known | readBefore(placed, read) | (rivalsBefore[read.at] & earlier);
  return direct | union(direct, (reader) => dependencies(placed, { ...read, reader }));
};
/** The updates are serial. Others see what they depend on, and the updates that had to come before that. */
const updates: Sight = (placed, read) => {
  if (placed[read.reader].isUpdate) return everything(placed, read);
  const missed = (at: Placed, by: number) =>
    placed[by].isUpdate && placed[by].reads.some(({ rivals }) => (rivals >> placed.indexOf(at)) & 1);
  return past(
    placed,
    read.reader,
    (at) => at.met | at.replaced | union(at.earlier, (by) => (missed(at, by) ? 1 << by : 0)),
  );
};

interface Definition {
  /** What the reads of each transaction must be by themselves. */
  readonly reads: 'any' | 'committed' | 'withOwnWrites' | 'repeatable';
  /** The transactions that a read must not miss. */
  readonly sight: Sight;
  /** No two transactions replace the same version after reading it. */
  readonly keepsUpdates?: true;
}

/** The strong levels have the definition of others, and more of the order is known. */
const DEFINITIONS: Record<string, Definition> = {
  'read-uncommitted': { reads: 'any', sight: nothing },
  'read-committed': { reads: 'committed', sight: nothing },
  'monotonic-atomic-view': { reads: 'withOwnWrites', sight: readBefore },
  'cursor-stability': { reads: 'committed', sight: nothing, keepsUpdates: true },
  'read-atomic': { reads: 'repeatable', sight: met },
  'update-atomic': { reads: 'repeatable', sight: met, keepsUpdates: true },
  'consistent-view': { reads: 'committed', sight: dependencies },
  'forward-consistent-view': { reads: 'committed', sight: dependencies },
  'monotonic-view': { reads: 'committed', sight: dependenciesSoFar },
  'update-serializable': { reads: 'committed', sight: updates },
  'causal-cerone': { reads: 'repeatable', sight: causes },
  'repeatable-read': { reads: 'withOwnWrites', sight: everything },
  'parallel-snapshot-isolation': { reads: 'repeatable', sight: dependencies },
  causal: { reads: 'repeatable', sight: causes },
  prefix: { reads: 'repeatable', sight: consistentPrefix },
  'snapshot-isolation': { reads: 'repeatable', sight: snapshot },
  serializable: { reads: 'repeatable', sight: everything },
};

/** The transactions of the list for which this is true. */
const those = (list: readonly Transaction[], isIn: (transaction: Transaction) => boolean): Transactions =>
  list.reduce((set, transaction, index) => (isIn(transaction) ? set | (2 << index) : set), 0);

/** Everything that the transactions tell before any order is tried. */
function examine(transactions: readonly Transaction[]) {
  const writes = evidence.writesOf(transactions);
  const reads = transactions.map((transaction, index) => evidence.readsOf(index + 1, transaction, writes));
  const lists = reads.flat().filter(({ isList }) => isList);
  const committed = reads.flat().every((read) => evidence.isCommitted(read, writes));
  const withOwnWrites = committed && reads.flat().every(({ hasOwn }) => hasOwn);
  const repeatable = withOwnWrites && reads.every(evidence.isRepeatable);
  return {
    transactions,
    reads,
    are: { any: true, committed, withOwnWrites, repeatable },
    losesUpdate: evidence.losesUpdate(reads.flat()),
    listedBefore: evidence.listedBefore(lists, writes),
    longestBefore: evidence.listedBefore(evidence.longestOf(lists), writes),
    rivalsBefore: transactions.map(({ steps }) =>
      steps.map((_, at) => evidence.writersOf(writes, steps.slice(0, at))),
    ),
    competitors: transactions.map(({ steps }) => evidence.writersOf(writes, steps)),
  };
}

type Examined = ReturnType<typeof examine>;

/** Whether the transactions may have committed in some order in which no read misses a transaction in sight. */
function hasLegalOrder(examined: Examined, { reads: demand, sight }: Definition, order: KnownOrder): boolean {
  const { transactions, competitors } = examined;
  // Some reads may show what was undone, if uncommitted writes can be read. Only the longest ones count then.
  const listedBefore = demand === 'any' ? examined.longestBefore : examined.listedBefore;
  const waiting = transactions.map((transaction, index) => {
    // A read of an older write of its own tells nothing of others.
    const reads = demand === 'any' ? [] : examined.reads[index].filter(({ writer }) => writer !== index + 1);
    const known = those(transactions, (other) => isKnownBefore(other, transaction, order));
    const met = reads.reduce((set, { writer }) => set | (1 << writer), known);
    return { number: index + 1, reads, met, known, before: met | (listedBefore[index + 1] ?? 0) };
  });
  const placed: Placed[] = [
    { reads: [], earlier: 0, met: 0, replaced: 0, rivalsBefore: [], known: 0, isUpdate: false },
  ];
  const isLegal = (read: Read) => (read.rivals & sight(placed, read) & ~placed[read.writer].earlier) === 0;
  /** Tries to place the others behind these. */
  const goesOn = (earlier: Transactions): boolean =>
    earlier === (2 << transactions.length) - 1 ||
    waiting.some(({ number, reads, met, known, before }) => {
      if ((earlier >> number) & 1 || before & ~earlier) return false;
      const [rivals, rivalsBefore] = [competitors[number - 1], examined.rivalsBefore[number - 1]];
      placed[number] = {
        reads,
        earlier,
        met,
        replaced: rivals & earlier,
        rivalsBefore,
        known,
        isUpdate: rivals !== 0,
      };
      return reads.every(isLegal) && goesOn(earlier | (1 << number));
    });
  return goesOn(1);
}

/** Tells for each level whether a legal execution exists. With `order`, that order counts at every level. */
export function bruteForce(history: History, order?: KnownOrder): Record<Level, boolean> {
  const transactions = committedIn(history);
  const examined = examine(transactions);
  // If uncommitted writes can be read, no read proves that a transaction with an unknown outcome committed.
  const certain = examine(transactions.filter(({ returned }) => returned < Infinity));
  const invents = inventsValue(history);
  const holds = (level: Level) => {
    if (invents) return false;
    const definition = DEFINITIONS[level.replace(/^(strong-session|strong|strict)-/, '')];
    if (!examined.are[definition.reads] || (definition.keepsUpdates && examined.losesUpdate)) return false;
    return hasLegalOrder(
      definition.reads === 'any' ? certain : examined,
      definition,
      order ?? LEVELS[level].order,
    );
  };
  return Object.fromEntries(levels.map((level) => [level, holds(level)])) as Record<Level, boolean>;
}
