/**
 * The properties of `--checker`: each asks a checker for a workload, with the options that the checker takes. Such a
 * checker knows what the operations mean, so there is no model to name.
 */
import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { isDecimal, type Decimal } from '../../base/decimal.ts';
import { defined } from '../../base/json.ts';
import { UsageError } from '../../base/errors.ts';
import type { Checker, Problem, Verdict } from '../../history/checker.ts';
import type { History } from '../../history/operation.ts';
import { describeProblems } from './evidence.ts';
import {
  checkWhole,
  describeTimed,
  type CheckerName,
  type CheckOptions,
  type Judgement,
  type Property,
  type SpecialOption,
} from './property.ts';
import type { CheckSource } from './reading/source.ts';

function workloadProperty(
  meaning: string,
  accepts: readonly SpecialOption[],
  createChecker: (options: CheckOptions, source: CheckSource) => Promise<Checker>,
): Property {
  return {
    adjective: 'valid',
    meaning,
    accepts,
    honoursTimeout: true,
    async check(source, options, listener) {
      const { maxStalenessNs = 0, timeoutMs } = options;
      const checker = await createChecker(options, source);
      const check = async (history: History): Promise<Verdict> =>
        checker.check(history, { logs: {}, timeoutMs });
      return checkWhole(source, listener, check, { measuresTime: maxStalenessNs > 0 });
    },
    describe: describeTimed(describeProblems),
    listProblems,
  };
}

function listProblems({ result }: Judgement<Verdict | null>): readonly Problem[] {
  return result?.problems ?? [];
}

/** A user's checker may never return, so it runs in a thread that can be ended. */
export const ownProperty: Property = {
  adjective: 'valid',
  meaning: '',
  accepts: [],
  async check(source, { checker: given = '', timeoutMs }, listener) {
    const checker = await loadChecker(given);
    const { runChecker, unfinishedResult } = await import('../../run/checks/run-checker.ts');
    const check = async (history: History): Promise<Verdict> =>
      checker.applies?.(history, {}) === false
        ? unfinishedResult(checker.name, `The checker ${checker.name} does not apply to this history.`, 0)
        : runChecker(checker, history, { logs: {}, timeoutMs });
    const judgement = await checkWhole(source, listener, check);
    return { ...judgement, notes: judgement.result.notes ?? [] };
  },
  describe: describeTimed(describeProblems),
  listProblems,
};

/** Throws a UsageError unless `./mine.ts` or `./mine.ts#export` names a checker. */
export async function loadChecker(text: string): Promise<Checker> {
  const { importUserModule, whyNotLoaded } = await import('../../base/loading/loader.ts');
  const [path, name = 'default'] = text.split('#') as [string, string?];
  if (!existsSync(path)) throw new UsageError(`--checker: there is no file ${path}`);
  const exports = await importUserModule(pathToFileURL(resolve(path)).href).catch((error: unknown) => {
    throw new UsageError(`--checker: cannot load ${path}: ${whyNotLoaded(error)}`, { cause: error });
  });
  const found = exports[name] as Partial<Checker> | null | undefined;
  if (typeof found?.check === 'function' && typeof found.name === 'string') return found as Checker;
  throw new UsageError(
    `--checker: the export "${name}" of ${path} is not a checker: expected an object with name and check; ` +
      `the module exports ${Object.keys(exports).join(', ') || 'nothing'}`,
  );
}

function getInitialSum({ path, init = 0 }: CheckSource): Decimal {
  if (isDecimal(init)) return init;
  throw new UsageError(`${path}: --init: expected a number, the initial value of the counter`);
}

function maelstromProperty(
  meaning: string,
  name: 'recordedSet' | 'recordedCounter' | 'recordedEcho',
): Property {
  return workloadProperty(
    meaning,
    name === 'recordedEcho' ? [] : ['--nil-reads'],
    async () => (await import('../../../checkers/workloads/maelstrom-recorded.ts'))[name],
  );
}

export const workloadProperties: Readonly<Record<CheckerName, Property>> = {
  set: workloadProperty(
    'every final read shows each added element once, and shows no other element',
    ['--nil-reads'],
    async () => (await import('../../../checkers/workloads/set.ts')).set,
  ),
  'set-full': workloadProperty(
    'like set, but also checks earlier reads for duplicates, unknown elements and --max-staleness',
    ['--max-staleness', '--nil-reads'],
    async ({ maxStalenessNs }) => {
      const { setFull } = await import('../../../checkers/workloads/set-full.ts');
      return setFull(defined({ maxStalenessNs }));
    },
  ),
  counter: workloadProperty(
    'each read returns a sum that was possible while it ran',
    ['--init', '--nil-reads'],
    async (_, source) => {
      const { counter } = await import('../../../checkers/workloads/counter.ts');
      return counter({ init: getInitialSum(source) });
    },
  ),
  'total-queue': workloadProperty(
    'every enqueued element is dequeued exactly once (or more often, with --at-least-once)',
    ['--at-least-once'],
    async ({ atLeastOnce = false }) => {
      const { totalQueue } = await import('../../../checkers/workloads/total-queue.ts');
      return totalQueue.with({ atLeastOnce });
    },
  ),
  'unique-ids': workloadProperty(
    'no id is generated twice',
    ['--nil-reads'],
    async () => (await import('../../../checkers/workloads/unique-ids.ts')).uniqueIds,
  ),
  bank: workloadProperty(
    'each read returns balances with the same --total, and none is negative',
    ['--negative-balances', '--nil-reads', '--total'],
    async ({ total, negativeBalances }) => {
      const { bank } = await import('../../../checkers/workloads/bank.ts');
      return bank(defined({ total, negativeBalances }));
    },
  ),
  'long-fork': workloadProperty('reads agree on the order of the writes', ['--group'], async ({ group }) => {
    const { longFork } = await import('../../../checkers/workloads/long-fork.ts');
    return longFork(defined({ group }));
  }),
  'causal-reverse': workloadProperty(
    'if write A ended before write B began, every read that shows B shows A before B',
    ['--nil-reads', '--unordered'],
    async ({ unordered = false }) => {
      const { causalReverse } = await import('../../../checkers/workloads/causal-reverse.ts');
      return causalReverse({ unordered });
    },
  ),
  kafka: {
    ...workloadProperty(
      'each message of a log has one offset, and polls skip no message',
      ['--nil-reads'],
      async () => (await import('../../../checkers/workloads/kafka-recorded.ts')).recordedKafka,
    ),
    needsClients: true,
  },
  broadcast: maelstromProperty('the final reads show every acknowledged message', 'recordedSet'),
  'g-set': maelstromProperty('grow-only set: the final reads show every acknowledged element', 'recordedSet'),
  'g-counter': maelstromProperty(
    'grow-only counter: the final reads return the sum of the additions',
    'recordedCounter',
  ),
  'pn-counter': maelstromProperty(
    'counter with increments and decrements: the final reads return their sum',
    'recordedCounter',
  ),
  echo: maelstromProperty('each request gets its own text back in the response', 'recordedEcho'),
  subkeys: workloadProperty(
    'a read that finds a subkey also finds those that the same client wrote before it',
    [],
    async () => (await import('../../../checkers/workloads/subkeys.ts')).subkeyOrder,
  ),
  durability: workloadProperty(
    'the last read of each key shows the acknowledged writes, including the writes of transactions',
    ['--nil-reads', '--siblings'],
    async ({ siblings = false }) => {
      const { durability } = await import('../../../checkers/durability/checker.ts');
      return durability({ siblings });
    },
  ),
};
