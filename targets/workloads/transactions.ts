/**
 * Transactions over many keys, as in Elle's workloads: lists that are appended to, and registers that are written. Each
 * value is written once, so a read tells which transactions came before it.
 *
 * The keys are in groups. A group is used for a while and then read as a whole. So lists stay short, and writes that
 * were lost are found.
 *
 * A weak isolation level lets every read miss a write. So durability is a check of its own, on the final reads.
 */
import { durability, isolation, type IsolationCheckerOptions, type Level } from '../../checkers/index.ts';
import { requireLevel } from '../../checkers/isolation/level-names.ts';
import { UsageError } from '../../harness/base/errors.ts';
import { fromFunction, op, repeat, sequence, sleep, type Generator } from '../../harness/generator/index.ts';
import type { Json } from '../../harness/base/json.ts';
import type { Random } from '../../harness/base/random.ts';
import type { Workload } from '../../harness/run/target.ts';
import { numberOf, onManyKeys, readEveryKey, updateAndRead } from './keys.ts';

/** Keys in a group. The key of an operation is the number of its group. */
const KEYS = 5;
const STEPS = 4;
const READ_SHARE = 0.5;

export const keyIn = (group: number, number: number): number => group * KEYS + number;

/** The steps of the group's transaction with this index. No value is written twice. */
export function drawSteps(write: string, group: number, index: number, random: Random): (readonly Json[])[] {
  return Array.from({ length: 1 + random.int(STEPS) }, (_, step) => {
    const key = keyIn(group, random.int(KEYS));
    return random.chance(READ_SHARE) ? ['r', key, null] : [write, key, 1 + index * STEPS + step];
  });
}

function transactions(write: string, group: number): Generator {
  return fromFunction((index, { random }) => ({ f: 'txn', value: drawSteps(write, group, index, random) }));
}

export function readAll(group: number): Generator {
  const steps = Array.from({ length: KEYS }, (_, number): Json => ['r', keyIn(group, number), null]);
  return repeat(op('txn', steps));
}

/** The group of the operations that prove progress. The other groups are numbered from 0. */
const PROGRESS = -1;

export interface TransactionOptions {
  /** The isolation level that must hold. Default: `strict-serializable`. */
  readonly consistency?: Level;
  /**
   * Milliseconds for replicas to catch up before the final reads, at most 12,000. Default: 1,000, and none for
   * `strict-serializable`.
   */
  readonly settleMs?: number;
}

export interface TransactionWorkload extends Workload {
  /**
   * The same workload with other options. Throws a UsageError for a wrong one.
   *
   * @example listAppend.with({ consistency: 'snapshot-isolation' })
   */
  with(options: TransactionOptions): Workload;
}

interface Kind {
  readonly name: string;
  readonly write: 'append' | 'w';
  /** Completes "transactions that …". */
  readonly does: string;
  readonly txn: string;
}

const STRICT = 'strict-serializable';
const SETTLE_MS = 1000;
/** The final operations together may take 15 s. */
const SETTLE_MS_MAX = 12_000;
const ADVICE = "If the system promises less, give the workload its level: .with({ consistency: '<level>' }).";

function checked(name: string, options: TransactionOptions): Required<TransactionOptions> {
  const place = `options of the workload ${name}`;
  if (
    typeof options !== 'object' ||
    Object.keys(options).some((key) => key !== 'consistency' && key !== 'settleMs')
  ) {
    throw new UsageError(`${place}: expected { consistency, settleMs }, got ${JSON.stringify(options)}`);
  }
  const consistency = requireLevel(options.consistency ?? STRICT, `${place}: consistency`);
  const { settleMs = consistency === STRICT ? 0 : SETTLE_MS } = options;
  if (Number.isFinite(settleMs) && settleMs >= 0 && settleMs <= SETTLE_MS_MAX)
    return { consistency, settleMs };
  throw new UsageError(
    `${place}: settleMs: expected a number from 0 to ${SETTLE_MS_MAX}, got ${JSON.stringify(settleMs)}`,
  );
}

/**
 * Reads of registers do not show the order of the writes. Every level from read committed on implies that writes follow
 * reads. Read uncommitted needs that assumption too, as in Maelstrom: without it, no history shows a write cycle.
 */
function orderOfWrites(consistency: Level): IsolationCheckerOptions {
  const assume = { writesFollowReads: true };
  return consistency === STRICT ? { assume, implied: { linearizableKeys: true } } : { assume };
}

function workloadOf(kind: Kind, options: TransactionOptions): Workload {
  const { name, write, does, txn } = kind;
  const { consistency, settleMs } = checked(name, options);
  return {
    name,
    summary: `transactions that ${does}; must satisfy ${consistency}, and nothing is lost`,
    operations: { txn },
    generator: (clients) =>
      onManyKeys(clients, (group) => ({ updates: transactions(write, group), reads: readAll(group) })),
    progressGenerator: () =>
      updateAndRead(
        fromFunction((index) => ({ f: 'txn', value: [[write, keyIn(PROGRESS, 0), 1 + index]] })),
        readAll(PROGRESS),
        PROGRESS,
      ),
    finalGenerator({ keys }) {
      const reads = readEveryKey(keys, (key) => readAll(numberOf(key)));
      return settleMs === 0 ? reads : sequence(sleep(settleMs), reads);
    },
    checkers: [
      isolation({
        consistency: [consistency],
        ...(write === 'w' && orderOfWrites(consistency)),
        ...(consistency === STRICT && { advice: ADVICE }),
      }),
      durability(),
    ],
  };
}

function withOptions(kind: Kind): TransactionWorkload {
  return { ...workloadOf(kind, {}), with: (options) => workloadOf(kind, options) };
}

export const listAppend = withOptions({
  name: 'list-append',
  write: 'append',
  does: 'append to and read several lists',
  txn: '{ value: [["r", key, null], ["append", key, element], …] } returns the steps, with the lists read',
});

export const rwRegister = withOptions({
  name: 'rw-register',
  write: 'w',
  does: 'write and read several registers',
  txn: '{ value: [["r", key, null], ["w", key, value], …] } returns the steps, with the values read',
});
