/**
 * Shows keys as the user's system has them. On a cluster that others run, the client's keys begin with the run's id.
 * The stored history keeps the workload's own keys, because checkers and replays compute with them.
 */
import { type Json, isJsonObject } from '../harness/base/json.ts';
import { keyText, show } from '../harness/history/words.ts';
import type { RunRecord } from '../harness/store/reporter.ts';

/** A key as `show` writes it. */
const KEY = String.raw`-?\d+|"(?:[^"\\]|\\.)*"|\[[^[\]]*\]`;
/** Where checkers name keys. The last three are the words of the model `kv`. */
const NAMED = new RegExp(
  [
    String.raw`(?<=\b[Kk]eys? |\bkeys, [\w ]{1,30}: )(?:${KEY})(?:(?:, | and )(?:${KEY}))*`,
    String.raw`(?<=\bread )(?:${KEY})(?= →)`,
    String.raw`(?<=\b(?:write|append|cas) )(?:${KEY})(?= [\d[])`,
    String.raw`(?<=^|\bstate )(?:${KEY})(?= = )`,
  ].join('|'),
  'g',
);

/** The record with the system's keys in its history and in the findings of its checks. */
export function withSystemKeys(record: RunRecord): RunRecord {
  const { keyPrefix, ...results } = record.results;
  if (keyPrefix === undefined) return record;
  const texts = new Map<string, string>();
  const history = record.history.map((entry) => {
    if (entry.key === undefined) return entry;
    const key = keyPrefix + keyText(entry.key);
    texts.set(show(entry.key), key);
    return { ...entry, key };
  });
  // Findings on transactions name the keys of their steps, which the client gets as they are.
  if (history.some(({ f }) => f === 'txn')) return { ...record, history, results };
  const inText = (text: string): string =>
    text.replace(NAMED, (keys) => keys.replace(new RegExp(KEY, 'g'), (key) => texts.get(key) ?? key));
  const renamed = (value: Json, field = ''): Json => {
    if (field === 'key') return texts.get(show(value)) ?? value;
    if (typeof value === 'string') return inText(value);
    if (isJsonObject(value))
      return Object.fromEntries(Object.entries(value).map(([name, part]) => [name, renamed(part, name)]));
    return Array.isArray(value) ? (value as readonly Json[]).map((item) => renamed(item)) : value;
  };
  return { ...record, history, results: renamed(results as unknown as Json) as unknown as typeof results };
}
