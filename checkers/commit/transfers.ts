/**
 * Compares the last read of a bank with its transfers. The checker `bank` tests only the total, which is also right if
 * a committed transfer has no effect, or an aborted one has. A transfer that may or may not precede the read widens the
 * range that a balance can be in, so no order of the operations is searched.
 */
import type { JsonObject } from '../../harness/base/json.ts';
import { plural } from '../../harness/base/words.ts';
import type { Checker, Problem, Verdict } from '../../harness/history/checker.ts';
import { pairCalls, type Call, type History } from '../../harness/history/operation.ts';
import { blame } from '../common/blame.ts';
import { entriesOf } from '../common/calls.ts';
import { returnOf } from '../common/elements.ts';
import { finding, verdictOn } from '../common/findings.ts';
import { workloadChecker } from '../common/known-functions.ts';

interface Account {
  /** The account's name. */
  readonly value: string;
  readonly balance: number;
  least: number;
  most: number;
}

function explain({ value: name, balance, least, most }: Account, read: Call): Problem {
  const expected = least === most ? `${least}` : `${least} to ${most}`;
  const did = `found ${balance} in account ${name}, but the transfers leave ${expected}`;
  return {
    title: `The transfers do not explain the balance of account ${name}`,
    explanation:
      `The committed transfers, and those with an unknown outcome, leave ${expected} in account ${name}. ` +
      'So a committed transfer was lost or repeated, or an aborted one took effect.',
    operations: entriesOf([read]),
    ...blame('unexplained balance', read, did),
    mismatch: { expected, got: `${balance}` },
  };
}

function judge(calls: readonly Call[], opening: number): Verdict {
  const read = calls.findLast((call) => call.invoke.f === 'read' && returnOf(call) < Infinity);
  const what = 'committed transfers before the last read';
  if (read === undefined) return verdictOn('No read', [], {}, { judged: 0, what });
  const accounts = Object.entries(read.completion?.value as JsonObject).map(([value, balance]): Account => ({
    value,
    balance: Number(balance),
    least: opening,
    most: opening,
  }));
  let judged = 0;
  for (const call of calls) {
    const { invoke, completion } = call;
    if (invoke.f !== 'transfer' || completion?.type === 'fail' || invoke.index > returnOf(read)) continue;
    const isCertain = returnOf(call) < read.invoke.index;
    if (isCertain) judged++;
    const { from, to, amount } = invoke.value as JsonObject;
    for (const account of accounts) {
      const change =
        (account.value === to ? Number(amount) : 0) - (account.value === from ? Number(amount) : 0);
      if (isCertain || change < 0) account.least += change;
      if (isCertain || change > 0) account.most += change;
    }
  }
  const wrong = accounts.filter(({ balance, least, most }) => !(least <= balance && balance <= most));
  const unexplained = finding('unexplained', wrong, (account) => explain(account, read));
  const checked = `The balances after ${plural(judged, 'committed transfer')}`;
  return verdictOn(checked, [unexplained], {}, { judged, what });
}

/** Whether a read succeeded that began after a transfer had committed. */
function applies(history: History): boolean {
  const done = pairCalls(history).filter((call) => returnOf(call) < Infinity);
  const read = done.findLast(({ invoke }) => invoke.f === 'read');
  return (
    read !== undefined &&
    done.some((call) => call.invoke.f === 'transfer' && returnOf(call) < read.invoke.index)
  );
}

/** @param opening the balance with which each account begins */
export function transfers(opening: number): Checker {
  const functions = ['transfer', 'read'];
  const rules = { name: 'transfers', functions, harmless: ['in-doubt'] };
  const checker: Checker = workloadChecker({ ...rules, judge: (calls) => judge(calls, opening) });
  return { name: checker.name, applies, check: (history, context) => checker.check(history, context) };
}
