/**
 * An oracle for isolation levels. It tries the orders in which the transactions may have committed, and checks the
 * definition of a level on each. There are no graphs and no cycles, so it shares no idea with the checker that it
 * tests. It is for histories of about six transactions. A commit order gives the
 * order of all versions. The oracle also tries each outcome of a crashed transaction, and each version that a read may
 * have seen (version-sets.ts).
 *
 * All definitions have the form of the axioms of Biswas and Enea ("On the Complexity of Checking Transactional
 * Consistency", 2019): a read must not return a version that is older than one of a transaction in sight. The levels
 * differ in which transactions are in sight. Adya's levels have this form too. For example, a cycle with one
 * anti-dependency is a read that misses a version of a transaction on which the reader depends.
 */
import { LEVELS, levels, type KnownOrder, type Level } from '../../../checkers/isolation/levels.ts';
import type { History } from '../../../harness/history/operation.ts';
import { inventsValue, isKnownBefore, listOutcomes, type Transaction } from './committed.ts';
import * as evidence from './reads.ts';
import type { Read, Transactions } from './reads.ts';
import { hasPredicates, listVersionSets } from './version-sets.ts';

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
  // A predicate read is one step, so it depends on the writers of its whole version set.
  const direct = known | readBefore(placed, { ...read, at: read.at + 1 }) | (rivalsBefore[read.at] & earlier);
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
  /** A predicate read may miss the keys that it does not return. */
  readonly allowsPhantoms?: true;
}

/** The strong levels have the definition of others, and more of the order is known. */
const DEFINITIONS: Record<string, Definition> = {
  'read-uncommitted': { reads: 'any', sight: nothing },
  'read-committed': { reads: 'committed', sight: nothing },
  'monotonic-atomic-view': { reads: 'withOwnWrites', sight: readBefore, allowsPhantoms: true },
  'cursor-stability': { reads: 'committed', sight: nothing, keepsUpdates: true },
  'read-atomic': { reads: 'repeatable', sight: met },
  'update-atomic': { reads: 'repeatable', sight: met, keepsUpdates: true },
  'consistent-view': { reads: 'committed', sight: dependencies },
  'forward-consistent-view': { reads: 'committed', sight: dependencies },
  'monotonic-view': { reads: 'committed', sight: dependenciesSoFar },
  'update-serializable': { reads: 'committed', sight: updates },
  'causal-cerone': { reads: 'repeatable', sight: causes },
  'repeatable-read': { reads: 'withOwnWrites', sight: everything, allowsPhantoms: true },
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
function examine(history: History, transactions: readonly Transaction[]) {
  const writes = evidence.writesOf(transactions);
  return {
    transactions,
    listedBefore: {},
    ...(hasPredicates(history)
      ? listVersionSets(history, transactions)
      : evidence.listPlainReads(transactions, writes)),
    rivalsBefore: transactions.map(({ steps }) =>
      steps.map((_, at) => evidence.writersOf(writes, steps.slice(0, at))),
    ),
    competitors: transactions.map(({ steps }) => evidence.writersOf(writes, steps)),
  };
}

type Examined = ReturnType<typeof examine>;

/** Each way to pick one read from each list. */
function* combine(
  options: readonly (readonly Read[])[],
  picked: readonly Read[] = [],
): Generator<readonly Read[]> {
  if (picked.length === options.length) yield picked;
  else for (const read of options[picked.length]) yield* combine(options, [...picked, read]);
}

/** Whether the transactions may have committed in some order in which no read misses a transaction in sight. */
function hasLegalOrder(examined: Examined, definition: Definition, order: KnownOrder): boolean {
  const { transactions, competitors, listedBefore } = examined;
  const { sight, keepsUpdates, allowsPhantoms } = definition;
  const waiting = transactions.map((transaction, index) => {
    const known = those(transactions, (other) => isKnownBefore(other, transaction, order));
    const options = definition.reads === 'any' ? [] : examined.options[index];
    return { number: index + 1, options, known, before: known | (listedBefore[index + 1] ?? 0) };
  });
  const placed: Placed[] = [
    { reads: [], earlier: 0, met: 0, replaced: 0, rivalsBefore: [], known: 0, isUpdate: false },
  ];
  const losesUpdate = ({ reader, key, writer, isReplaced }: Read) =>
    isReplaced &&
    union(placed[reader].earlier, (other) =>
      Number(
        placed[other].reads.some((read) => read.isReplaced && read.key === key && read.writer === writer),
      ),
    ) !== 0;
  const isLegal = (read: Read) => {
    if (keepsUpdates && losesUpdate(read)) return false;
    if (sight === nothing || (allowsPhantoms && read.isUnreturned)) return true;
    return !read.missesInit && (read.rivals & sight(placed, read) & ~placed[read.writer].earlier) === 0;
  };
  /** Tries to place the others behind these. */
  const goesOn = (earlier: Transactions): boolean =>
    earlier === (2 << transactions.length) - 1 ||
    waiting.some(({ number, options, known, before }) => {
      if ((earlier >> number) & 1 || before & ~earlier) return false;
      const [rivals, rivalsBefore] = [competitors[number - 1], examined.rivalsBefore[number - 1]];
      const possible = options.map((reads) => reads.filter(({ writer }) => (earlier >> writer) & 1));
      return combine(possible).some((reads) => {
        placed[number] = {
          reads,
          earlier,
          met: reads.reduce((set, { writer }) => set | (1 << writer), known),
          replaced: rivals & earlier,
          rivalsBefore,
          known,
          isUpdate: rivals !== 0,
        };
        return reads.every(isLegal) && goesOn(earlier | (1 << number));
      });
    });
  return goesOn(1);
}

/** Tells for each level whether a legal execution exists. With `order`, that order counts at every level. */
export function bruteForce(
  history: History,
  order?: KnownOrder,
  asked: readonly Level[] = levels,
): Record<Level, boolean> {
  const outcomes = inventsValue(history)
    ? []
    : listOutcomes(history).map((committed) => examine(history, committed));
  const holds = (level: Level) => {
    const definition = DEFINITIONS[level.replace(/^(strong-session|strong|strict)-/, '')];
    return outcomes.some(
      (examined) =>
        examined.are[definition.reads] && hasLegalOrder(examined, definition, order ?? LEVELS[level].order),
    );
  };
  return Object.fromEntries(asked.map((level) => [level, holds(level)])) as Record<Level, boolean>;
}
