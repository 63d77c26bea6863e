/**
 * A bank: `transfer` moves money between accounts, and `read` returns all balances. Transfers keep the total. So each
 * read must show the same total, whatever transfers crashed or failed. A read that shows half of a transfer violates
 * snapshot isolation. No balance may be negative, unless the bank gives credit. Balances are a map, or a list in which
 * the accounts count from 0. An account may come and go with the transfers that name it, but not without them.
 *
 * The model `bank` also compares the balances with the transfers. It needs the balances at first, and more time.
 */
import { compare, isDecimal, plus, type Decimal } from '../../harness/base/decimal.ts';
import { UsageError } from '../../harness/base/errors.ts';
import type { Examined, Problem, Verdict } from '../../harness/history/checker.ts';
import type { TableFigure } from '../../harness/history/figure.ts';
import { earliestIndex, type Call } from '../../harness/history/operation.ts';
import { isJsonObject, setElements, type Json, type JsonObject } from '../../harness/base/json.ts';
import { entriesOf } from '../common/calls.ts';
import { show } from '../../harness/history/words.ts';
import type { Named } from '../../harness/history/tag.ts';
import { plural } from '../../harness/base/words.ts';
import { answered, callsOf, readsExamined, returnOf, type Answered } from '../common/elements.ts';
import { finding, verdictOn } from '../common/findings.ts';
import type { WorkloadChecker } from '../common/known-functions.ts';
import { perKey } from '../common/per-key.ts';
import { looksRounded, ROUNDING_MAX } from '../common/rounding.ts';
import { blame } from '../common/blame.ts';
import { judgeWithBlankReads } from './blank-reads.ts';

const ACCOUNTS_SHOWN = 8;
/** How many of the first reads vote on the total, if the caller does not give it. */
const VOTERS = 15;

export interface BankOptions {
  /** The sum of all balances. Use a string for a very large sum. Default: the sum that most early reads show. */
  readonly total?: Decimal;
  /** Whether balances may be negative. Default: false. */
  readonly negativeBalances?: boolean;
}

/** What one read shows. */
interface Statement {
  readonly read: Answered;
  readonly isEmpty: boolean;
  readonly total: Decimal;
  /** The most that floating point can have changed the total. 0 unless a balance looks like a rounded number. */
  readonly rounding: number;
  readonly firstBlank: BadAccount | undefined;
  readonly firstNegative: BadAccount | undefined;
}

function parseStatement(read: Answered): Statement {
  const { index, value } = read.completion;
  const isSet = isJsonObject(value) && setElements(value) !== undefined;
  if (typeof value !== 'object' || value === null || isSet) {
    throw new UsageError(
      `operation ${index}: expected a read to return balances by account, got ${show(value)}`,
    );
  }
  const entries = Object.entries<Json>(value);
  let total: Decimal = 0;
  let magnitude = 0;
  for (const [account, balance] of entries) {
    if (balance === null) continue;
    if (!isDecimal(balance)) {
      const got = `the balance of account ${account}, got ${show(balance)}`;
      throw new UsageError(`operation ${index}: expected a number as ${got}`);
    }
    total = plus(total, balance);
    magnitude += Math.abs(Number(balance));
  }
  const isFloating =
    entries.some(([, balance]) => looksRounded(balance)) &&
    entries.every(([, balance]) => typeof balance !== 'string');
  const blank = entries.find(([, balance]) => balance === null);
  const negative = entries.find(([, balance]) => isDecimal(balance) && compare(balance, 0) < 0);
  return {
    read,
    isEmpty: entries.length === 0,
    total,
    rounding: isFloating ? Math.min(ROUNDING_MAX, entries.length * magnitude * Number.EPSILON) : 0,
    firstBlank: blank && { read, value: blank[0] },
    firstNegative: negative && { read, value: negative[0] },
  };
}

interface BadAccount {
  readonly read: Answered;
  /** The account's name. */
  readonly value: string;
}

function explain(title: string, read: Answered): Problem {
  const explanation = `The read at operation ${read.invoke.index} returned the invalid balances.`;
  return { title, explanation, operations: entriesOf([read]) };
}

function explainBlank({ read, value }: BadAccount): Problem {
  const blamed = blame('missing balance', read, `found no balance in account ${value}`);
  return { ...explain(`No balance of account ${value}`, read), ...blamed };
}

function explainNegative({ read, value }: BadAccount): Problem {
  const did = `found account ${value} overdrawn, but negative balances are not allowed`;
  return {
    ...explain(`Negative balance of account ${value}`, read),
    ...blame('negative balance', read, did),
  };
}

/** The balances of a wrong read, beside those of the last correct read before it. Accounts that changed come first. */
function balancesTable(wrong: Statement, right: Statement | undefined): TableFigure {
  const shown = right === undefined ? [wrong] : [right, wrong];
  const balances = shown.map(({ read }) => read.completion.value as JsonObject);
  const isUnchanged = ([, first, second]: string[]): boolean => first === second;
  const rows = [...new Set(balances.flatMap((each) => Object.keys(each)))]
    .map((account) => [account, ...balances.map((each) => show(each[account]))])
    .sort((a, b) => Number(isUnchanged(a)) - Number(isUnchanged(b)));
  return {
    shape: 'table',
    title: rows.length > ACCOUNTS_SHOWN ? `${ACCOUNTS_SHOWN} of ${rows.length} balances` : 'The balances',
    columns: [
      'Account',
      ...shown.map((each) => (each === wrong ? 'This read' : 'Last read with the right total')),
    ],
    rows: [
      ['Total', ...shown.map((each) => (each === wrong ? { wrong: each.total } : each.total))],
      ...rows.slice(0, ACCOUNTS_SHOWN),
    ],
  };
}

function overlaps({ invoke, completion }: Call, read: Answered): boolean {
  return invoke.index < returnOf(read) && (completion?.index ?? Infinity) > read.invoke.index;
}

function explainWrongTotal(
  wrong: Statement,
  total: Decimal,
  right: readonly Statement[],
  calls: readonly Call[],
): Problem {
  const { read, total: got } = wrong;
  const before = right.findLast((each) => each.read.completion.index < read.invoke.index);
  const during = callsOf(calls, 'transfer').filter((transfer) => overlaps(transfer, read));
  const sentences = [
    `${plural(during.length, 'transfer')} ran during the read at operation ${read.invoke.index}.`,
  ];
  const last = during.at(-1)?.invoke.index;
  if (last !== undefined)
    sentences.push(`The read may have seen half of a transfer, such as the transfer at operation ${last}.`);
  const did = `saw balances that add up to ${got}, but transfers must keep the total at ${total}`;
  return {
    ...explain(`Total of ${got} instead of ${total}`, read),
    explanation: sentences.join(' '),
    ...blame('wrong total', read, did),
    mismatch: { expected: `a total of ${total}`, got: String(got) },
    figures: [balancesTable(wrong, before)],
  };
}

type Total = Pick<Statement, 'total' | 'rounding'>;

function agree(a: Total, b: Total): boolean {
  const rounding = Math.max(a.rounding, b.rounding);
  return a.total === b.total || (rounding > 0 && Math.abs(Number(a.total) - Number(b.total)) <= rounding);
}

/**
 * The bank's likely initial total. It decides which reads are blamed, but not the verdict. A read that ended before the
 * first transfer began shows the total. Otherwise the first reads vote, because any one of them may show half of a
 * transfer. Later reads have no vote: once money is lost, they all agree on a wrong total.
 */
function likelyTotal(statements: readonly Statement[], transfers: readonly Call[]): Total {
  const voters = statements.toSorted((a, b) => returnOf(a.read) - returnOf(b.read)).slice(0, VOTERS);
  if (voters.length === 0) return { total: 0, rounding: 0 };
  if (transfers.length > 0 && returnOf(voters[0].read) < transfers[0].invoke.index) return voters[0];
  const overlapsTransfer = ({ read }: Statement): boolean =>
    transfers.some((transfer) => overlaps(transfer, read));
  // In a tie, a read during a transfer is more likely the wrong one.
  const votes = voters.map(
    (voter) => voters.filter((other) => agree(other, voter)).length - (overlapsTransfer(voter) ? 0.5 : 0),
  );
  return voters[votes.indexOf(Math.max(...votes))];
}

/** An account with money that only one of two reads has. */
interface Stray extends BadAccount {
  readonly other: Answered;
}

/** The accounts of a transfer. Undefined unless it has Jepsen's fields `from` and `to`. */
function listAccounts({ invoke: { value } }: Call): string[] | undefined {
  const names = isJsonObject(value) ? [value['from'], value['to']] : [null];
  return names.every((name) => typeof name === 'string' || typeof name === 'number')
    ? names.map(String)
    : undefined;
}

/**
 * Finds accounts that appear or vanish from one read to the next, though no transfer has named them. (A history does
 * not list the bank's accounts.) Only transfers that had begun count, so that no later operation can clear a violation.
 */
function findStrayAccounts(statements: readonly Statement[], transfers: readonly Call[]): Stray[] {
  const reads = statements.map(({ read }) => read).sort((a, b) => returnOf(a) - returnOf(b));
  const explained = new Set<string>();
  const strays: Stray[] = [];
  const addStrays = (read: Answered, other: Answered): void => {
    for (const [value, balance] of Object.entries(read.completion.value as Record<string, Decimal>)) {
      if (explained.has(value) || Object.hasOwn(other.completion.value as JsonObject, value)) continue;
      if (compare(balance, 0) === 0) continue;
      strays.push({ read, other, value });
      explained.add(value);
    }
  };
  for (let at = 1, next = 0; at < reads.length; at++) {
    for (; next < transfers.length && earliestIndex(transfers[next].invoke) <= returnOf(reads[at]); next++) {
      const accounts = listAccounts(transfers[next]);
      // A transfer of an unknown form may have named any account.
      if (accounts === undefined) return strays;
      for (const account of accounts) explained.add(account);
    }
    addStrays(reads[at], reads[at - 1]);
    addStrays(reads[at - 1], reads[at]);
  }
  return strays;
}

function explainStray({ read, other, value }: Stray): Problem {
  return {
    title: `Unexpected account ${value}`,
    explanation:
      `The read at operation ${read.invoke.index} found money in account ${value}. The read at operation ` +
      `${other.invoke.index} has no such account, and no transfer had named it.`,
    operations: entriesOf([other, read]),
    ...blame('unexpected account', read, `found money in account ${value}, which another read lacks`),
  };
}

/** Without a given total, a single read is compared only with itself. */
function countEvidence(statements: readonly Statement[], isTotalGiven: boolean): Examined {
  const reads = statements.filter(({ isEmpty }) => !isEmpty).length;
  if (isTotalGiven || reads !== 1) return readsExamined(reads);
  const remedy =
    'Only one read succeeded. Give the total of the bank (--total in splitbrain check), or read more often.';
  return { judged: 0, what: 'reads with a known total', remedy };
}

function judge(calls: readonly Call[], { total: given, negativeBalances = false }: BankOptions): Verdict {
  const statements = answered(calls, 'read').map(parseStatement);
  const complete = statements.filter(({ firstBlank }) => firstBlank === undefined);
  const transfers = callsOf(calls, 'transfer');
  const expected = given === undefined ? likelyTotal(complete, transfers) : { total: given, rounding: 0 };
  const { total } = expected;
  const { wrong = [], right = [] } = Object.groupBy(complete, (each) =>
    agree(each, expected) ? 'right' : 'wrong',
  );
  const totals = wrong.map((statement) => ({ statement, value: statement.total }));
  const blank = statements.flatMap(({ firstBlank }) => firstBlank ?? []);
  const negative = statements.flatMap(({ firstNegative }) => firstNegative ?? []);
  const source = given === undefined ? ' according to the first reads' : '';
  const rounded = right.some((each) => each.total !== total) ? ', apart from floating-point rounding' : '';
  return verdictOn(
    `${plural(statements.length, 'read')}, total ${total}${source}${rounded}`,
    [
      finding('with another total', totals, ({ statement }) =>
        explainWrongTotal(statement, total, right, calls),
      ),
      finding('without a balance', blank, explainBlank),
      finding('with a negative balance', negativeBalances ? [] : negative, explainNegative),
      finding('with an unexpected account', findStrayAccounts(right, transfers), explainStray),
    ],
    { reads: statements.length, total },
    countEvidence(statements, given !== undefined),
  );
}

/** Fails if a read shows balances with a wrong total, or a negative balance. `unknown` if no read succeeded. */
export function bank(options: BankOptions = {}): WorkloadChecker & Named<'bank'> {
  return perKey({
    name: 'bank',
    prefixClosed: true,
    functions: ['transfer', 'read'],
    // An audit moves no money. Banks that are built on sagas have one, for the checker `saga`.
    harmless: ['audit'],
    judge: (calls) =>
      judgeWithBlankReads(calls, { f: 'read', empty: {} }, (variant) => judge(variant, options)),
  });
}
