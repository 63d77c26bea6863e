/**
 * Parses simulator settings as typed: `latency=exp:0.2+20,loss=0.01,sync=1..20`. Times are in milliseconds: `5` is
 * constant, `1..20` is uniform between the two, and `exp:0.2+20` is at least 0.2 plus an exponential draw with mean 20.
 */
import { UsageError } from '../base/errors.ts';
import type { Json, JsonObject } from '../base/json.ts';
import { parseSettings, type Distribution, type SimSettings } from './options.ts';

const DURATION_FIELDS: Readonly<Record<string, keyof SimSettings>> = {
  latency: 'latencyMs',
  read: 'readMs',
  sync: 'syncMs',
  boot: 'bootMs',
  timers: 'timerLatenessMs',
};
const SHARE_FIELDS: Readonly<Record<string, keyof SimSettings>> = {
  loss: 'loss',
  duplicates: 'duplicates',
  splits: 'splits',
  joins: 'joins',
};

/** Returns the changed settings by field. Throws a UsageError that begins with the option's name. */
export function changesFromText(option: string, text: string): JsonObject {
  const changes = Object.fromEntries(text.split(',').map((entry) => parseEntry(option, entry)));
  parseSettings(changes, option);
  return changes;
}

function parseEntry(option: string, entry: string): readonly [string, Json] {
  const [name = '', value = ''] = entry.split('=', 2).map((part) => part.trim());
  const isDuration = Object.hasOwn(DURATION_FIELDS, name);
  const fields = isDuration ? DURATION_FIELDS : SHARE_FIELDS;
  const parsed = isDuration ? parseDistribution(value) : parseNumber(value);
  if (Object.hasOwn(fields, name) && parsed !== undefined) return [fields[name], parsed];
  const names = [...Object.keys(DURATION_FIELDS), ...Object.keys(SHARE_FIELDS)].join(', ');
  throw new UsageError(
    `${option}: expected settings such as latency=exp:0.2+20,sync=1..20,loss=0.01 with the names ${names}, ` +
      `got "${entry}"`,
  );
}

function parseDistribution(text: string): Distribution | undefined {
  const exponential = /^exp:(?:(.+)\+)?(.+)$/.exec(text);
  if (exponential !== null) {
    const least = parseNumber(exponential.at(1) ?? '0');
    const mean = parseNumber(exponential[2]);
    return least === undefined || mean === undefined ? undefined : { exponential: { least, mean } };
  }
  const [low, high] = text.split('..', 2).map(parseNumber);
  if (low === undefined) return undefined;
  if (!text.includes('..')) return { constant: low };
  return high === undefined || high < low ? undefined : { uniform: [low, high] };
}

function parseNumber(text: string): number | undefined {
  return /^\d+(\.\d+)?$/.test(text) ? Number(text) : undefined;
}
