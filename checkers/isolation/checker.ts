/** A checker for workloads: `isolation({ consistency: ['serializable'] })`. Each kind of anomaly is a problem. */
import type { Checker, Examined, Problem } from '../../harness/history/checker.ts';
import { pairCalls, type History } from '../../harness/history/operation.ts';
import type { JsonObject } from '../../harness/json.ts';
import { leftOutOf } from '../weaker/client-calls.ts';
import { NOTHING_TO_JUDGE } from './doubts.ts';
import { checkIsolation, type IsolationOptions, type IsolationResult } from './index.ts';
import type { AnomalyExample } from './report.ts';
import { pictureOf } from './picture.ts';
import { stepsIn } from './recorder.ts';

const FUNCTIONS = ['txn', 'init'];

export function isolation(options: IsolationOptions = {}): Checker {
  return {
    name: 'isolation',
    prefixClosed: true,
    applies: (history) => history.some(({ f }) => f === 'txn'),
    async check(history, { timeoutMs }) {
      const transactions = history.filter(({ f }) => FUNCTIONS.includes(f));
      const result = await checkIsolation(transactions, { timeoutMs, ...options });
      const { valid, summary, why, examined } = result;
      const isIdle = why?.endsWith(NOTHING_TO_JUDGE) === true;
      return {
        valid,
        summary: isIdle ? `${summary} ${examined.remedy ?? ''}` : summary,
        problems: problemsOf(result, transactions),
        examined: withLeftOut(result, history),
        details: { ...result } as unknown as JsonObject,
      };
    },
  };
}

/**
 * Operations with other functions matter if they look like transactions. They also matter if a read shows a value
 * that no transaction wrote, because one of them may have written it.
 */
function withLeftOut({ examined, anomalies }: IsolationResult, history: History): Examined {
  const others = pairCalls(history.filter(({ f }) => !FUNCTIONS.includes(f)));
  const isUnexplained = anomalies.some(({ name }) => name === 'garbage-read');
  const leftOut = leftOutOf(others, ({ invoke }) => isUnexplained || stepsIn(invoke.value).length > 0);
  if (!leftOut.some(({ matters }) => matters)) return { ...examined, leftOut };
  return {
    ...examined,
    leftOut,
    remedy: 'Record every operation on these keys as a `txn` with a list of steps.',
  };
}

/** The anomalies that are reasons for the verdict. If there are none, the level's own evidence. */
function problemsOf({ valid, anomalies, violated }: IsolationResult, history: History): readonly Problem[] {
  if (valid !== false) return [];
  const forbidden = anomalies.filter(({ isForbidden }) => isForbidden);
  if (forbidden.length === 0) {
    return violated.map(({ level, anomaly, example }) => ({
      ...problem(`${anomaly} rules out ${level}`, example),
      ...pictureOf(anomaly, example, history),
    }));
  }
  return forbidden.map(({ name, count, examples }) => {
    const [shortest] = examples.toSorted((a, b) => a.transactions.length - b.transactions.length);
    const title = count === 1 ? name : `${name} (${count} times)`;
    return { ...problem(title, shortest), ...pictureOf(name, shortest, history) };
  });
}

function problem(title: string, { explanation, transactions }: AnomalyExample): Problem {
  const steps = transactions.map(({ name, text }) => ` ${name}: ${text}.`).join('');
  const operations = transactions.flatMap(({ invoked, returned }) =>
    returned === null ? [invoked] : [invoked, returned],
  );
  return { title, explanation: `${explanation}.${steps}`, operations };
}
