/**
 * Shows keys as the user's system has them. On a cluster that others run, the client's keys begin with the run's id.
 * The stored history keeps the workload's own keys, because checkers and replays compute with them.
 */
import { getOrInsert } from '../harness/base/collections.ts';
import { type Json, isJsonObject } from '../harness/base/json.ts';
import { keyText, show } from '../harness/history/words.ts';
import type { RunRecord } from '../harness/store/reporter.ts';

/** A key as `show` writes it. A number must not be the beginning of a key that has its prefix already. */
const KEY = String.raw`-?\d+(?![\w-])|"(?:[^"\\]|\\.)*"|\[[^[\]]*\]`;
const KEYS = `(?:${KEY})(?:(?:, | and )(?:${KEY})(?! other| more))*`;
/** Where checkers name keys. */
const AFTER_WORD = String.raw`(?<=\b[Kk]eys? |\bkeys, [\w ]{1,30}: )${KEYS}`;
/** The same, and the words of the model `kv`. Those would take the steps of a transaction for keys. */
const NAMED = new RegExp(
  [
    AFTER_WORD,
    String.raw`(?<=\bread )(?:${KEY})(?= →)`,
    String.raw`(?<=\b(?:write|append|cas) )(?:${KEY})(?= [\d[])`,
    String.raw`(?<=^|\bstate )(?:${KEY})(?= = )`,
  ].join('|'),
  'g',
);

/** Every report of a run asks, and the answer is a copy of the whole history. */
const renamedRecords = new WeakMap<RunRecord, RunRecord>();

/** The record with the system's keys in its history and in the findings of its checks. */
export function withSystemKeys(record: RunRecord): RunRecord {
  return getOrInsert(renamedRecords, record, () => {
    const renamed = renameKeys(record);
    return record.shrunk === undefined ? renamed : { ...renamed, shrunk: withSystemKeys(record.shrunk) };
  });
}

function renameKeys(record: RunRecord): RunRecord {
  const { keyPrefix, ...results } = record.results;
  if (keyPrefix === undefined) return record;
  const keys = new Map<Json, string>();
  const history = record.history.map((entry) => {
    if (entry.key === undefined) return entry;
    const key = keys.get(entry.key) ?? keyPrefix + keyText(entry.key);
    keys.set(entry.key, key);
    return { ...entry, key };
  });
  const texts = new Map([...keys].map(([own, key]) => [show(own), key]));
  const transactions = record.history.filter(({ f }) => f === 'txn');
  const hasDurability = results.checks.some(({ checker }) => checker === 'durability');
  const alone = new Map<string, string>();
  const seen = new Map<Json, Set<Json>>();
  for (const { key, value } of transactions) {
    if (key === undefined) continue;
    const ownKeys = getOrInsert(seen, key, () => new Set());
    for (const [, own = null] of stepsIn(value)) {
      if (ownKeys.has(own)) continue;
      ownKeys.add(own);
      // `isolation` names a step's key together with that of its operation, and `durability` names it alone.
      // A name that several operations' keys share stays as it is.
      const text = JSON.stringify([keyPrefix + keyText(key), own]);
      texts.set(show([key, own]), text);
      if (hasDurability) alone.set(show(own), (alone.get(show(own)) ?? text) === text ? text : show(own));
    }
  }
  const named = transactions.length > 0 ? new RegExp(AFTER_WORD, 'g') : NAMED;
  const inText = (text: string): string =>
    text.replace(named, (keys) =>
      keys.replace(new RegExp(KEY, 'g'), (key) => alone.get(key) ?? texts.get(key) ?? key),
    );
  const renamed = (value: Json, field = ''): Json => {
    if (field === 'key') return texts.get(show(value)) ?? value;
    if (typeof value === 'string') return inText(value);
    if (isJsonObject(value))
      return Object.fromEntries(Object.entries(value).map(([name, part]) => [name, renamed(part, name)]));
    return Array.isArray(value) ? (value as readonly Json[]).map((item) => renamed(item)) : value;
  };
  return { ...record, history, results: renamed(results as unknown as Json) as unknown as typeof results };
}

function stepsIn(value: Json): (readonly Json[])[] {
  return Array.isArray(value) ? value.filter((step) => Array.isArray(step)) : [];
}
