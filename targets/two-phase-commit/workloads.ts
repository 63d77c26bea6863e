/**
 * The workloads of both commit protocols, and the events that their claims need. An operation whose steps stand between
 * ["begin"] and an ending, such as ["commit"], is an interactive transaction.
 */
import { transactionalStore } from '../../checkers/commit/store-model.ts';
import { transfers } from '../../checkers/commit/transfers.ts';
import { linearizable } from '../../checkers/linearizable/index.ts';
import type { Json } from '../../harness/base/json.ts';
import type { Random } from '../../harness/base/random.ts';
import { fromFunction } from '../../harness/generator/index.ts';
import type { Checker } from '../../harness/history/checker.ts';
import { isClient, type History } from '../../harness/history/operation.ts';
import type { Claim, Need } from '../../harness/run/target/claim.ts';
import type { Workload } from '../../harness/run/target/workload.ts';
import { safe, succeeded } from '../lib/claims.ts';
import { large } from '../lib/large-values.ts';
import { endedBy, isScript, type Ending } from '../lib/transactions/interactive-client.ts';
import { OPENING_BALANCE, STEPS_MAX } from '../lib/transactions/steps.ts';
import { untilDecided } from '../workloads/commit.ts';
import { bank } from '../workloads/bank.ts';
import { onManyKeys } from '../workloads/keys.ts';
import { drawSteps, keyIn, listAppend, readAll, rwRegister } from '../workloads/transactions.ts';

/** Shares of the transactions that are interactive, and of those in which clients think, abort or abandon. */
const SHARES = { interactive: 0.7, think: 0.15, abort: 0.15, abandon: 0.02 };
/** Long enough for a participant to restart meanwhile, and shorter than the targets' `idleMs`. */
const THINK_MS_MAX = 300;

function pickEnding(random: Random): Ending {
  const draw = random.next();
  if (draw < SHARES.abandon) return 'abandon';
  return draw < SHARES.abandon + SHARES.abort ? 'abort' : 'commit';
}

function perhapsInteractive(steps: readonly Json[], random: Random): readonly Json[] {
  if (!random.chance(SHARES.interactive)) return steps;
  const ending = pickEnding(random);
  return [['begin'], ...steps, random.chance(SHARES.think) ? [ending, random.int(THINK_MS_MAX)] : [ending]];
}

/** Wraps a checker so that it sees neither `in-doubt` operations nor the ["begin"] and ending of a transaction. */
function withStepsOnly({ name, prefixClosed = false, ...checker }: Checker): Checker {
  const stepsOnly = (history: History): History =>
    history
      .filter((entry) => !isClient(entry) || entry.f !== 'in-doubt')
      .map((entry) => (isScript(entry.value) ? { ...entry, value: entry.value.slice(1, -1) } : entry));
  return { name, prefixClosed, check: (history, context) => checker.check(stepsOnly(history), context) };
}

const INTERACTIVE_SYNTAX =
  'steps between ["begin"] and ["commit" | "abort" | "abandon", after ms] are sent one by one';

const interactive: Workload = {
  ...listAppend,
  name: 'interactive',
  summary:
    'append to and read lists, mostly in interactive transactions, some of which clients abort or abandon',
  operations: { txn: `${listAppend.operations['txn']}; ${INTERACTIVE_SYNTAX}` },
  generator: (options) =>
    onManyKeys(options, (group) => ({
      updates: fromFunction((index, { random }) => ({
        f: 'txn',
        value: perhapsInteractive(drawSteps('append', group, index, random), random),
      })),
      reads: readAll(group),
    })),
  checkers: listAppend.checkers.map(withStepsOnly),
};

/** Values that code easily mistakes for a missing one. */
const EMPTY_VALUES: readonly Json[] = [null, false, 0, '', [], {}];
/** Large values cost time, so only these groups of keys get them, from this transaction on. */
const LARGE = { groups: [0, 5, 20], from: 8 };

/** Transactions near the limits and beyond them. The store must refuse the first two. */
function largeSteps(group: number): readonly (readonly Json[])[] {
  const value = keyIn(group, 0);
  const list = keyIn(group, 1);
  const read = ['r', value, null];
  const append = (id: number): Json => ['append', list, large(id, 750_000)];
  return [
    [['w', value, large(1, 200_000)], ...Array.from({ length: STEPS_MAX - 1 }, () => read)],
    [['delete', list, null], append(2), append(3), append(4)],
    [['w', value, large(5, 1_500_000)], read],
    [['begin'], ['delete', list, null], append(6), ['r', list, null], ['commit']],
  ];
}

function drawAnySteps(group: number, index: number, random: Random): readonly Json[] {
  const steps = drawSteps('w', group, index, random).map((step): Json => {
    const [f, key, value] = step;
    if (f === 'r') return step;
    return random.pick([
      step,
      ['w', key, random.pick(EMPTY_VALUES)],
      ['delete', key, null],
      ['append', key, value],
    ]);
  });
  return perhapsInteractive(steps, random);
}

const anyValues: Workload = {
  ...rwRegister,
  name: 'any-values',
  summary:
    'transactions that delete keys and write null, empty and large values; must be strictly serializable',
  operations: {
    txn: `{ value: [["r" | "w" | "append" | "delete", key, value], …] } returns the steps; ${INTERACTIVE_SYNTAX}`,
  },
  generator: ({ concurrency }) =>
    onManyKeys(
      concurrency,
      (group) => {
        const largeTransactions = LARGE.groups.includes(group) ? largeSteps(group) : [];
        return {
          updates: fromFunction((index, { random }) => ({
            f: 'txn',
            value: largeTransactions[index - LARGE.from] ?? drawAnySteps(group, index, random),
          })),
          reads: readAll(group),
        };
      },
      // Values repeat, so each transaction with an unknown outcome makes the search much longer.
      { operations: 80, threadsMax: 5, processes: 10 },
    ),
  checkers: [withStepsOnly(linearizable(transactionalStore))],
};

const auditedBank: Workload = { ...bank, checkers: [...bank.checkers, transfers(OPENING_BALANCE)] };

export const workloads: readonly Workload[] = [
  auditedBank,
  listAppend,
  rwRegister,
  interactive,
  anyValues,
].map(untilDecided);

const interactiveEnded: Need = {
  unmet: 'the run did not both commit and abort interactive writes',
  remedy: 'use --workload interactive',
  isMet(run) {
    const writes = (value: Json): boolean => isScript(value) && value.some(([f]) => f === 'append');
    const aborted = run.history.filter(({ error }) => error === endedBy('abort'));
    return [aborted, succeeded(run, 'txn')].every((ended) => ended.some(({ value }) => writes(value)));
  },
};

const largeAndDeleted: Need = {
  unmet: 'the run did not commit both a delete and a read of a large value',
  remedy: 'run longer',
  isMet(run) {
    const steps = succeeded(run, 'txn').flatMap(({ value }) => value as readonly (readonly Json[])[]);
    // In this workload, the only non-empty strings are the labels of large values.
    const readsLarge = ([f, , value]: readonly Json[]): boolean =>
      f === 'r' && [value].flat().some((part) => typeof part === 'string' && part !== '');
    return steps.some(([f]) => f === 'delete') && steps.some(readsLarge);
  },
};

export const safetyClaims: readonly Claim[] = [
  safe('all participants decide alike', 'atomic-commitment'),
  safe('strict serializability', 'isolation'),
  safe(
    'interactive transactions are isolated, and aborted writes stay unseen',
    'isolation',
    interactiveEnded,
  ),
  safe('strict serializability with any values', 'linearizable'),
  safe('deletes and large values take effect', 'linearizable', largeAndDeleted),
  safe('no committed write is lost', 'durability'),
  safe('money is neither made nor lost', 'bank'),
  safe('only committed transfers take effect', 'transfers'),
];
