/**
 * Shows keys as the user's system has them. On a cluster that others run, the client's keys begin with the run's id.
 * The stored history keeps the workload's own keys, because checkers and replays compute with them.
 */
import { type Json, isJsonObject, asList } from '../harness/base/json.ts';
import { keyText, show } from '../harness/history/words.ts';
import type { RunRecord } from '../harness/store/reporter.ts';

/** A key as `show` writes it. A number must not be the beginning of a key that has its prefix already. */
const KEY = String.raw`-?\d+(?![\w-])|"(?:[^"\\]|\\.)*"|\[[^[\]]*\]`;
const KEY_LIST = `(?:${KEY})(?:(?:, | and )(?:${KEY})(?! other| more))*`;
/** Keys after the word "key" or "keys", which is how checkers name them. */
const KEYS_AFTER_WORD = String.raw`(?<=\b[Kk]eys? |\bkeys, [\w ]{1,30}: )${KEY_LIST}`;
/** Also the keys in texts of the model `kv`, such as `read 1 → 5`. The steps of a transaction would match too. */
const KEYS_IN_KV_TEXT = new RegExp(
  [
    KEYS_AFTER_WORD,
    String.raw`(?<=\bread )(?:${KEY})(?= →)`,
    String.raw`(?<=\b(?:write|append|cas) )(?:${KEY})(?= [\d[])`,
    String.raw`(?<=^|\bstate )(?:${KEY})(?= = )`,
  ].join('|'),
  'g',
);

/** Cached, because renaming copies the whole history, and every report of a run needs the copy. */
const renamedRecords = new WeakMap<RunRecord, RunRecord>();

/** The record with the system's keys in its history and in the findings of its checks. */
export function withSystemKeys(record: RunRecord): RunRecord {
  return renamedRecords.getOrInsertComputed(record, () => {
    const renamed = renameKeys(record);
    return record.shrunk === undefined ? renamed : { ...renamed, shrunk: withSystemKeys(record.shrunk) };
  });
}

function renameKeys(record: RunRecord): RunRecord {
  const { keyPrefix, ...results } = record.results;
  if (keyPrefix === undefined) return record;
  const systemKeys = new Map<Json, string>();
  const history = record.history.map((entry) => {
    if (entry.key === undefined) return entry;
    return { ...entry, key: systemKeys.getOrInsertComputed(entry.key, (key) => keyPrefix + keyText(key)) };
  });
  // From a key as checkers print it to the system's key.
  const names = new Map([...systemKeys].map(([key, systemKey]) => [show(key), systemKey]));
  // `isolation` prints the key of a transaction's step together with the operation's key. `durability` prints it alone.
  const bareNames = new Map<string, string>();
  const hasDurability = results.checks.some(({ checker }) => checker === 'durability');
  const transactions = record.history.filter(({ f }) => f === 'txn');
  for (const [key, stepKeys] of collectStepKeys(transactions)) {
    for (const stepKey of stepKeys) {
      const name = JSON.stringify([keyPrefix + keyText(key), stepKey]);
      names.set(show([key, stepKey]), name);
      if (!hasDurability) continue;
      const bare = show(stepKey);
      const isAmbiguous = (bareNames.get(bare) ?? name) !== name;
      bareNames.set(bare, isAmbiguous ? bare : name);
    }
  }
  const pattern = transactions.length > 0 ? new RegExp(KEYS_AFTER_WORD, 'g') : KEYS_IN_KV_TEXT;
  const renameList = (list: string): string =>
    list.replace(new RegExp(KEY, 'g'), (key) => bareNames.get(key) ?? names.get(key) ?? key);
  const rename = (value: Json, field = ''): Json => {
    if (field === 'key') return names.get(show(value)) ?? value;
    if (typeof value === 'string') return value.replace(pattern, renameList);
    if (isJsonObject(value))
      return Object.fromEntries(Object.entries(value).map(([name, part]) => [name, rename(part, name)]));
    return Array.isArray(value) ? asList(value).map((item) => rename(item)) : value;
  };
  return { ...record, history, results: rename(results as unknown as Json) as unknown as typeof results };
}

/** The keys of the transactions' steps, by the key of their operation. A step is `[action, key, value]`. */
function collectStepKeys(transactions: RunRecord['history']): Map<Json, Set<Json>> {
  const stepKeys = new Map<Json, Set<Json>>();
  for (const { key, value } of transactions) {
    if (key === undefined) continue;
    const keys = stepKeys.getOrInsertComputed(key, () => new Set());
    for (const step of asList(value)) if (Array.isArray(step)) keys.add(asList(step).at(1) ?? null);
  }
  return stepKeys;
}
