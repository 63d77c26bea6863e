/**
 * A run as it may be shown and published. The files that checkers and replays read keep every value: the history, the
 * plan, the trace and the repro.
 */
import { getOrInsert } from '../base/collections.ts';
import { tryParseJson } from '../base/attempt.ts';
import type { Json } from '../base/json.ts';
import { findSecrets, hideInTexts, hideSecrets } from '../base/passwords.ts';
import type { History } from '../history/operation.ts';
import type { RunRecord } from './reporter.ts';

/** Every report of a run asks, and the answer takes a pass over the whole history. */
const hiddenRecords = new WeakMap<RunRecord, RunRecord>();
const secretsByHistory = new WeakMap<
  History,
  { readonly length: number; readonly secrets: ReadonlySet<string> }
>();

/** The secrets that operations have sent or got. */
export function findSecretsOfRun(history: History): ReadonlySet<string> {
  const known = secretsByHistory.get(history);
  // A history may still grow.
  if (known?.length === history.length) return known.secrets;
  const secrets = findSecrets(history.map(({ value }) => value));
  secretsByHistory.set(history, { length: history.length, secrets });
  return secrets;
}

export function hideInHistory(history: History): History {
  return hideInData(history, findSecretsOfRun(history));
}

export function withoutSecrets(record: RunRecord): RunRecord {
  return getOrInsert(hiddenRecords, record, () => hideInRecord(record));
}

/** For data whose fields are the user's, or have fixed names. */
function hideInData<T>(data: T, known: ReadonlySet<string>): T {
  const hidden = hideSecrets(data as Json);
  return (known.size === 0 ? hidden : hideInTexts(hidden, known)) as T;
}

function hideInRecord(record: RunRecord): RunRecord {
  const { plan, results, history, logs, trace, repro, shrunk } = record;
  const known = findSecretsOfRun(history);
  const hide = <T>(data: T): T => hideInData(data, known);
  function* hideEach<T>(entries: Iterable<T>): Generator<T> {
    for (const entry of entries) yield hide(entry);
  }
  const scenario = repro && (tryParseJson(repro.text) as { scenario?: Json } | undefined)?.scenario;
  const hasSecrets = hide(scenario) !== scenario;
  return {
    ...record,
    plan: hide(plan),
    results: hideInTexts(results, known),
    history: hide(history),
    logs: Object.fromEntries(Object.entries(logs).map(([node, log]) => [node, hide(log)])),
    ...(trace && { trace: { [Symbol.iterator]: () => hideEach(trace) } }),
    ...(shrunk && { shrunk: withoutSecrets(shrunk) }),
    // With its secrets hidden, the repro would be another run.
    ...(repro && hasSecrets && { repro: { ...repro, text: '', hasSecrets } }),
  };
}
