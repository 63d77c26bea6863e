/** A checker for workloads: `isolation({ consistency: ['serializable'] })`. Each kind of anomaly is a problem. */
import type { Checker, Examined, Problem } from '../../harness/history/checker.ts';
import { pairCalls, type History } from '../../harness/history/operation.ts';
import type { Named } from '../../harness/history/tag.ts';
import { formatList } from '../../harness/base/words.ts';
import type { JsonObject } from '../../harness/base/json.ts';
import { leftOutOf } from '../common/calls.ts';
import { lacksEvidence } from './unknown-reasons.ts';
import type { Assumptions } from './graph/assumptions.ts';
import { checkIsolation, type IsolationOptions, type IsolationResult } from './index.ts';
import { weakerThan, type Level } from './levels.ts';
import type { AnomalyExample } from './report.ts';
import { pictureOf } from './picture.ts';
import { stepsIn } from './recorder.ts';
import { summaryOf } from './summary.ts';

const FUNCTIONS = ['txn', 'init'];

export interface IsolationCheckerOptions extends IsolationOptions {
  /**
   * Assumptions about the order of a register's values that follow from the levels in `consistency`. They make the
   * check faster. They need not hold at weaker levels, so the summary of a failure then omits weaker levels.
   */
  readonly implied?: Assumptions;
  /** A sentence that the checker adds to the summary of a failure, such as a hint on what to change. */
  readonly advice?: string;
}

/** Fails if transactions show an anomaly that the isolation level forbids. */
export function isolation(options: IsolationCheckerOptions = {}): Checker & Named<'isolation'> {
  const assume = { ...options.assume, ...options.implied };
  return {
    name: 'isolation',
    prefixClosed: true,
    // Transactions under another function name must make the verdict `unknown`, not make the checker inapplicable.
    applies: (history) => history.some(({ f, value }) => f === 'txn' || stepsIn(value).length > 0),
    async check(history, { timeoutMs }) {
      const transactions = history.filter(({ f }) => FUNCTIONS.includes(f));
      const result = await checkIsolation(transactions, { timeoutMs, ...options, assume });
      return {
        valid: result.valid,
        summary: summarySentences(result, options).join(' ').trimEnd(),
        problems: problemsOf(result, transactions),
        examined: withLeftOut(result, history),
        details: { ...result } as unknown as JsonObject,
      };
    },
  };
}

function summarySentences(
  result: IsolationResult,
  { implied, advice = '' }: IsolationCheckerOptions,
): string[] {
  const { valid, summary, why, asked, levels, examined } = result;
  if (valid !== false) return [summary, lacksEvidence(why) ? (examined.remedy ?? '') : ''];
  if (implied === undefined) return [summary, advice];
  const broken = asked.filter((level) => levels[level] === false);
  return [summaryOf(broken, { ...result, strongest: [], violated: [], isComplete: false }), advice];
}

/**
 * Operations with other functions matter if they look like transactions. If a read shows a value that no transaction
 * wrote, all operations with an argument matter, because one of them may have written it.
 */
function withLeftOut({ examined, anomalies }: IsolationResult, history: History): Examined {
  const others = pairCalls(history.filter(({ f }) => !FUNCTIONS.includes(f)));
  const isUnexplained = anomalies.some(({ name }) => name === 'garbage-read');
  const leftOut = leftOutOf(others, ({ invoke: { value } }) =>
    isUnexplained ? value !== null : stepsIn(value).length > 0,
  );
  if (!leftOut.some(({ matters }) => matters)) return { ...examined, leftOut };
  return {
    ...examined,
    leftOut,
    remedy: 'Record every operation on these keys as a `txn` with a list of steps.',
  };
}

/** A problem for each anomaly that makes the verdict false. Without such anomalies, it explains the violated levels. */
export function problemsOf(result: IsolationResult, history: History): readonly Problem[] {
  const { valid, asked, anomalies, violated } = result;
  if (valid !== false) return [];
  const toProblem = (
    name: string,
    count: number,
    excludes: readonly Level[],
    example: AnomalyExample,
  ): Problem => {
    const levels = formatList(brokenBy(excludes, asked));
    const times = count === 1 ? '' : ` (${count} times)`;
    const title = `${name}${times}${levels === '' ? '' : ` rules out ${levels}`}`;
    return { ...describeExample(title, example), ...pictureOf(name, example, history, levels) };
  };
  const forbidden = anomalies.filter(({ isForbidden }) => isForbidden);
  if (forbidden.length === 0) {
    return violated
      .filter(({ level }) => brokenBy([level], asked).length > 0)
      .map(({ level, anomaly, example }) => toProblem(anomaly, 1, [level], example));
  }
  return forbidden.map(({ name, count, excludes, examples }) => {
    const [shortest] = examples.toSorted((a, b) => a.transactions.length - b.transactions.length);
    return toProblem(name, count, excludes, shortest);
  });
}

/** The requested levels that imply one of the excluded levels. */
function brokenBy(excluded: readonly Level[], asked: readonly Level[]): readonly Level[] {
  return asked.filter((level) => weakerThan(level).some((implied) => excluded.includes(implied)));
}

function describeExample(title: string, { explanation, transactions }: AnomalyExample): Problem {
  const steps = transactions.map(({ name, text }) => ` ${name}: ${text}.`).join('');
  const operations = transactions.flatMap(({ invoked, returned }) =>
    returned === null ? [invoked] : [invoked, returned],
  );
  return { title, explanation: `${explanation}.${steps}`, operations };
}
