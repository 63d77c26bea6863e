/**
 * Transfers between accounts, and reads of all balances. Every read must show the same total. A read that sees only
 * half of a transfer shows a different one.
 */
import { bank as bankChecker } from '../../checkers/workloads/bank.ts';
import { fromFunction, op, repeat, sequence, steppable } from '../../harness/generator/index.ts';
import type { JsonObject } from '../../harness/base/json.ts';
import type { Random } from '../../harness/base/random.ts';
import { defineWorkload, is } from '../../harness/run/target/define-workload.ts';
import { ACCOUNTS } from '../lib/transactions/client.ts';
import { OPENING_BALANCE } from '../lib/transactions/steps.ts';
import { attempts } from './contention.ts';

const READ_SHARE = 0.3;
/** Large enough that some accounts cannot pay. */
const AMOUNT_MAX = 40;

/** A higher `contention` confines transfers to fewer accounts. */
function transfer(random: Random, contention = 1): JsonObject {
  const accountsInUse = Math.max(2, Math.ceil(ACCOUNTS.length / contention));
  const [from, to] = random.shuffle(ACCOUNTS.slice(0, accountsInUse));
  return { from, to, amount: 1 + random.int(AMOUNT_MAX) };
}

export const bank = defineWorkload({
  name: 'bank',
  summary: 'transfer money between accounts and read all balances; the total must never change',
  operations: {
    transfer: {
      does:
        '{ value: { from, to, amount } } transfers the amount, ' +
        'or fails if the source account has insufficient funds',
      value: is.object({ from: is.string, to: is.string, amount: is.number }),
    },
    read: {
      does: `returns all balances, initially { ${ACCOUNTS.map((name) => `${name}: ${OPENING_BALANCE}`).join(', ')} }`,
      returns: is.record(is.either(is.number, is.null)),
    },
  },
  generator({ contention }) {
    const updates = fromFunction((_index, { random }) =>
      random.chance(READ_SHARE)
        ? { f: 'read', value: null }
        : { f: 'transfer', value: transfer(random, contention) },
    );
    return steppable(updates, () => ({ updates, reads: repeat(op('read')) }));
  },
  progressGenerator: () =>
    sequence(attempts(op('transfer', (random) => transfer(random))), attempts(repeat(op('read')))),
  finalGenerator: () => attempts(op('read')),
  checkers: [bankChecker({ total: ACCOUNTS.length * OPENING_BALANCE })],
});
