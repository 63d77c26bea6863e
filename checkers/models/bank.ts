/**
 * A bank: transfers between accounts, and reads of all balances at once. No account may become negative. A transfer
 * that the bank refuses for this reason completes `fail`, and failed operations carry no information.
 */
import { compare, isDecimal, minus, negate, plus, type Decimal } from '../../harness/base/decimal.ts';
import { UsageError } from '../../harness/base/errors.ts';
import { equal, isJsonObject, type Json } from '../../harness/base/json.ts';
import { show } from '../../harness/history/words.ts';
import { refuseRounded } from '../common/rounding.ts';
import { defineModel } from './model.ts';
import type { ModelOperation } from './operation.ts';

type Balances = Readonly<Record<string, Decimal>>;

interface Transfer {
  readonly from: string;
  readonly to: string;
  readonly amount: Decimal;
}

const isName = (value: unknown): value is string | number =>
  typeof value === 'string' || typeof value === 'number';
const isAmount = (value: unknown): value is Decimal => isDecimal(value) && compare(value, 0) >= 0;

/** Jepsen names accounts by numbers, which become strings as JSON keys. */
function transferOf({ argument }: ModelOperation): Transfer {
  if (isJsonObject(argument)) {
    const { from, to, amount } = argument;
    if (isName(from) && isName(to) && isAmount(amount)) return { from: String(from), to: String(to), amount };
  }
  throw new UsageError(
    `transfer takes {"from": account, "to": account, "amount": number}, not ${show(argument)}`,
  );
}

/** In a list of balances, the accounts count from 0. */
function byAccount(balances: Json): Json {
  return Array.isArray(balances) ? Object.fromEntries((balances as readonly Json[]).entries()) : balances;
}

function balancesOf(given: Json): Balances {
  const init = byAccount(given);
  const isBalances = isJsonObject(init) && Object.values(init).every(isDecimal);
  if (isBalances) return init as Balances;
  throw new UsageError(
    `the initial value of the bank model must be balances such as {"a": 10, "b": 0}, not ${show(given)}`,
  );
}

function balance(balances: Balances, account: string): Decimal {
  const held = Object.hasOwn(balances, account) ? balances[account] : undefined;
  if (held !== undefined) return held;
  throw new UsageError(
    `there is no account ${account}; the bank started with ${Object.keys(balances).join(', ')}`,
  );
}

function transferred(balances: Balances, { from, to, amount }: Transfer): Balances | undefined {
  const left = minus(balance(balances, from), amount);
  if (compare(left, 0) < 0) return undefined;
  const debited = { ...balances, [from]: left };
  return { ...debited, [to]: plus(balance(debited, to), amount) };
}

/** The model of a bank. It needs `init`, an object from account to balance or a list of balances. */
export const bank = defineModel<Balances>({
  name: 'bank',
  summary: 'accounts that never become negative: transfer, and read all balances',
  operations: {
    transfer: 'takes {from, to, amount}; fails if the account has less',
    read: 'returns all balances as an object or a list',
  },
  init: (value = null) => balancesOf(value),
  step(balances, operation) {
    const { f, result } = operation;
    if (f === 'transfer') return transferred(balances, transferOf(operation));
    const read = byAccount(result ?? null);
    if (result === undefined || equal(read, balances)) return balances;
    if (isJsonObject(read)) for (const account in balances) refuseRounded(read[account], balances[account]);
    return undefined;
  },
  pure: ({ f }) => f === 'read',
  commutes(a, b) {
    if (a.f === 'read' || b.f === 'read') return false;
    const first = transferOf(a);
    const second = transferOf(b);
    // Two transfers from one account need the sum of both amounts in either order, so they commute. But a transfer into
    // an account may provide the money for a transfer out of it.
    return first.to !== second.from && second.to !== first.from;
  },
  additive(operation) {
    if (operation.f === 'read') return { finds: operation.result };
    const { from, to, amount } = transferOf(operation);
    return { adds: from === to ? {} : { [from]: negate(amount), [to]: amount }, floor: 0 };
  },
  describe(operation) {
    if (operation.f === 'read') return `read → ${show(operation.result)}`;
    const { from, to, amount } = transferOf(operation);
    return `transfer ${amount} from ${from} to ${to}${operation.result === undefined ? ' → ?' : ''}`;
  },
});
