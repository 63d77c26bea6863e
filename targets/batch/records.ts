/** The forms in which records leave a task: pairs in a shuffle, lines in a file, values for the driver. */
import type { Json } from '../../harness/base/json.ts';
import type { Key, Pair } from '../lib/batch-jobs/api.ts';
import { nonJsonPart } from '../lib/user-values.ts';
import type { Writer } from './task/io.ts';
import { WrongRecord } from './user-code.ts';

/** The size of a value is estimated from samples of its lists, down to this depth. */
const ESTIMATE = { sample: 16, depth: 5, slotBytes: 8, headerBytes: 24 };

export function sizeOf(value: unknown, depth = ESTIMATE.depth): number {
  const { sample, slotBytes, headerBytes } = ESTIMATE;
  if (typeof value === 'string') return headerBytes + value.length;
  if (typeof value !== 'object' || value === null || depth === 0) return slotBytes;
  const parts = partsOf(value);
  const sampled = parts.length > sample ? sampleOf(parts, sample) : parts;
  let bytes = 0;
  for (const part of sampled) bytes += sizeOf(part, depth - 1);
  return 2 * headerBytes + (bytes * parts.length) / Math.max(1, sampled.length);
}

function partsOf(value: object): unknown[] {
  if (Array.isArray(value)) return value;
  return value instanceof Map || value instanceof Set ? [...value] : Object.values(value);
}

/** At most `count` of the items, evenly spaced. */
export function sampleOf<T>(items: readonly T[], count: number): T[] {
  const length = Math.min(count, items.length);
  return Array.from({ length }, (_, at) => items[Math.floor(((at + 0.5) * items.length) / length)]);
}

export function asJson(record: unknown): Json {
  if (nonJsonPart(record) !== undefined) throw new WrongRecord(record, 'a JSON value');
  return record as Json;
}

export function asPair(record: unknown): Pair<Key, unknown> {
  const key: unknown = Array.isArray(record) && record.length === 2 ? record[0] : undefined;
  if (typeof key === 'string' || Number.isFinite(key)) return record as Pair<Key, unknown>;
  throw new WrongRecord(record, 'a pair [key, value] whose key is a string or a number');
}

/** Returns a check for the results of a job's own partition function. */
export function asPartition(partitions: number): (result: unknown) => number {
  return (result) => {
    if (typeof result === 'number' && Number.isInteger(result) && result >= 0 && result < partitions)
      return result;
    throw new WrongRecord(result, `an integer from 0 to ${partitions - 1}`);
  };
}

export function textWriter(): Writer {
  let lines: string[] = [];
  let bytes = 0;
  return {
    kind: 'file',
    sink(line) {
      if (typeof line !== 'string' || line.includes('\n')) throw new WrongRecord(line, 'one line of text');
      lines.push(line);
      bytes += sizeOf(line);
    },
    bytes: () => bytes,
    take() {
      const text = [...lines, ''].join('\n');
      lines = [];
      bytes = 0;
      return [new TextEncoder().encode(text)];
    },
  };
}
