/**
 * A run as reports show it. The record in memory has every value. Reports also hide what the files must keep for
 * checkers and replays, such as the password `test` in an operation.
 */
import { tryParseJson } from '../base/attempt.ts';
import { getOrInsert } from '../base/collections.ts';
import { hideInReport } from '../base/secrets/hide.ts';
import { learnFromData } from '../base/secrets/learn.ts';
import { readRevision } from '../base/secrets/registry.ts';
import { learnVariables } from '../base/secrets/variables.ts';
import { CREDENTIALS } from '../history/external/background.ts';
import type { History } from '../history/operation.ts';
import type { RunRecord } from './reporter.ts';
import { keepNamesVisible } from './run-secrets.ts';

/** Every report of a run asks, and the answer takes a pass over the whole history. */
const hiddenRecords = new WeakMap<RunRecord, RunRecord>();
const hiddenLists = new WeakMap<object, { readonly revision: number; readonly hidden: readonly unknown[] }>();
const learnedLengths = new WeakMap<History, number>();

/** Learns the secrets that operations have sent or got. */
export function learnFromHistory(history: History): void {
  // A history may still grow.
  for (let at = learnedLengths.get(history) ?? 0; at < history.length; at++) {
    const { process, f, value } = history[at];
    if (process !== 'nemesis' || f === CREDENTIALS) learnFromData(value);
  }
  learnedLengths.set(history, history.length);
}

export function withoutSecrets(record: RunRecord): RunRecord {
  return getOrInsert(hiddenRecords, record, () => hideInRecord(record));
}

/** The records of one run share their long lists, and differ only in their results. */
function hideList<T>(list: readonly T[]): readonly T[] {
  const known = hiddenLists.get(list);
  if (known?.revision === readRevision() && known.hidden.length === list.length) return known.hidden as T[];
  const hidden = hideInReport(list, 'user');
  hiddenLists.set(list, { revision: readRevision(), hidden });
  return hidden;
}

function hideInRecord(record: RunRecord): RunRecord {
  const { plan, results, history, logs, trace, repro, shrunk, exchanges } = record;
  keepNamesVisible(plan);
  learnVariables(process.env);
  learnFromHistory(history);
  const hide = <T>(data: T): T => hideInReport(data, 'user');
  function* hideEach<T>(entries: Iterable<T>): Generator<T> {
    for (const entry of entries) yield hide(entry);
  }
  const scenario = repro && (tryParseJson(repro.text) as { scenario?: unknown } | undefined)?.scenario;
  const hasSecrets = hide(scenario) !== scenario;
  return {
    ...record,
    logs: Object.fromEntries(Object.entries(logs).map(([node, log]) => [node, hideList(log)])),
    plan: hide(plan),
    results: hideInReport(results, 'harness'),
    history: hideList(history),
    ...(exchanges && { exchanges: hideList(exchanges) }),
    ...(trace && { trace: { [Symbol.iterator]: () => hideEach(trace) } }),
    ...(shrunk && { shrunk: withoutSecrets(shrunk) }),
    // With more hidden than its placeholders, the repro would be another run.
    ...(repro && hasSecrets && { repro: { ...repro, text: '', hasSecrets } }),
  };
}
