/**
 * Registers and transactions: splitbrain's own workloads, in Maelstrom's messages. Programs in typed languages rely on
 * keys and values that are non-negative integers. The operations that prove progress use other keys, and are left out.
 */
import { z } from 'zod';
import { isolationLevels } from '../../checkers/index.ts';
import type { Level } from '../../checkers/isolation/levels.ts';
import type { Json } from '../../harness/base/json.ts';
import { nothing } from '../../harness/generator/index.ts';
import type { Checker } from '../../harness/history/checker.ts';
import type { Workload } from '../../harness/run/target/workload.ts';
import { register } from '../workloads/register.ts';
import { type TransactionWorkload, listAppend, rwRegister } from '../workloads/transactions.ts';
import { COUNT, onKeyPool } from './key-pool.ts';
import { type Adjustable, VALUE, adjustable, listOf, plain, workloadOf } from './workload.ts';

const KEY_DOES_NOT_EXIST = 20;

function withoutProgress(workload: Workload): Workload {
  const copy = { ...workload };
  delete copy.progressGenerator;
  return copy;
}

export const linKv = plain({
  ...withoutProgress(register),
  name: 'lin-kv',
  requests: {
    read: ({ key }) => ({
      type: 'read',
      body: { key },
      result: ['value', VALUE],
      nullOn: KEY_DOES_NOT_EXIST,
    }),
    write: ({ key, value }) => ({ type: 'write', body: { key, value } }),
    cas({ key, value }) {
      const [from, to] = value as readonly Json[];
      return { type: 'cas', body: { key, from, to } };
    },
  },
});

type Step = readonly [f: string, key: number, value: number | null];

/** The schema of an answer, which repeats the steps of its request with the results of the reads filled in. */
function answerSchema(steps: readonly Step[], read: z.ZodType<Json>): z.ZodType<Json> {
  const [first, ...rest] = steps.map(([f, key, value]) =>
    z.tuple([z.literal(f), z.literal(key), f === 'r' ? read : z.literal(value)]),
  );
  return z.tuple([first, ...rest]);
}

const LEVEL = z.enum(isolationLevels);
const OPTIONS = z.strictObject({
  /** The isolation level that must hold, or a list of levels. Default: `strict-serializable`. */
  consistency: z
    .union(
      [LEVEL, z.array(LEVEL).min(1)],
      `expected one of these isolation levels, or a list of them: ${isolationLevels.join(', ')}`,
    )
    .default('strict-serializable'),
  /**
   * The number of keys in use at a time. If you set this option, `maxTxnLength` or `maxWritesPerKey`, clients generate
   * transactions as Maelstrom does. The default is then 10.
   */
  keyCount: COUNT.optional(),
  /** The maximum number of steps in a transaction. With Maelstrom's transactions (see `keyCount`), the default is 4. */
  maxTxnLength: COUNT.optional(),
  /** The number of writes to each key. With Maelstrom's transactions (see `keyCount`), the default is 16. */
  maxWritesPerKey: COUNT.optional(),
});

type Options = z.output<typeof OPTIONS>;

/** Transactions as Maelstrom draws them, with its defaults. No final reads follow. */
function maelstromGenerators(
  f: string,
  { keyCount = 10, maxTxnLength = 4, maxWritesPerKey = 16 }: Omit<Options, 'consistency'>,
): Pick<Workload, 'generator' | 'finalGenerator'> {
  const generator = onKeyPool({ keyCount, maxWritesPerKey }, ({ random, read, write }) => ({
    f: 'txn',
    value: Array.from({ length: 1 + random.int(maxTxnLength) }, () => {
      if (random.chance(0.5)) return ['r', read(), null];
      const { key, nth } = write();
      return [f, key, nth];
    }),
  }));
  return { generator: () => generator, finalGenerator: () => nothing };
}

/** Maelstrom checks only isolation levels, not durability: a totally available node need not replicate writes. */
function isolationCheckers(base: TransactionWorkload, levels: readonly Level[]): Checker[] {
  return levels.flatMap((consistency) =>
    base
      .with({ consistency })
      .checkers.filter(({ name }) => name !== 'durability')
      .map((checker) => (levels.length === 1 ? checker : { ...checker, name: consistency })),
  );
}

function transactionWorkload(
  base: TransactionWorkload,
  write: string,
  read: z.ZodType<Json>,
): Adjustable<z.input<typeof OPTIONS>> {
  return adjustable(OPTIONS, ({ consistency, ...keys }) => {
    const levels = [...new Set([consistency].flat())];
    const usesKeyPool = Object.keys(keys).length > 0;
    return workloadOf({
      ...withoutProgress(base.with({})),
      ...(usesKeyPool && maelstromGenerators(write, keys)),
      name: `txn-${base.name}`,
      summary: `run ${base.name} transactions; the isolation level must be ${levels.join(' and ')}`,
      requests: {
        txn: ({ value }) => ({
          type: 'txn',
          body: { txn: value },
          result: ['txn', answerSchema(value as readonly Step[], read)],
        }),
      },
      checkers: isolationCheckers(base, levels),
    });
  });
}

export const txnListAppend = transactionWorkload(listAppend, 'append', listOf(z.int()));
export const txnRwRegister = transactionWorkload(rwRegister, 'w', z.int().nullable());
