/**
 * Transactions over many keys, as in Elle's workloads: lists that are appended to, and registers that are written. Each
 * value is written once, so a read tells which transactions came before it.
 *
 * The keys are in groups. A group is used for a while and then read as a whole. So lists stay short, and writes that
 * were lost are found.
 *
 * A weak isolation level lets every read miss a write. So durability is a check of its own, on the final reads.
 */
import { durability } from '../../checkers/durability/checker.ts';
import { isolation, type IsolationCheckerOptions } from '../../checkers/isolation/checker.ts';
import type { Level } from '../../checkers/isolation/levels.ts';
import { requireLevel } from '../../checkers/isolation/level-names.ts';
import {
  defer,
  fromFunction,
  op,
  repeat,
  sequence,
  sleep,
  type Generator,
} from '../../harness/generator/index.ts';
import type { Json } from '../../harness/base/json.ts';
import type { Random } from '../../harness/base/random.ts';
import {
  type Signatures,
  type TypedWorkload,
  defineWorkload,
  is,
} from '../../harness/run/target/define-workload.ts';
import { numberOf, onManyKeys, readEveryKey, updateAndRead } from './keys.ts';
import { requireOptions } from './messages/common.ts';
import { KEY_SETTINGS, type KeySettings, applySettings } from './variation.ts';

/** Keys in a group. The key of an operation is the number of its group. */
const KEYS = 5;

interface Shape {
  readonly maxSteps: number;
  readonly readShare: number;
}

const DEFAULT_SHAPE: Shape = { maxSteps: 4, readShare: 0.5 };
/** In a run that varies, each group picks from these. */
const MAX_STEPS = [2, 4, 4, 8];
const READ_SHARES = [0.25, 0.5, 0.5, 0.75];

export const keyIn = (group: number, number: number): number => group * KEYS + number;

/** The steps of the group's transaction with this index. No value is written twice. */
export function drawSteps(
  write: string,
  group: number,
  index: number,
  random: Random,
  { maxSteps, readShare }: Shape = DEFAULT_SHAPE,
): (readonly Json[])[] {
  return Array.from({ length: 1 + random.int(maxSteps) }, (_, step) => {
    const key = keyIn(group, random.int(KEYS));
    return random.chance(readShare) ? ['r', key, null] : [write, key, 1 + index * maxSteps + step];
  });
}

function transactions(write: string, group: number, given: Partial<Shape>, varies = false): Generator {
  const withDefaults = (defaults: Shape): Generator => {
    const { maxSteps = defaults.maxSteps, readShare = defaults.readShare } = given;
    const shape = { maxSteps: Math.floor(maxSteps), readShare };
    return fromFunction((index, { random }) => ({
      f: 'txn',
      value: drawSteps(write, group, index, random, shape),
    }));
  };
  if (!varies) return withDefaults(DEFAULT_SHAPE);
  return defer(({ random }) =>
    withDefaults({ maxSteps: random.pick(MAX_STEPS), readShare: random.pick(READ_SHARES) }),
  );
}

export function readAll(group: number): Generator {
  const steps = Array.from({ length: KEYS }, (_, number): Json => ['r', keyIn(group, number), null]);
  return repeat(op('txn', steps));
}

/** The group of the operations that prove progress. The other groups are numbered from 0. */
const PROGRESS = -1;

/** The options of `listAppend.with()` and `rwRegister.with()`. */
export interface TransactionOptions extends KeySettings {
  /** The isolation level that must hold. Default: `strict-serializable`. */
  readonly consistency?: Level;
  /**
   * How long to wait for replicas to catch up before the final reads, in milliseconds. At most 12,000. Default: 0 for
   * `strict-serializable`, otherwise 1,000.
   */
  readonly settleMs?: number;
  /**
   * The maximum number of steps in a transaction that writes, from 1 to 100. Default: 4. For an external system, the
   * default varies from 2 to 8.
   */
  readonly maxSteps?: number;
  /**
   * The share of reads among the steps of a transaction that writes, from 0 to 0.9. Default: 0.5. For an external
   * system, the default varies from 0.25 to 0.75.
   */
  readonly readShare?: number;
}

const READ_REQUEST = is.tuple(is.exactly('r'), is.number, is.null);
const APPEND = is.tuple(is.exactly('append'), is.number, is.number);
const WRITE = is.tuple(is.exactly('w'), is.number, is.number);
const LIST_READ = is.tuple(is.exactly('r'), is.number, is.either(is.list(is.number), is.null));
const VALUE_READ = is.tuple(is.exactly('r'), is.number, is.either(is.number, is.null));

export const listOperations = {
  txn: {
    does:
      '{ value: [["r", key, null], ["append", key, element], …] } runs a transaction; ' +
      'returns its steps with the lists that were read',
    value: is.list(is.either(READ_REQUEST, APPEND)),
    returns: is.list(is.either(LIST_READ, APPEND)),
  },
};

const registerOperations = {
  txn: {
    does:
      '{ value: [["r", key, null], ["w", key, value], …] } runs a transaction; ' +
      'returns its steps with the values that were read',
    value: is.list(is.either(READ_REQUEST, WRITE)),
    returns: is.list(is.either(VALUE_READ, WRITE)),
  },
};

/** A workload of transactions, with the checkers `isolation` and `durability`. */
type Transactions<Name extends string, Declared> = TypedWorkload<Name, Declared, 'isolation' | 'durability'>;

/** The type of `listAppend` and `rwRegister`. */
export type TransactionWorkload<Name extends string = never, Declared = Signatures> = Transactions<
  Name,
  Declared
> & {
  /**
   * Returns a copy of this workload with the given options. Throws a UsageError if an option is invalid.
   *
   * @example listAppend.with({ consistency: 'snapshot-isolation' })
   */
  with(options: TransactionOptions): Transactions<Name, Declared>;
};

interface Kind<Name, Declared> {
  readonly name: Name;
  readonly write: 'append' | 'w';
  /** The end of the summary's phrase "run transactions that". */
  readonly does: string;
  readonly operations: Declared;
}

const STRICT = 'strict-serializable';
const SETTLE_MS = 1000;
/** The final operations together may take 15 s. */
const SETTLE_MS_MAX = 12_000;
const ADVICE =
  "If the system guarantees a weaker isolation level, set it on the workload: .with({ consistency: '<level>' }).";

const OPTIONS = {
  consistency: 'any',
  settleMs: { least: 0, most: SETTLE_MS_MAX },
  ...KEY_SETTINGS,
  maxSteps: { least: 1, most: 100 },
  readShare: { least: 0, most: 0.9 },
} as const;

/**
 * Reads of registers do not show the order of the writes. Every level from read committed on implies that writes follow
 * reads. Read uncommitted needs that assumption too, as in Maelstrom: without it, no history shows a write cycle.
 */
function orderOfWrites(consistency: Level): IsolationCheckerOptions {
  const assume = { writesFollowReads: true };
  return consistency === STRICT ? { assume, implied: { linearizableKeys: true } } : { assume };
}

function createWorkload<Name extends string, Declared extends Signatures>(
  kind: Kind<Name, Declared>,
  options: TransactionOptions,
): Transactions<Name, Declared> {
  const { name, write, does, operations } = kind;
  requireOptions(name, options, OPTIONS);
  const consistency = requireLevel(
    options.consistency ?? STRICT,
    `options of the workload ${name}: consistency`,
  );
  const isStrict = consistency === STRICT;
  const { settleMs = isStrict ? 0 : SETTLE_MS } = options;
  const writeOrder = write === 'w' ? orderOfWrites(consistency) : {};
  const advice = isStrict ? { advice: ADVICE } : {};
  return defineWorkload({
    name,
    summary:
      `run transactions that ${does}; the isolation level must be ${consistency}; ` +
      'no committed write may be lost',
    operations,
    generator: (clients) =>
      onManyKeys(applySettings(clients, options), (group) => ({
        updates: transactions(write, group, options, clients.varies),
        reads: readAll(group),
      })),
    progressGenerator: () =>
      updateAndRead(
        fromFunction((index) => ({ f: 'txn', value: [[write, keyIn(PROGRESS, 0), 1 + index]] })),
        readAll(PROGRESS),
        PROGRESS,
      ),
    repeatable: ['txn'],
    finalGenerator({ keys }) {
      const reads = readEveryKey(keys, (key) => readAll(numberOf(key)));
      return settleMs === 0 ? reads : sequence(sleep(settleMs), reads);
    },
    checkers: [isolation({ consistency: [consistency], ...writeOrder, ...advice }), durability()],
  });
}

function withOptions<Name extends string, Declared extends Signatures>(
  kind: Kind<Name, Declared>,
): TransactionWorkload<Name, Declared> {
  return { ...createWorkload(kind, {}), with: (options) => createWorkload(kind, options) };
}

/**
 * Runs transactions on lists, and checks their isolation level.
 * @example
 * type Step = ['append', number, number] | ['r', number, number[] | null];
 * export default defineTarget({
 *   name: 'lists',
 *   system: compose('compose.yaml'),
 *   // The server gets [['append', 1, 7], ['r', 1, null]], and responds with [['append', 1, 7], ['r', 1, [7]]].
 *   client: { txn: ({ post, value }) => post<Step[]>('8080', '/transaction', value) },
 *   workloads: [listAppend.with({ consistency: 'snapshot-isolation' })],
 * });
 */
export const listAppend = withOptions({
  name: 'list-append',
  write: 'append',
  does: 'append to and read several lists',
  operations: listOperations,
});

export const rwRegister = withOptions({
  name: 'rw-register',
  write: 'w',
  does: 'write and read several registers',
  operations: registerOperations,
});
