/** A checker for workloads: `isolation({ consistency: ['serializable'] })`. Each kind of anomaly is a problem. */
import type { Checker, Problem } from '../../harness/history/checker.ts';
import type { History } from '../../harness/history/operation.ts';
import type { JsonObject } from '../../harness/json.ts';
import { checkIsolation, type IsolationOptions, type IsolationResult } from './index.ts';
import type { AnomalyExample } from './report.ts';
import { pictureOf } from './picture.ts';

export function isolation(options: IsolationOptions = {}): Checker {
  return {
    name: 'isolation',
    prefixClosed: true,
    applies: (history) => history.some(({ f }) => f === 'txn'),
    async check(history, { timeoutMs }) {
      const transactions = history.filter(({ f }) => f === 'txn' || f === 'init');
      const result = await checkIsolation(transactions, { timeoutMs, ...options });
      const { valid, summary } = result;
      return {
        valid,
        summary,
        problems: problemsOf(result, transactions),
        details: { ...result } as unknown as JsonObject,
      };
    },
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
