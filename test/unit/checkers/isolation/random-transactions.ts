/**
 * Small random histories of transactions, to compare a checker with the brute-force oracle. They begin as an execution:
 * the transactions commit in some order, and each sees all, a prefix or some of those before it. Then some reads get
 * one element more or less. So every isolation level holds for many histories, and fails for many.
 */
import type { Operation } from '../../../../harness/history/operation.ts';
import type { Json } from '../../../../harness/base/json.ts';
import type { Random } from '../../../../harness/base/random.ts';
import { TICK } from '../histories.ts';
import type { Step } from '../../../support/isolation/committed.ts';

/** Numbers of transactions. Large histories have more to find. */
const COUNTS = [2, 3, 4, 5, 6, 6, 6];
const PROCESSES_MAX = 4;
const STEPS_MAX = 4;
const KEYS_MAX = 3;
/** No transaction writes this. */
const INVENTED = -1;

export interface Planned {
  readonly process: number;
  readonly type: 'ok' | 'fail' | 'info';
  readonly begun: number;
  /** The moment of the commit. */
  readonly effect: number;
  readonly ended: number;
  /** Reads have no value yet. */
  readonly steps: readonly Step[];
}

/** Draws the steps of transactions. */
function stepsFrom(random: Random): (isLast: boolean) => Step[] {
  const write = random.pick(['append', 'w']);
  const keys = Array.from({ length: 1 + random.int(KEYS_MAX) }, (_, key) => key);
  let elements = 0;
  const readOf = (key: number): Step => ['r', key, null];
  const writeTo = (key: number): Step => [write, key, ++elements];
  // Transactions that see the same writes in different orders would be rare if all were mixed.
  const isMixed = random.chance(0.7);
  const readsAtTheEnd = random.chance(0.3);
  return (isLast) => {
    const reads = random.shuffle(keys).map(readOf);
    if (isLast && readsAtTheEnd) return reads;
    if (!isMixed) return random.chance(0.5) ? reads : [writeTo(random.pick(keys))];
    const count = 2 + random.int(STEPS_MAX - 1);
    return Array.from({ length: count }, () => random.pick([readOf, writeTo])(random.pick(keys)));
  };
}

/** Transactions of some processes, each of which runs one after another. */
export function plan(
  random: Random,
  nextSteps: (isLast: boolean) => Step[],
  counts: readonly number[],
): Planned[] {
  const processes = Array.from({ length: 1 + random.int(PROCESSES_MAX) }, (_, number) => ({
    number,
    time: 0,
  }));
  /** Long pauses make transactions sequential, short ones concurrent. */
  const pauseMax = random.pick([0.2, 1, 10]);
  const count = random.pick(counts);
  return Array.from({ length: count }, (_, index) => {
    const process = random.pick(processes);
    const type = random.chance(0.1) ? 'info' : random.chance(0.1) ? 'fail' : 'ok';
    const begun = process.time + random.between(0, pauseMax);
    const ended = begun + random.next();
    const effect = type === 'info' ? begun + random.exponential(2) : random.between(begun, ended);
    const steps = nextSteps(index === count - 1);
    const planned = { process: process.number, type, begun, effect, ended, steps } as const;
    process.time = ended;
    // After an unknown outcome, another process continues, as in Jepsen, or the same one.
    if (type === 'info' && random.chance(0.7)) process.number += processes.length;
    return planned;
  });
}

/** The elements that were written to a key, in this order of transactions. */
const written = (key: Json, transactions: readonly Pick<Planned, 'steps'>[]): Json[] =>
  transactions.flatMap(({ steps }) =>
    steps.filter(([f, of]) => f !== 'r' && of === key).map(([, , element]) => element),
  );

/** Chooses what a transaction sees among the earlier ones. */
export const SIGHTS = [
  (earlier: readonly Planned[]) => earlier,
  (earlier: readonly Planned[], random: Random) => earlier.slice(0, random.int(earlier.length + 1)),
  (earlier: readonly Planned[], random: Random) => earlier.filter(() => random.chance(0.5)),
];

/** The transactions that commit, mostly in the order of their effects. */
export function orderCommits(planned: readonly Planned[], random: Random): Planned[] {
  const committed = planned.filter(({ type }) => type === 'ok' || (type === 'info' && random.chance(0.7)));
  return random.chance(0.2)
    ? random.shuffle(committed)
    : committed.toSorted((one, other) => one.effect - other.effect);
}

/** What each read returns, as a list: the latest version in sight. */
function execute(planned: readonly Planned[], random: Random): Map<Step, Json[]> {
  const commits = orderCommits(planned, random);
  // The order is another one for each key if transactions write over each other.
  const isDirty = random.chance(0.25);
  const orders = Array.from({ length: KEYS_MAX }, () => (isDirty ? random.shuffle(commits) : commits));
  const look = random.pick(SIGHTS);
  const looksAgain = random.chance(0.3);
  const contents = commits.flatMap((transaction, place) => {
    const earlier = commits.slice(0, place);
    let sight = look(earlier, random);
    return transaction.steps.map((step, at): [Step, Json[]] => {
      const [, key] = step;
      if (looksAgain) sight = look(earlier, random);
      const order = orders[key as number];
      const own = written(key, [{ steps: transaction.steps.slice(0, at) }]);
      const latest = order.findLastIndex(
        (other) => sight.includes(other) && written(key, [other]).length > 0,
      );
      const end = own.length > 0 ? order.indexOf(transaction) : latest + 1;
      return [step, [...written(key, order.slice(0, end)), ...own]];
    });
  });
  return new Map(contents);
}

/** One element more or less. The other element may be of any transaction, even one that was aborted, or of none. */
function mistaken(content: readonly Json[], key: Json, planned: readonly Planned[], random: Random): Json[] {
  if (random.chance(0.05)) return [...content, INVENTED];
  const others = written(key, planned).filter((element) => !content.includes(element));
  return others.length === 0 || random.chance(0.5) ? content.slice(0, -1) : [...content, random.pick(others)];
}

export function randomTransactions(random: Random): Operation[] {
  const planned = plan(random, stepsFrom(random), COUNTS);
  const contents = execute(planned, random);
  const isList = planned.some(({ steps }) => steps.some(([f]) => f === 'append'));
  const mistakes = random.pick([0, 0.1, 0.3]);
  const answer = (step: Step): Step => {
    const [f, key] = step;
    const right = contents.get(step);
    if (f !== 'r' || right === undefined) return step;
    const content = random.chance(mistakes) ? mistaken(right, key, planned, random) : right;
    // An empty list may also be null.
    if (isList && (content.length > 0 || random.chance(0.5))) return [f, key, content];
    return [f, key, content.at(-1) ?? null];
  };
  return toHistory(planned, ({ steps }) => steps.map(answer));
}

/** `answer` gives the steps of a committed transaction with their results. `initial` is the value of an `init`. */
export function toHistory(
  planned: readonly Planned[],
  answer: (transaction: Planned) => Step[],
  initial?: Json,
): Operation[] {
  const init =
    initial === undefined
      ? []
      : ['invoke', 'ok'].map((type) => ({ process: 0, type, f: 'init', value: initial }));
  const entries = planned.flatMap((transaction) => {
    const { process, type, begun, ended, steps } = transaction;
    return [
      { time: begun, process, type: 'invoke', f: 'txn', value: steps },
      { time: ended, process, type, f: 'txn', value: type === 'ok' ? answer(transaction) : steps },
    ];
  });
  entries.sort((one, other) => one.time - other.time);
  return [...init, ...entries].map((entry, index) => ({ ...entry, index, time: index * TICK }) as Operation);
}
