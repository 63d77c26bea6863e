/**
 * Hides the secrets in a run's record for reports. The record in memory has every value. Reports hide more than the
 * run's files, which must keep some values for checkers and replays, such as the password `test` in an operation.
 */
import { tryParseJson } from '../base/attempt.ts';
import { hideInReport } from '../base/secrets/hide.ts';
import { learnFromData } from '../base/secrets/learn.ts';
import { readRevision } from '../base/secrets/registry.ts';
import { learnVariables } from '../base/secrets/variables.ts';
import { CREDENTIALS } from '../history/external/background.ts';
import type { History } from '../history/operation.ts';
import type { RunRecord } from './reporter.ts';
import { keepNamesVisible } from './run-secrets.ts';

/** Caches. Every report of a run needs the hidden record, and hiding takes a pass over the whole history. */
const hiddenRecords = new WeakMap<RunRecord, RunRecord>();
const hiddenLists = new WeakMap<object, { readonly revision: number; readonly hidden: readonly unknown[] }>();
const learnedLengths = new WeakMap<History, number>();

export function learnFromHistory(history: History): void {
  // A history may still grow, so each call goes on where the previous one has ended.
  for (let index = learnedLengths.get(history) ?? 0; index < history.length; index++) {
    const { process, f, value } = history[index];
    if (process !== 'nemesis' || f === CREDENTIALS) learnFromData(value);
  }
  learnedLengths.set(history, history.length);
}

export function withoutSecrets(record: RunRecord): RunRecord {
  return hiddenRecords.getOrInsertComputed(record, hideInRecord);
}

/** The records of one run share their long lists. A list is hidden anew only if it has grown, or a secret is new. */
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
    // If a report hid further values in the repro, it would describe another run. So its text is left out.
    ...(repro && hasSecrets && { repro: { ...repro, text: '', hasSecrets } }),
  };
}
