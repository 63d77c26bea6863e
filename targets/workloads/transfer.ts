/**
 * Transfers of money as sagas with semantic locks. Three companies have accounts at different services and pay each
 * other, and an accountant reads all balances at once. A saga that finds an account locked fails at once, so there are
 * no deadlocks. The locks isolate the sagas: every read must show the same total.
 *
 * The value of each operation is the request for a saga, as in trip.ts. A read is a saga that adds 0 to each account.
 */
import { saga } from '../../checkers/commit/saga/checker.ts';
import { bank } from '../../checkers/workloads/bank.ts';
import type { Plan, Transaction } from '../../checkers/commit/saga/plan.ts';
import {
  concurrentKeys,
  delay,
  fromFunction,
  limit,
  onKey,
  phases,
  sequence,
  untilOk,
  weightedMix,
  type Generator,
} from '../../harness/generator/index.ts';
import { canonical, type Json } from '../../harness/base/json.ts';
import type { Workload } from '../../harness/run/target/workload.ts';
import { countContenders } from './contention.ts';
import { numberedKeys } from './keys.ts';
import { AUDIT, audit } from './trip.ts';

const COMPANIES = ['flights', 'hotels', 'cars'];
export const OPENING_BALANCE = 100;
const READ_SHARE = 0.3;
/** The largest single payment. In each transfer, one or two companies pay another. */
const AMOUNT_MAX = 40;
/** Clients that use the same accounts, and the number of their operations. */
const CONTENDERS = 3;
const OPERATIONS_PER_KEY = 60;
const ATTEMPT_GAP_MS = 200;

/** A change of the company's account. The step has the name of the company, so a read returns balances by company. */
function change(company: string, key: Json, add: number): Transaction {
  return { step: company, at: company, item: `account/${canonical(key)}/${company}`, add };
}

function request(id: string, plan: Plan): Json {
  return { id, isolated: true, plan };
}

function transfers(key: Json): Generator {
  return fromFunction((index, { random }) => {
    const [to, ...others] = random.shuffle(COMPANIES);
    const payers = random.chance(0.5) ? others : others.slice(1);
    const amount = 1 + random.int(AMOUNT_MAX);
    const payments = { parallel: payers.map((from) => change(from, key, -amount)) };
    const plan = { sequence: [payments, change(to, key, amount * payers.length)] };
    return { f: 'transfer', value: request(`transfer ${canonical(key)}.${index}`, plan) };
  });
}

/** `name` keeps the saga ids of this generator distinct from those of others on the same key. */
function reads(key: Json, name: string): Generator {
  const plan = { parallel: COMPANIES.map((company) => change(company, key, 0)) };
  return fromFunction((index) => ({
    f: 'read',
    value: request(`${name} ${canonical(key)}.${index}`, plan),
  }));
}

const attempts = (generator: Generator): Generator => untilOk(delay(ATTEMPT_GAP_MS, generator));

export const transfer: Workload = {
  name: 'transfer',
  summary:
    'transfer money between services in sagas that lock their accounts; every read must show the same total',
  operations: {
    transfer:
      '{ key, value: { id, isolated, plan } } transfers money in a saga; fails if the saga was compensated (undone)',
    read: '{ key, value: { id, isolated, plan } } returns the balance of each account of this key',
    audit: AUDIT,
  },
  generator: (options) =>
    concurrentKeys(countContenders(options, CONTENDERS), numberedKeys, (key) =>
      limit(
        OPERATIONS_PER_KEY,
        weightedMix([1 - READ_SHARE, transfers(key)], [READ_SHARE, reads(key, 'read')]),
      ),
    ),
  progressGenerator: () =>
    onKey('progress', sequence(attempts(transfers('progress')), attempts(reads('progress', 'read')))),
  finalGenerator: ({ keys }) =>
    phases(
      audit,
      concurrentKeys(1, keys, (key) => attempts(reads(key, 'last read'))),
    ),
  checkers: [saga, bank({ total: COMPANIES.length * OPENING_BALANCE })],
};
