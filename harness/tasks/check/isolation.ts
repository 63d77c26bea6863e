/**
 * The property of transactional histories: which isolation level do they satisfy? `--consistency serializable` and the
 * like turn it into a yes or no, `--anomalies` asks for anomalies instead. Without either, a history of transactions is
 * recognised by its steps, and the property is strict serializability.
 */
import { formatCount, plural, formatTable } from '../../base/words.ts';
import type { IsolationResult } from '../../../checkers/isolation/index.ts';
import { UsageError } from '../../base/errors.ts';
import { defined, type Json } from '../../base/json.ts';
import { formatDuration } from '../../base/time.ts';
import type { Description } from './evidence.ts';
import type { Judgement, Property } from './property.ts';

/** A history of up to this many steps is also checked for the levels that the user did not name, for a short time. */
const SMALL_HISTORY_STEPS = 20_000;
const OTHER_LEVELS_MS = 2000;

export const isolationProperty: Property = {
  adjective: 'isolated as asked',
  meaning: '',
  accepts: [
    '--anomalies',
    '--init',
    '--linearizable-keys',
    '--sequential-keys',
    '--transaction-order',
    '--wfr-keys',
  ],
  isTimeless: true,
  honoursTimeout: true,
  isAboutTransactions: true,
  async check(source, { levels, anomalies, assume, timeoutMs }) {
    const { judgeTransactions, recordSteps, recordTransactions } =
      await import('../../../checkers/isolation/index.ts');
    const { readSteps, format } = source;
    // The reader of Plume's format turns the value 0 into nil, so the initial value must be turned too.
    const init = format === 'plume' && source.init === 0 ? null : source.init;
    const recorded = await (readSteps === undefined
      ? recordTransactions(source.operations, { init })
      : recordSteps(readSteps, { init }));
    const othersMs = recorded.transactions.steps.key.length > SMALL_HISTORY_STEPS ? 0 : OTHER_LEVELS_MS;
    assertTransactionsExist(assume?.transactionOrder ?? [], recorded.transactions.length);
    const result = judgeTransactions(recorded, {
      ...(levels !== undefined && { consistency: levels, othersMs }),
      ...defined({ anomalies, assume }),
      isTimed: format !== 'plume',
      // Known only after the first operation was read.
      lacksStarts: source.info.timeless,
      init: init ?? null,
      timeoutMs,
    });
    const { valid, examined, asked } = result;
    // The default level depends on whether the history has times, so the result names the level that was checked.
    const defaultLevel = (levels ?? anomalies) === undefined && { consistency: asked.join() };
    return { valid, examined, result, ...defaultLevel, notes: suggestInit(result, init) };
  },
  async listProblems({ result }: Judgement<IsolationResult>, history) {
    return (await import('../../../checkers/isolation/checker.ts')).problemsOf(result, history);
  },
  describe: ({ result }: Judgement<IsolationResult>): Description => {
    const { examined, transactions, tookMs, valid } = result;
    const isEmpty = valid === 'unknown' && examined.judged === 0;
    const summary = isEmpty ? `${result.summary} ${examined.remedy ?? ''}` : result.summary;
    const measured = `${plural(transactions, 'transaction')}, ${formatDuration(tookMs)}`;
    const violations = valid === false ? joinTitles(findReasons(result)) : '';
    const why = valid === 'unknown' ? summary : violations;
    return {
      summary,
      measured,
      brief: `(${measured})  ${why}`.trimEnd(),
      evidence: () => formatEvidence(findReasons(result)),
    };
  },
};

function assertTransactionsExist(order: readonly number[], count: number): void {
  const unknown = order.find((number) => number > count);
  if (unknown === undefined) return;
  throw new UsageError(
    `--transaction-order: there is no transaction ${unknown}; the last one of this history is ${count}`,
  );
}

function suggestInit({ valid, kind, anomalies }: IsolationResult, init: Json = null): readonly string[] {
  const hasGarbage = anomalies.some(({ name }) => name === 'garbage-read');
  if (valid === true || !hasGarbage || kind !== 'rw-register' || init !== null) return [];
  return [
    'registers were assumed to start as nil; if they have a different initial value, pass it, as in --init 0',
  ];
}

const ANOMALIES_SHOWN = 3;

interface Reason {
  readonly title: string;
  readonly example: IsolationResult['violated'][number]['example'];
}

/** The reasons for the verdict. For a history that passes, the reasons why it misses the next stronger levels. */
function findReasons({ valid, anomalies, violated }: IsolationResult): readonly Reason[] {
  const forbidden = anomalies.filter(({ isForbidden }) => isForbidden);
  const violations: readonly Reason[] = forbidden.map(({ name, count, examples: [example] }) => {
    return { title: count === 1 ? name : `${name}, ${formatCount(count)} times`, example };
  });
  const missedLevels = violated.map(({ level, anomaly, example }) => ({
    title: `${anomaly} rules out ${level}`,
    example,
  }));
  const reasons = valid === false && violations.length > 0 ? violations : missedLevels;
  // One example often rules out several levels, and is shown only once.
  return [...Map.groupBy(reasons, ({ example }) => example.explanation).values()].map(([first]) => first);
}

const joinTitles = (reasons: readonly Reason[]): string => reasons.map(({ title }) => title).join('; ');

function formatEvidence(reasons: readonly Reason[]): readonly string[] {
  const others = reasons.slice(ANOMALIES_SHOWN);
  return [
    ...reasons.slice(0, ANOMALIES_SHOWN).flatMap(formatReason),
    ...(others.length > 0 ? ['', `  Also ${joinTitles(others)}; --json lists all`] : []),
  ];
}

function formatReason({ title, example: { explanation, cycle, transactions } }: Reason): readonly string[] {
  const reasons =
    cycle.length === 0
      ? explanation.split(/; |\. (?=But )/)
      : cycle.map(({ from, to, type, why }) => `${from} before ${to} (${type}): ${why}`);
  const rows = transactions.map(({ name, process, invoked, returned, text }) => [
    name,
    String(process),
    returned === null ? `${invoked}–` : `${invoked}–${returned}`,
    text,
  ]);
  return [
    '',
    cycle.length === 0 ? `  ${title}:` : `  ${title}: these transactions have no possible order`,
    ...reasons.map((reason) => `    ${reason}`),
    ...(rows.length === 0 ? [] : formatTable(['', 'process', 'index', ''], ...rows)),
  ];
}
